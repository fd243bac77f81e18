// SPDX-License-Identifier: Apache-2.0

// Other names for types whose names are also used by common packages. `RaftFileHandle` is declared beside its type.

/// Another name for ``Configuration``, a group's membership, for files that also import GRDB.
///
/// A node's settings are a ``NodeConfiguration``.
@_documentation(visibility: internal)
public typealias RaftConfiguration = Configuration

/// Another name for ``FileSystem``, for files that also import SwiftNIO's file system.
@_documentation(visibility: internal)
public typealias RaftFileSystem = FileSystem

/// Another name for ``GroupID``, for files that also import swift-system.
@_documentation(visibility: internal)
public typealias RaftGroupID = GroupID

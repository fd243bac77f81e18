// SPDX-License-Identifier: Apache-2.0

/// The only name that `Raft` re-exports from this module.
///
/// With `MemberImportVisibility`, a program can call the members of `RaftEventLoop` only if it imports
/// this module. A scoped re-export counts as that import, and keeps names such as `EventLoop` and
/// `SocketAddress` from colliding with those of SwiftNIO.
public enum SwiftRaftPlatformAnchor {}

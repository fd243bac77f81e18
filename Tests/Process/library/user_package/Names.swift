// SPDX-License-Identifier: Apache-2.0

// This file compiles only if each alias names the library's type beside the other modules.

import Foundation
import GRDB
import NIOCore
import Raft
import RaftTransport
import SystemPackage

func useLibraryTypes(
    _ membership: RaftConfiguration, _ handle: RaftFileHandle, _ request: RaftClientRequest<Int>
) throws {
    let files: any RaftFileSystem = InMemoryFileSystem()
    let group: RaftGroupID = ReplicaOptions().group
    let loop: RaftEventLoop = try RaftEventLoop(name: "names")
    _ = (membership.voters, handle.rawValue, files.location, group == .first, loop.isCurrent)
    if case .command(let number) = request { _ = number + 1 }
}

func useOtherTypes(
    _ configuration: GRDB.Configuration, _ file: Foundation.FileHandle,
    _ group: SystemPackage.GroupID, _ loop: any EventLoop
) {
    _ = (configuration.readonly, file.fileDescriptor, group.rawValue, loop.inEventLoop)
}

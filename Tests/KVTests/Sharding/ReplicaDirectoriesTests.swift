// SPDX-License-Identifier: Apache-2.0

import KVControl
import KVGateway
import Raft
import RaftSimulation
import Testing

struct ReplicaDirectoriesTests {
    private final class Folder: ReplicaFolder {
        var names: [String] = []
        var durableNames: [String] = []

        func list() -> [String] { names }
        func open(_ name: String) -> any FileSystem { SimulatedDisk() }
        func rename(_ name: String, to newName: String) {}
        func remove(_ name: String) {}
        func sync() { durableNames = names }
    }

    @Test func `a replica that a killed process has left unsynced is durable before it is used`()
        throws
    {
        let folder = Folder()
        folder.names = ["4-1", "5-2.tmp"]
        #expect(try ReplicaDirectories(folder).recover().map(\.directory) == ["4-1"])
        #expect(folder.durableNames.contains("4-1"))
    }
}

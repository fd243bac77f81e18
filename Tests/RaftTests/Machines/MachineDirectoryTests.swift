// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import SwiftRaftPlatform
import Testing

@testable import Raft

struct MachineDirectoryTests {
    /// A data directory on a simulated disk, with the operations that its markers need.
    private struct Volume: MachineVolume {
        let disk = RaftSimulation.SimulatedDisk()

        private func local(_ path: String) -> String { String(path.dropFirst("data/".count)) }

        func list(_ directory: String) throws -> [String] { try disk.list(local(directory)) }
        func createFile(_ path: String) throws {
            guard disk.visibleImage(local(path)) == nil else { return }
            disk.close(try disk.open(local(path), .create))
        }
        func removeFile(_ path: String) throws { try disk.remove(local(path)) }
        func makeDurableDirectory(_ path: String) throws { try disk.createDirectory(local(path)) }
        func syncDirectory(_ path: String) throws { try disk.syncDirectory(local(path)) }
        func syncTree(_ directory: String) throws { try syncDirectory(directory) }
        func emptyTree(_ directory: String) {}
        func moveTree(_ directory: String, to destination: String) {}
        func space(at directory: String) -> FileSystemSpace { .init(capacity: 0, freeBytes: 0) }
        func testWrite(in directory: String) {}

        /// Creates durable files with a marker.
        init(marker: String) throws {
            try makeDurableDirectory("data/machine")
            try createFile("data/machine/rows")
            try createFile("data/" + marker)
            try syncDirectory("data/machine")
            try syncDirectory("data")
        }

        func open() throws -> MachineDirectory {
            try MachineDirectory(
                at: DurableLocation(
                    dataDirectory: "data", volume: self, cluster: ClusterID(high: 1, low: 1),
                    snapshot: .zero, isStopping: { false }))
        }
    }

    @Test(arguments: [DurableLocation.marker, DurableLocation.replaceableMarker])
    func `a power cut while the marker changes leaves files that are complete or replaceable`(
        marker: String
    ) throws {
        for operations in 0..<6 {
            for seed in UInt64(0)..<16 {
                let volume = try Volume(marker: marker)
                let directory = try volume.open()
                volume.disk.stop(after: volume.disk.operationCount + operations)
                try? directory.isComplete ? directory.markReplaceable() : directory.markComplete()
                var random = SplitMix64(seed: seed)
                volume.disk.crash(CrashPolicy(.anySubset), random: &random)
                let reopened = try volume.open()
                let isReplaceable = try reopened.isReplaceable
                #expect(reopened.isComplete != isReplaceable)
            }
        }
    }

    @Test func `complete files do not become replaceable through a marker that a crash has left`()
        throws
    {
        let volume = try Volume(marker: DurableLocation.marker)
        try volume.createFile("data/" + DurableLocation.replaceableMarker)
        #expect(try volume.open().isComplete)
        try volume.removeFile("data/" + DurableLocation.marker)
        #expect(try !volume.open().isReplaceable)
    }

    @Test func `a failed attempt to set files aside leaves no copy, and no warning of one`() throws
    {
        let data = try TemporaryDirectory()
        let (machine, previous) = (data.path + "/machine", data.path + "/machine.previous")
        for path in [machine, previous] {
            try Files.makeDurableDirectory(path)
            try Files.open(path + "/rows", [.write, .create]).close()
        }
        // The destination is not empty, so the files are copied, and the last step fails.
        #expect(throws: SystemError.self) {
            try POSIXMachineVolume().moveTree(machine, to: previous)
        }
        #expect(try Files.list(data.path).sorted() == ["machine", "machine.previous"])
        #expect(Files.exists(machine + "/rows"))

        let volume = try Volume(marker: DurableLocation.marker)
        try volume.makeDurableDirectory("data/machine.previous")
        #expect(try volume.open().previousFiles == nil)
    }

    @Test func `a disk error does not pass for missing files`() throws {
        let volume = try Volume(marker: DurableLocation.marker)
        let directory = try volume.open()
        volume.disk.fail(.list, with: .inputOutput)
        #expect(throws: FileError.self) { try directory.isReplaceable }
    }
}

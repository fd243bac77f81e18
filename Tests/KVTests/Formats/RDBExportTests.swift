// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB
import Testing

@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

/// A snapshot file with a valid header. Its trailer is not valid, because only the node verifies it.
private func snapshotFile(_ state: [UInt8], sessions: SessionTable = SessionTable()) throws
    -> [UInt8]
{
    var writer = ByteWriter()
    writer.write(Snapshot.magic)
    writer.write(Snapshot.version)
    writer.write(raw: [UInt8](repeating: 1, count: 24))
    Origin(members: [Peer(id: try #require(MemberID(1)), address: "host:1")]).write(to: &writer)
    sessions.write(to: &writer)
    return writer.bytes + state + [UInt8](repeating: 0, count: Snapshot.trailerLength)
}

private func export(_ file: [UInt8], _ format: RDBExport.Format, partBytes: Int = 64 << 10) throws
    -> [UInt8]
{
    let export = RDBExport(ofSnapshotIn: format, partBytes: partBytes)
    var (bytes, announced, furthest) = ([UInt8](), 0, 0)
    while true {
        switch try export.next() {
        case .read(let range):
            // The node verifies the snapshot's checksum only if the reads leave no gap.
            try #require(range.lowerBound <= furthest && range.count <= partBytes)
            furthest = max(furthest, range.upperBound)
            export.receive(Array(file[range.clamped(to: file.indices)]))
        case .announce(let byteCount):
            #expect(furthest >= file.count)
            announced = byteCount
        case .send(let part): bytes += part
        case .done:
            #expect(bytes.count == announced)
            return bytes
        }
    }
}

/// The contents of an RDB file, whose checksum must be right.
private struct Contents {
    private(set) var libraries: [[UInt8]] = []
    /// By `database:key`.
    private(set) var values: [String: [RDBElement]] = [:]
    private(set) var expiries: [String: Int64] = [:]

    static let limits = RDBLimits(stringBytes: 1 << 25, packedBytes: 1 << 25, entryFields: 100)

    init(_ file: [UInt8]) throws {
        var decoder = RDBFileDecoder(RDBInput(file, limits: Self.limits))
        var name = ""
        while let record = try decoder.next() {
            switch record {
            case .library(let code): libraries.append(code)
            case .key(let key, let database, _, let expiry):
                name = "\(database):\(String(decoding: key, as: UTF8.self))"
                expiries[name] = expiry
            case .element(let element) where element != .progress:
                values[name, default: []].append(element)
            default: break
            }
        }
        #expect(decoder.position == file.count && file.suffix(8).contains { $0 != 0 })
    }
}

private let library = "#!lua name=l\nredis.register_function('f', function() end)"

@Suite struct `The RDB export of a snapshot` {
    @Test(arguments: [37, 64 << 10])
    func `has what DUMP has for every key, and the libraries`(partBytes: Int) throws {
        let bench = StoreBench()
        bench.store.take(secret: 7, in: bench.version)
        try bench.addSamples()
        try bench.run("FUNCTION LOAD", library.bytes)
        try bench.run("SCRIPT LOAD", "return 1".bytes)
        try bench.run("KV.SETUSER app on ~*")
        try bench.run("KV.DATALIMIT 99999999 1")
        try bench.run("COPY long-list moved DB 9")
        let file = try export(snapshotFile(bench.captured), .redis, partBytes: partBytes)
        let contents = try Contents(file)
        for key in StoreBench.sampleKeys {
            var decoder = try RDBPayloadDecoder(bench.dump(key), limits: Contents.limits)
            var elements: [RDBElement] = []
            while let element = try decoder.next() { elements.append(element) }
            #expect(contents.values["0:\(key)"] == elements.filter { $0 != .progress }, "\(key)")
        }
        #expect(contents.values.count == StoreBench.sampleKeys.count + 1)
        #expect(contents.values["9:moved"] == contents.values["0:long-list"])
        #expect(contents.expiries == ["0:text": 1_009_000])
        #expect(contents.libraries == [library.bytes])
    }

    @Test func `of several groups has no staged keys, and only the directory's libraries`() throws {
        let directory: GroupBench = try .directory()
        try directory.run("FUNCTION LOAD", library.bytes)
        let (source, target): (GroupBench, GroupBench) = (try .owningAll(1), try .dataGroup(2))
        try source.require(Definitions(of: directory.leader.store, at: .zero).update)
        try source.run("SET text 1")
        try source.run("RPUSH list a b")
        try MoveBench(from: source, to: target).freeze()
        let files = try [directory, source, target].map { try snapshotFile($0.leader.captured) }
        let export = RDBExport(ofSnapshotIn: .redis, snapshotCount: files.count, partBytes: 37)
        var bytes: [UInt8] = []
        while case let step = try export.next(), step != .done {
            let file: [UInt8] = files[export.currentSnapshot]
            if case .read(let range) = step {
                export.receive(Array(file[range.clamped(to: file.indices)]))
            }
            if case .send(let part) = step { bytes += part }
        }
        let contents = try Contents(bytes)
        #expect(contents.values.keys.sorted() == ["0:list", "0:text"])
        #expect(contents.libraries == [library.bytes])
        let outlines = files.map { file in
            SnapshotOutline.read { Array(file[$0.clamped(to: file.indices)]) }
        }
        #expect(outlines.map { $0?.slots } == [directory.slots, source.slots, target.slots])
        #expect(outlines.map { $0?.keyCount } == [0, 2, 0] && outlines[2]?.stagedKeyCount == 2)
    }

    @Test func `needs a format only for data that the servers store differently`() throws {
        let bench = StoreBench()
        func header(_ format: RDBExport.Format) throws -> String {
            try String(
                decoding: export(snapshotFile(bench.captured), format).prefix(9), as: UTF8.self)
        }
        #expect(try header(.portable) == "REDIS0009")
        try bench.run("HSET h a 1 b 2")
        try bench.run("HPEXPIRE h 500 FIELDS 1 a")
        #expect(try (header(.redis), header(.valkey)) == ("REDIS0012", "VALKEY080"))
        let error = #expect(throws: KVError.self) { try header(.portable) }
        #expect(error?.message.hasPrefix("NOFORMAT") == true)
        #expect(
            try Contents(export(snapshotFile(bench.captured), .valkey)).values["0:h"] == [
                .field([97], value: [49], expiry: 1_000_500),
                .field([98], value: [50], expiry: nil),
            ])
        bench.pass(500)
        #expect(try header(.portable) == "REDIS0009")
    }

    @Test func `fails for a damaged snapshot, and never traps`() throws {
        let bench = StoreBench()
        try bench.addSamples()
        try bench.run("DEL long-list long-zset long-hash")
        try bench.run("XTRIM stream MAXLEN 2")
        let file = try snapshotFile(bench.captured)
        #expect(throws: KVError.self) { try export(Array(file.dropLast(40)), .redis) }
        for index in stride(from: 0, to: file.count, by: 7) {
            var damaged = file
            damaged[index] ^= 1 << (index % 8)
            _ = try? export(damaged, .redis)
        }
    }
}

@Suite struct `SYNC on the client port` {
    private let harness = GatewayHarness()

    /// Starts a download, up to its request for a snapshot.
    private func sync(_ options: String = "") -> GatewayHarness.Client {
        let client = harness.connect()
        #expect(client.call("REPLCONF capa eof rdb-only 1 \(options)") == "+OK")
        client.ask("SYNC")
        harness.run()
        return client
    }

    /// Reports a snapshot of the current state, and returns its file.
    private func finishSnapshot() throws -> [UInt8] {
        var writer = ByteWriter()
        KVStore.write(harness.node.applier.machine.capture(), to: &writer)
        let index = harness.node.applier.index
        harness.changeStatus { $0.snapshotIndex = index }
        return try snapshotFile(writer.bytes, sessions: harness.node.applier.sessions)
    }

    private func serve(_ file: [UInt8]) {
        harness.run()
        while let part = harness.node.snapshotParts.popLast() {
            part.finish(Array(file.dropFirst(part.offset).prefix(part.count)))
            harness.run()
        }
    }

    private func contents(of reply: [UInt8]) throws -> Contents {
        let reply = reply.drop { $0 == 10 }
        let end = try #require(reply.firstIndex(of: 10))
        let file = Array(reply[(end + 1)...])
        #expect(Array(reply[...end]) == "$\(file.count)\r\n".bytes)
        return try Contents(file)
    }

    @Test func `sends a snapshot that has all earlier writes, and closes the connection`() throws {
        let writer = harness.connect()
        let sessions = (0..<2).map { _ in writer.call("KV.SESSION NEW").filter(\.isNumber) }
        #expect(writer.call("KV.ONCE \(sessions[0]) 1 SET a 1") == "+OK")
        #expect(writer.call("KV.SESSION CLOSE \(sessions[1])") == "+OK")
        _ = try finishSnapshot()
        #expect(writer.call("KV.IDEM token SET b 2") == "+OK")
        let client = sync()
        #expect(harness.node.snapshotCount == 1 && harness.node.snapshotParts.isEmpty)
        let file = try finishSnapshot()
        _ = writer.call("SET later 3")
        serve(file)
        let values = try contents(of: client.receivedBytes).values
        #expect(values == ["0:a": [.string([49])], "0:b": [.string([50])]])
        #expect(client.isClosed)
    }

    @Test func `sends only the functions without a snapshot`() throws {
        _ = harness.connect().call(
            "SET a 1", "FUNCTION LOAD \"\(library.replacing("\n", with: "\\n"))\"")
        let contents = try contents(of: sync("rdb-filter-only functions").receivedBytes)
        #expect(contents.libraries == [library.bytes] && contents.values.isEmpty)
        #expect(harness.node.snapshotCount == 0)
    }

    @Test func `holds little for a client that does not read, and drops it after a minute`() throws
    {
        for number in 0..<20 { try harness.commitElsewhere("SETRANGE k\(number) 60000 x") }
        let client = sync()
        client.take(100)
        serve(try finishSnapshot())
        #expect(harness.heldBytes < 600_000)
        harness.pass(seconds: 50)
        #expect(!client.isClosed)
        harness.pass(seconds: 12)
        #expect(client.isClosed && harness.heldBytes < 10_000)
    }

    @Test func `serves two clients at a time, and forgets one that hangs up`() throws {
        try harness.commitElsewhere("SET a 1")
        let (first, second) = (sync(), sync())
        #expect(sync().received.hasPrefix("-BUSY"))
        first.hangUp()
        let third = sync()
        serve(try finishSnapshot())
        for client in [second, third] {
            #expect(try contents(of: client.receivedBytes).values.count == 1)
        }
    }

    @Test func `reports a snapshot that cannot be written or read`() throws {
        try harness.commitElsewhere("SET a 1")
        let waiting = sync()
        harness.pass(seconds: 7)
        let reply = waiting.received
        #expect(
            reply.hasPrefix("\n") && reply.contains("-ERR this member could not write a snapshot"))
        let reading = sync()
        _ = try finishSnapshot()
        harness.node.snapshotParts.removeFirst().finish(nil)
        harness.run()
        #expect(reading.answer.hasPrefix("-NOSNAPSHOT"))
    }

    @Test(arguments: ["MONITOR", "CLIENT TRACKING ON"])
    func `refuses a connection whose messages would end up in the file`(command: String) {
        let client = harness.connect()
        _ = client.call(command, "REPLCONF rdb-only 1")
        #expect(client.call("SYNC").hasPrefix("-ERR SYNC is not allowed with MONITOR"))
    }

    @Test(arguments: ["SYNC", "PSYNC ? -1"])
    func `refuses a replica`(command: String) {
        #expect(harness.connect().call(command).hasPrefix("-ERR kvd cannot have Redis replicas"))
    }
}

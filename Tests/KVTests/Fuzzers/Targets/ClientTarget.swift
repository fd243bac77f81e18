// SPDX-License-Identifier: Apache-2.0

import KVGateway
import RESP
import Raft

@testable import KVControl
@testable import KVStateMachine
@testable import RaftTransport

/// Both ends of RESP, and both ends of the protocol between `RaftClient` and `ClientService`.
struct ClientTarget: FuzzTarget {
    let name = "client"

    var derivedSeeds: [[UInt8]] {
        (0..<20).map { "commands ".bytes + CommandTarget.lines(15, seed: $0) { _ in true } }
    }

    /// Prefers the commands that the gateway answers, since ``CommandTarget`` covers the others.
    func line(seed: UInt64) -> [UInt8]? {
        CommandTarget.lines(1, seed: seed) {
            seed.isMultiple(of: 3) || $0.kind != .read && $0.kind != .write
        }
    }

    func run(_ input: [UInt8]) throws -> Bool {
        let (entryPoint, bytes) = input.entryPoint
        switch entryPoint {
        case "requests": return try serve(bytes.inPieces.map { (0, $0) })
        case "commands":
            var writes: [(client: Int, bytes: [UInt8])] = [(0, [])]
            for words in CommandTarget.commands(in: bytes) {
                if words == ["SWITCH".bytes] {
                    writes.append((writes.count % 2, []))
                } else {
                    RequestWriter.append(words, to: &writes[writes.count - 1].bytes)
                }
            }
            return try serve(writes)
        case "replies":
            let (whole, cut) = (try? replies([bytes]), try? replies(bytes.inPieces))
            try FuzzFinding.unless(whole == cut, "the replies depend on how the bytes are cut")
            return whole != nil
        case "hello":
            let service = TreeService()
            for piece in bytes.inPieces { try service.exchange(piece) }
            return respond(hello: bytes, records: []) && !service.isClosed
        case "service":
            let service = TreeService()
            try service.send(records: bytes)
            return !service.isClosed
        case "responses": return respond(hello: ClientWire.hello { 1 }, records: bytes)
        default: return false
        }
    }

    /// Sends the writes of two clients to a gateway, which must answer in whole replies and still serve a third.
    private func serve(_ writes: [(client: Int, bytes: [UInt8])]) throws -> Bool {
        let gateway = GatewayHarness()
        gateway.node.applier.machine.scripting.machine = ScriptMachine(LuaTarget.limits)
        let clients = [gateway.connect(), gateway.connect()]
        // A client that stops reading bounds the time that large replies take.
        let limit = 1 << 20
        for client in clients { client.take(limit) }
        for (number, bytes) in writes where !bytes.isEmpty && !clients[number].isClosed {
            clients[number].send(bytes)
            gateway.run()
        }
        while !gateway.node.probes.isEmpty {
            gateway.findLeader(nil)
            gateway.run()
        }
        gateway.pass(seconds: 1)
        let sent = String(decoding: writes.flatMap(\.bytes), as: UTF8.self).lowercased()
        var count = 0
        for client in clients {
            var received = client.receivedBytes
            while received.count < limit, !client.isClosed, client.interest?.writes == true {
                client.take(limit - received.count)
                gateway.run()
                received += client.receivedBytes
            }
            // The reply to SYNC is not RESP.
            if received.count < limit, !sent.contains("sync") { _ = try replies([received]) }
            count += received.count
            if !client.isClosed { client.hangUp() }
        }
        try FuzzFinding.unless(
            !gateway.connect().call("DEL nothing").isEmpty || sent.contains("pause"),
            "another client gets no reply")
        return count > 0
    }

    /// Returns the number of replies, and throws unless all are complete.
    private func replies(_ pieces: [[UInt8]]) throws -> Int {
        // An error can quote an argument, and a script can return a status of any length.
        var parser = ReplyParser(
            limits: ReplyLimits(maximumLineBytes: .max, maximumDepth: 2 * KVReply.maximumDepth))
        var count = 0
        for piece in pieces {
            parser.append(piece)
            while try parser.next() != nil { count += 1 }
        }
        try FuzzFinding.unless(parser.bufferedBytes == 0, "a reply is incomplete")
        return count
    }

    /// Gives a service's hello, and frames separated by "|", to a client with calls in flight.
    /// - Returns: Whether the client stays connected.
    private func respond(hello: [UInt8], records: [UInt8]) -> Bool {
        var client = ClientEngine(
            addresses: ["a:1"], secret: nil, options: RaftClientOptions(), random: { 7 })
        let deadline = MonotonicTime.zero + .seconds(1)
        client.submit(RemoteCall([.leaf(1), .leaf(2)], of: TreeMachine.self, deadline: deadline))
        client.submit(RemoteCall(query: "pair", 1, .linearizable, deadline: deadline))
        _ = client.poll(at: .zero)
        client.connected()
        var stream = SealedStream(
            key: ClientSecret.absent, hellos: ClientWire.hello { 7 } + hello, isClient: false)
        let frames = records.split(separator: UInt8(ascii: "|")).map { frame in
            stream.records.write(raw: frame)
            return stream.takeOutput()
        }
        let isConnected = (hello.inPieces + frames).allSatisfy { bytes in
            client.received(bytes, at: .zero)
            for case .disconnect in client.poll(at: .zero) { return false }
            return true
        }
        _ = client.poll(at: deadline)
        for call in client.takeFinished() {
            for item in call.items.indices { _ = try? call.decode(item, TreeMachine.readOutput) }
        }
        return isConnected
    }
}

// SPDX-License-Identifier: Apache-2.0

import RESP

/// A running Redis, as its replica sees it.
final class RedisSource {
    let server: ServerLink.Server
    /// How many bytes of Redis' stream of commands were given out, and how many of them kvd has.
    private(set) var offset = 0
    var applied = 0
    private var history = "?"
    private var link: ServerLink?
    private var parser = RequestParser()
    private var acknowledged = ContinuousClock.now

    init(_ server: ServerLink.Server) { self.server = server }

    func info() throws -> [String: String] {
        let reply = try ServerLink(server, timeout: .seconds(10)).call(["INFO".word])
        if let text = reply.errorText { throw refusal("INFO", text) }
        let fields = reply.infoFields
        guard fields["role"] != "slave" else {
            throw Complaint(
                "\(server.place) is a replica, and may lack the last writes when you switch. Import from its primary,"
                    + " \(fields["master_host"] ?? "?"):\(fields["master_port"] ?? "?")", .failure)
        }
        return fields
    }

    /// Where the stream of commands ends now.
    func end() throws -> Int {
        let info = try info()
        guard [info["master_replid"], info["master_replid2"]].contains(history),
            let end = Int(info["master_repl_offset"] ?? "")
        else { throw ServerLink.Broken(reason: "its replication ID has changed") }
        return end
    }

    /// Has Redis send all its data as an RDB file.
    func download(whileWaiting: @escaping () -> Void, _ write: ([UInt8]) throws -> Void) throws {
        let (link, words) = try synchronize(from: -1, whileWaiting: whileWaiting)
        defer { link.whileWaiting = {} }
        guard words.count == 3, let start = Int(words[2]), 0..<(1 << 62) ~= start else {
            throw ImportError.unexpectedSyncReply
        }
        (history, offset) = (words[1], start)
        // What does not come from a disk has no known length, but a mark at its end.
        let head = try link.line()
        let mark = head.hasPrefix("$EOF:") ? Array(head.utf8.dropFirst(5)) : []
        guard var left = mark.isEmpty ? Int(head.dropFirst()) : .max, left > 0 else {
            throw ImportError.unexpectedSyncReply
        }
        while true {
            let count = min(left, max(0, link.received.count - mark.count))
            try write(Array(link.received.prefix(count)))
            link.received.removeFirst(count)
            left -= count
            if mark.isEmpty ? left == 0 : link.received == mark { break }
            try link.receive()
        }
        link.received.removeFirst(mark.count)
        self.link = link
        acknowledge(atOnce: true)
    }

    /// Gives out the commands that have come, if any. After a failure the next call goes on where this one ended.
    func read(waitingMilliseconds wait: Int, _ take: ([[UInt8]]) throws -> Void) throws {
        let link = try link ?? resume()
        self.link = nil
        try link.receive(waitingMilliseconds: wait)
        self.link = link
        var start = 0
        defer { link.received.removeFirst(start) }
        let received = link.received
        while true {
            let bytes = received.span.extracting(droppingFirst: start)
            switch parser.parse(bytes) {
            case .command(let count, let consumed):
                (start, offset) = (start + consumed, offset + consumed)
                try take(
                    parser.withArguments(in: bytes) { words in
                        (0..<count).map { words.bytes(at: $0) }
                    })
            case .empty(let consumed): (start, offset) = (start + consumed, offset + consumed)
            case .incomplete: return
            case .failure(let error):
                throw Complaint(
                    "Redis sent a command that kvd cannot read: \(error.message)", .failure)
            }
        }
    }

    /// Redis drops a replica that it does not hear of.
    func acknowledge(atOnce: Bool = false) {
        guard atOnce || .now - acknowledged > .milliseconds(500) else { return }
        acknowledged = .now
        // The next read tells of a link that is broken.
        try? link?.send(["REPLCONF".word, "ACK".word, applied.word].request)
    }

    private func resume() throws -> ServerLink {
        let (link, words) = try synchronize(from: offset + 1)
        // Beginning anew unasked could replace all data by that of a Redis that has come back empty.
        guard words.first == "+CONTINUE" else {
            throw Complaint(
                "Redis cannot resume replication where the connection broke. Unless it was restarted, raise its"
                    + " repl-backlog-size and client-output-buffer-limit for replicas", .failure)
        }
        if words.count > 1 { history = words[1] }
        parser.reset()
        return link
    }

    private func synchronize(from start: Int, whileWaiting: @escaping () -> Void = {}) throws -> (
        ServerLink, [String]
    ) {
        let link = try ServerLink(server, timeout: .seconds(60))
        link.whileWaiting = whileWaiting
        // Valkey sends field TTLs only to a replica of version 9 or later. Redis refuses the option.
        _ = try link.call(["REPLCONF", "version", "9.1.0"].map(\.word))
        let reply = try link.call(["REPLCONF", "capa", "eof", "capa", "psync2"].map(\.word))
        if let text = reply.errorText { throw refusal("REPLCONF", text) }
        try link.send(["PSYNC".word, history.word, start.word].request)
        let line = try link.line()
        if line.hasPrefix("-") { throw refusal("PSYNC", String(line.dropFirst())) }
        return (link, line.split(separator: " ").map(String.init))
    }

    private func refusal(_ command: String, _ text: String) -> any Error {
        if Value.error(text).isPassingError { return ServerLink.Broken(reason: text) }
        let shown: String = text.word.printable(atMost: 120)
        return ImportError.replicationRefused(
            "\(server.place) replied to \(command) with \"\(shown)\"")
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import Raft

// How clients wait for the entries of streams.
extension BlockingRequest {
    init?(_ request: StreamRequest) {
        guard let timeout = request.timeout else { return nil }
        var keys: [(name: [UInt8], subject: Subject)] = []
        for stream in request.streams {
            let subject: Subject
            switch stream.start {
            case .entries(let id):
                // A read of a consumer's pending entries never blocks.
                guard !request.hasGroup else { return nil }
                subject = .entry(after: id)
            case .coming: subject = .entry(after: .greatest)
            case .last: subject = .entry(after: .zero)
            case .undelivered:
                subject = .delivery(to: request.group.bytes, claimingAfter: request.minimumIdle)
            }
            keys.append((stream.key.bytes, subject))
        }
        self.init(
            keys: keys, type: .stream, timeout: timeout,
            share: request.hasGroup ? request.count ?? StreamRequest.usualCount : 0,
            consumer: request.hasGroup ? request.consumer.bytes : nil)
    }

    /// The arguments of `XREAD`, with the ids that `$` stands for now.
    package static func resolveLastIDs(
        of command: CommandID, _ arguments: [UInt8], in store: borrowing KVStore
    ) -> [UInt8] {
        unsafe arguments.withUnsafeBytes { bytes in
            var call = CommandCall(command, unsafe ByteView(bytes), now: store.now)
            guard let request = try? StreamRequest(&call) else { return arguments }
            var writer = ByteWriter()
            let ids = request.streams.map { stream -> [UInt8] in
                switch stream.start {
                case .entries(let id): id.text
                case .last: Array("+".utf8)
                case .coming, .undelivered:
                    store.databases.read(command.database) {
                        (try? $0.elements(of: Key(stream.key), .stream))?.stream.last ?? .zero
                    }.text
                }
            }
            func write(_ text: String) { writer.write(counted: Array(text.utf8)) }
            write("BLOCK")
            write(String(request.timeout ?? 0))
            if let count = request.count {
                write("COUNT")
                write(String(count))
            }
            write("STREAMS")
            for stream in request.streams { unsafe writer.write(counted: stream.key.buffer) }
            for id in ids { writer.write(counted: id) }
            return writer.bytes
        }
    }
}

extension BlockingRequest.Subject {
    /// Returns `Int.max` if the stream has an entry after `id`, and otherwise 0.
    ///
    /// `XREAD` consumes nothing, so one entry can serve any number of clients.
    static func entries(after id: EntryID, in entry: Entry) -> Int {
        entry.type != .stream || entry.elements.entries(after: id).isEmpty ? 0 : .max
    }

    static func deliveries(to name: [UInt8], in entry: Entry?) -> (type: DataType?, count: Int) {
        // If the group is missing, wake all clients so that they get the error.
        guard let (elements, group) = group(name, in: entry) else { return (.stream, .max) }
        return (.stream, elements.entries(after: group.last).count)
    }

    /// The pending entries that a client could claim.
    /// - Returns: How many are idle enough as of the last applied entry, and the cluster time at which the next one will be.
    package func claimableEntries(
        under key: [UInt8], in database: UInt8, of store: borrowing KVStore
    ) -> (count: Int, nextTime: Int64?) {
        guard case .delivery(let name, let minimumIdle?) = self else { return (0, nil) }
        let entry: Entry? = key.withView { key in
            store.databases.read(database) { $0.peek(Key(key)) }
        }
        guard let (elements, group) = Self.group(name, in: entry) else { return (0, nil) }
        return elements.claimableEntries(of: group.number, idleFor: minimumIdle, at: store.now)
    }

    /// A command that creates a waiting consumer or resets its idle time, and delivers nothing.
    /// - Returns: nil if the group has seen the consumer after `time`, or does not exist.
    package func heartbeat(
        of consumer: [UInt8], unlessSeenAfter time: Int64, under key: [UInt8], in database: UInt8,
        of store: borrowing KVStore
    ) -> KVCommand? {
        guard case .delivery(let name, _) = self else { return nil }
        let entry: Entry? = key.withView { key in
            store.databases.read(database) { $0.peek(Key(key)) }
        }
        guard let (elements, group) = Self.group(name, in: entry),
            consumer.withView({ elements.consumer($0, of: group.number) })?.seen ?? .min <= time
        else { return nil }
        // No entry can have the id 0-0, so this `XCLAIM` claims nothing.
        let options: [[UInt8]] = ["0", "0-0", "JUSTID"].map { Array($0.utf8) }
        return try? KVCommand(
            [Array("XCLAIM".utf8), key, name, consumer] + options, database: database)
    }

    private static func group(_ name: [UInt8], in entry: Entry?) -> (Elements, StreamGroup)? {
        guard let entry, entry.type == .stream else { return nil }
        let elements: Elements = entry.elements
        return name.withView { elements.group($0) }.map { (elements, $0) }
    }
}

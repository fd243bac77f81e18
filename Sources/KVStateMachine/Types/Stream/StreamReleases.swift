// SPDX-License-Identifier: Apache-2.0

enum StreamReleaseCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            492, "xnack", -7, .fast, .stream, since: "8.8.0",
            "Release pending entries, so that any consumer can claim them at once",
            syntax: "key group SILENT|FAIL|FATAL IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
            complexity: "O(log(N)) for each id, where N is the number of entries.",
            from: .redis8Commands
        ) { keyspace, call throws(KVError) in
            // As in Redis, a missing group is reported before invalid options.
            let (key, name) = (call.next(), try call.name())
            guard let group = try keyspace.elements(of: Key(key), .stream).group(name) else {
                throw .noGroup(name, of: key)
            }
            keyspace.willChange(group: name, of: key)
            return try ReleasedEntries(key, group.number, &call)
        }.keyFlags("RW update").withoutNotifications.loading(.streamIDs())
    ]
}

/// `XNACK`
private struct ReleasedEntries: LongWork {
    /// What becomes of an entry's delivery count.
    private enum CountChange {
        case decrement
        case keep
        case set(Int64)

        func applied(to count: Int64) -> Int64 {
            switch self {
            case .decrement: count > 0 ? count - 1 : 0
            case .keep: count
            case .set(let value): value
            }
        }
    }

    private let key: [UInt8]
    private let group: UInt64
    private var ids: ArraySlice<EntryID>
    private var change: CountChange
    /// Whether an entry that is not pending becomes pending.
    private var isForced: Bool = false
    private var released: Int64 = 0

    /// - Parameter call: A call whose remaining arguments are those after the group.
    init(_ key: ByteView, _ group: UInt64, _ call: inout CommandCall) throws(KVError) {
        (self.key, self.group) = (key.bytes, group)
        if call.take("SILENT") {
            change = .decrement
        } else if call.take("FAIL") {
            change = .keep
        } else if call.take("FATAL") {
            change = .set(.max)
        } else {
            throw KVError("ERR mode must be SILENT, FAIL, or FATAL")
        }
        var list: EntryIDList?
        while !call.isEmpty {
            let option: ByteView = call.next()
            if option.matches("IDS"), !call.isEmpty {
                list = try EntryIDList(
                    &call, badCount: "ERR numids must be a positive integer",
                    tooFew: "ERR number of IDs doesn't match numids")
            } else if option.matches("FORCE") {
                isForced = true
            } else if option.matches("RETRYCOUNT"), !call.isEmpty {
                let count: Int64 = try call.integer()
                guard count >= 0 else {
                    throw KVError("ERR Invalid RETRYCOUNT value, must be >= 0")
                }
                change = .set(count)
            } else {
                let shown: String = option[0..<min(option.count, 128)].text
                throw KVError("ERR Unrecognized XNACK option '\(shown)'")
            }
        }
        guard let list else { throw KVError("ERR syntax error, expected IDS keyword") }
        ids = try list.parse()[...]
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changingStream: key) { _, stream in
            stream.ends(of: group)
            stream.entries(ids.prefix(steps), of: group, owner: Delivery.noConsumer)
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        keyspace.changeAgain(key, .stream) { tree in
            var head: StreamHead = tree.elements.stream
            var editor: PendingEntryEditor = PendingEntryEditor(tree, group: group)
            let earlier: Int64 = released
            while steps > 0, let id = ids.popFirst() {
                steps -= 1
                editor.change(id) { old in
                    guard old != nil || isForced && tree.elements.entry(id) != nil else {
                        return nil
                    }
                    head.numbers += 1
                    released += 1
                    return .released(
                        number: head.numbers, count: change.applied(to: old?.count ?? 0))
                }
            }
            if released > earlier { tree.setStream(head) }
        }
        return ids.isEmpty ? .integer(released) : nil
    }
}

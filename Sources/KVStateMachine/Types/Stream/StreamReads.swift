// SPDX-License-Identifier: Apache-2.0

enum StreamReadCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            407, "xread", -4, [.blocking, .movablekeys], .stream, since: "5.0.0",
            "Read new entries from streams, or block until there are some",
            syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
            keys: .inStreams, complexity: cost, from: .streams,
            check: { call throws(KVError) in
                try StreamRequest(&call).answerSize
            }
        ) { keyspace, call throws(KVError) in
            let request = try StreamRequest(&call)
            var found: [StreamAnswer] = []
            for stream in request.streams {
                let elements = try keyspace.elements(of: Key(stream.key), .stream)
                let places: Range<Int> =
                    switch stream.start {
                    case .entries(let id): elements.entries(after: id).prefix(request.count ?? .max)
                    case .last: elements.entries().suffix(1)
                    case .coming, .undelivered: 0..<0
                    }
                if places.isEmpty { continue }
                found.append(
                    StreamAnswer(
                        key: stream.key.bytes, entries: ElementAnswer(elements, .entry, places)))
            }
            return found.isEmpty ? .reply(.noArray) : .streams(found)
        }.using(KeySpec(.streams(from: 1), .read)),
        .longWrite(
            408, "xreadgroup", -7, [.blocking, .movablekeys, .expands], .stream, since: "5.0.0",
            "Read entries as a consumer of a group, or block until there are some",
            syntax: """
                GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-milliseconds] \
                [NOACK] STREAMS key [key ...] >|id [id ...]
                """,
            keys: .inStreams, complexity: cost, from: .streams,
            check: { call throws(KVError) in
                try StreamRequest(&call).answerSize
            }
        ) { keyspace, call throws(KVError) in
            let request = try StreamRequest(&call)
            for stream in request.streams {
                keyspace.willChange(group: request.group, of: stream.key)
                let elements = try keyspace.elements(of: Key(stream.key), .stream)
                guard elements.group(request.group) != nil else {
                    throw .noGroup(
                        request.group, of: stream.key, " in XREADGROUP with GROUP option")
                }
            }
            return GroupRead(request, for: call, keyspace.semantics)
        }
        .using(KeySpec(.streams(from: 4), .read))
        .notifyingGroupChanges
        .loading(.groupRead),
    ]

    private static let cost: StaticString =
        "O(log(N)+M) for each stream, where N is the number of entries, and M that of those given."
}

/// The arguments of `XREAD` and `XREADGROUP`.
struct StreamRequest {
    /// Where the read of a stream starts.
    enum Start {
        /// The entries after an id. For `XREADGROUP`, only the consumer's pending entries.
        case entries(after: EntryID)
        /// `$`: only entries that are added from now on.
        case coming
        /// `+`: the last entry.
        case last
        /// `>`: the entries that have not been delivered to the group yet.
        case undelivered
    }

    private(set) var group = ByteView.empty
    private(set) var consumer = ByteView.empty
    private(set) var count: Int?
    /// The argument of `BLOCK` in milliseconds, where 0 means no timeout; nil if the command does not block.
    private(set) var timeout: Int64?
    private(set) var isPending = true
    /// The argument of `CLAIM`: pending entries that have been idle for so many milliseconds are delivered again.
    private(set) var minimumIdle: Int64?
    let hasGroup: Bool
    private(set) var streams: [(key: ByteView, start: Start)] = []

    /// The maximum number of streams in one command. It is limited because all are looked up before any is read.
    static let mostStreams = 1024

    init(_ call: inout CommandCall) throws(KVError) {
        let hasNewOptions: Bool = call.semantics.has(.redis8Options)
        hasGroup = call.command.kind == .write
        var isGrouped = false
        while !call.take("STREAMS") {
            if call.take("COUNT"), !call.isEmpty {
                let number = try call.integer()
                count = number > 0 ? Int(number) : nil
            } else if call.take("BLOCK"), !call.isEmpty {
                guard hasNewOptions || call.turn == 0 else {
                    throw KVError(
                        "ERR \(call.command.name) command is not allowed with BLOCK option from scripts"
                    )
                }
                timeout = try Self.timeout(call.next())
            } else if call.take("GROUP"), call.has(2) {
                guard hasGroup else { throw Self.onlyWithGroup("GROUP") }
                (group, consumer) = (try call.name(), try call.name())
                isGrouped = true
            } else if call.take("NOACK") {
                guard hasGroup else { throw Self.onlyWithGroup("NOACK") }
                isPending = false
            } else if hasNewOptions, call.take("CLAIM"), !call.isEmpty {
                guard hasGroup else { throw Self.onlyWithGroup("CLAIM") }
                minimumIdle = try Self.idleTime(call.next())
            } else {
                throw .syntax
            }
        }
        let number = call.count
        guard number > 0 else { throw .syntax }
        guard number.isMultiple(of: 2) else {
            let name: String = hasNewOptions ? "'\(call.command.name)'" : "XREAD"
            let ids: String =
                !hasNewOptions ? "ID or '$'" : hasGroup ? "ID or '>'" : "ID, '+', or '$'"
            throw KVError(
                "ERR Unbalanced \(name) list of streams: for each stream key an \(ids) must be specified."
            )
        }
        guard isGrouped == hasGroup else {
            throw KVError("ERR Missing GROUP option for XREADGROUP")
        }
        guard number / 2 <= Self.mostStreams else { throw .tooManyStreams }
        var keys: [ByteView] = []
        for _ in 0..<number / 2 { keys.append(try call.name()) }
        for key in keys {
            var start: Start = try start(call.next(), acceptsLast: hasNewOptions)
            // In Redis, the greatest id is another spelling of `>`.
            if case .entries(after: .greatest) = start, hasGroup, call.semantics.has(.boundaryFixes)
            {
                start = .undelivered
            }
            streams.append((key, start))
        }
    }

    private func start(_ text: ByteView, acceptsLast: Bool) throws(KVError) -> Start {
        if text.matches("$") || acceptsLast && text.matches("+") {
            guard !hasGroup else {
                throw KVError(
                    "ERR The \(text.text) ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The \(text.text) ID would just return an empty result set."
                )
            }
            return text.matches("$") ? .coming : .last
        }
        if text.matches(">") {
            guard hasGroup else {
                throw KVError(
                    "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
                )
            }
            return .undelivered
        }
        guard let id = EntryID(text) else { throw .invalidEntryID }
        return .entries(after: id)
    }

    private static func timeout(_ text: ByteView) throws(KVError) -> Int64 {
        guard let milliseconds = IntegerText.parse(text) else {
            throw KVError("ERR timeout is not an integer or out of range")
        }
        guard milliseconds >= 0 else { throw KVError("ERR timeout is negative") }
        return milliseconds
    }

    private static func idleTime(_ text: ByteView) throws(KVError) -> Int64 {
        guard let milliseconds = IntegerText.parse(text) else {
            throw KVError("ERR min-idle-time is not an integer or out of range")
        }
        guard milliseconds >= 0 else {
            throw KVError("ERR min-idle-time must be a positive integer")
        }
        return milliseconds
    }

    private static func onlyWithGroup(_ option: String) -> KVError {
        KVError(
            "ERR The \(option) option is only supported by XREADGROUP. You called XREAD instead.")
    }

    /// How many entries a consumer is expected to get without `COUNT`. Before machine version 9 it gets no more.
    static let usualCount = 1000

    fileprivate var answerSize: CommandSpec.AnswerSize {
        count.map { .elements($0) } ?? (hasGroup ? .elements(Self.usualCount) : .values)
    }
}

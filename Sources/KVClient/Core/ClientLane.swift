// SPDX-License-Identifier: Apache-2.0

/// One of a client's connections, now or in future, as ``ClientCore`` sees it.
struct ClientLane: Sendable {
    enum State: Sendable, Equatable {
        /// There is no connection.
        case idle
        /// One is being made, until then.
        case connecting(deadline: UInt64)
        case open
    }

    /// A command that waits for its reply.
    struct Entry: Sendable {
        enum Role: Sendable {
            /// More commands of the same call follow.
            case leading
            case last
            /// The last command of a call that began with `MULTI`.
            case endOfTransaction
        }

        let call: UInt64
        let role: Role
    }

    var state = State.idle
    /// Where the connection goes, or the next one will go.
    var endpoint: Int
    /// Meaningful while it is open.
    var connection = Connection()
    /// Whether the reply to `KV.FORWARD` is still to come. Calls do not wait for it.
    var awaitsForwarding = false
    /// How many replies to the preamble are still to come.
    var preambleReplies = 0
    /// The commands that were handed over and have no reply yet, oldest first.
    private var entries: [Entry] = []
    private var start = 0
    /// When something last came from the server, or the first call was handed over.
    var lastProgress: UInt64 = 0
    /// Until when a blocking command gives the server a reason to be silent.
    var blocksUntil: UInt64 = 0
    /// The nanoseconds that the server may take to receive and replicate the large commands without a reply.
    private var transferTime: UInt64 = 0
    /// What was done to the connection that another one would not know of.
    var connectionState = ConnectionState()
    /// Why what was done to the last connection is lost, until a caller has been told.
    var lostState: ClientError?

    init(endpoint: Int) { self.endpoint = endpoint }

    /// How many replies are to come.
    var outstanding: Int { entries.count - start + setupReplies }

    private var setupReplies: Int { preambleReplies + (awaitsForwarding ? 1 : 0) }

    /// The commands without a reply, oldest first.
    var waiting: ArraySlice<Entry> { entries[start...] }

    /// Since when the server has owed a reply without sending anything.
    var silentSince: UInt64 { max(lastProgress + transferTime, blocksUntil) }

    /// How many of ``waiting`` have left as a whole, and so may be executed.
    var sentCount: Int { max(0, connection.outstandingSent - setupReplies) }

    /// Hands over a command of a call.
    mutating func send(_ command: Command, of call: UInt64, as role: Entry.Role) {
        let before: Int = connection.outputCount
        connection.append(command)
        entries.append(Entry(call: call, role: role))
        // A second for every 8 MiB.
        let byteCount: Int = connection.outputCount - before
        if byteCount > 32 << 20 { transferTime += UInt64(byteCount >> 23) * 1_000_000_000 }
    }

    /// Takes the command that the next reply belongs to.
    mutating func popFirst() -> Entry? {
        guard start < entries.count else { return nil }
        defer {
            start += 1
            if start == entries.count { transferTime = 0 }
            if start == entries.count || start >= 1024 {
                entries.removeFirst(start)
                start = 0
            }
        }
        return entries[start]
    }

    /// Forgets the connection.
    mutating func reset() {
        state = .idle
        connection = Connection()
        awaitsForwarding = false
        preambleReplies = 0
        (blocksUntil, transferTime) = (0, 0)
        entries = []
        start = 0
        connectionState = ConnectionState()
    }
}

/// What a client knows of an endpoint: whether it is any use to try it now.
struct EndpointHealth: Sendable {
    /// Failures since the last good reply.
    var failures = 0
    /// Until when others are preferred.
    var restsUntil: UInt64 = 0
}

/// Random bits that are the same for the same seed (Steele, Lea and Flood, OOPSLA '14).
struct SeededBits: Sendable {
    private var state: UInt64

    init(seed: UInt64) { state = seed }

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}

// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A command: what it is called, what `COMMAND` tells of it, and what it does.
///
/// The one place that knows a command is its entry in ``all``. The gateway, the log, `COMMAND`, `KV.ONCE`, the
/// client and the manual follow from it.
package struct CommandSpec: Sendable {
    /// Names the command in the log, for ever; 0 if it never gets there.
    package let number: UInt16
    /// In small letters.
    package let name: StaticString
    /// Arguments with the name; negative: at least so many.
    package let arity: Int
    package let flags: CommandFlags
    package let keys: KeyPositions
    package let group: Group
    /// The version of Redis that had it first.
    package let since: StaticString
    package let summary: StaticString
    /// The arguments after the name, in the notation of ``CommandSyntax``, with one line per subcommand.
    let syntax: StaticString
    package let complexity: StaticString
    /// The machine version that has to be in force: members that run less don't know the command.
    package let version: MachineVersion
    package let action: Action
    /// Whether it is about more than the database of the client: then database 0 carries it out, which has the others.
    fileprivate(set) var spansDatabases = false
    /// Whether clients can't say it: their member does, in its own words.
    package fileprivate(set) var isInternal = false
    /// Whether the command reports its changes to watchers itself, from machine version 9 on.
    fileprivate(set) var notesOwnChanges = false
    /// Whether the command pauses between its arguments, although it cannot be split into smaller commands.
    fileprivate(set) var pausesBetweenArguments = false
    /// What ``version`` is for whoever says more than the command needs: its options came later.
    fileprivate(set) var optionsVersion = MachineVersion.first

    /// The chapter a command belongs to.
    package enum Group: String, Sendable {
        case string, generic, transactions, connection, server, cluster
        case list, set, hash
        case sortedSet = "sorted-set"
        case pubsub, scripting, stream
    }

    /// What carries a command out.
    package enum Action: Sendable {
        /// The store, which stays as it is.
        case read(Check, Read)
        /// The store, by way of the log.
        case write(Check, Write)
        /// The same for a command that takes as long as what it finds: it is begun, and then goes on.
        case longWrite(Check, Begin)
        /// The store, which carries out the commands that it holds: see ``Transaction``.
        case transaction
        /// The gateway of the member that the client talks to.
        case gateway(GatewayCommand)
    }

    /// Refuses arguments that mean nothing; their number is right. What passes may stand in the log.
    package typealias Check = @Sendable (inout CommandCall) throws(KVError) -> AnswerSize
    package typealias Read =
        @Sendable (borrowing KVStore, inout CommandCall) throws(KVError) -> KVAnswer
    /// Changes nothing if it throws. A function of the store and the call alone, as all members must do the same:
    /// while older programs may carry a command out, an option that they don't know waits for a machine version too.
    package typealias Write =
        @Sendable (inout KVStore, inout CommandCall) throws(KVError) -> KVReply

    /// As ``Write``, but only the beginning.
    package typealias Begin =
        @Sendable (inout KVStore, inout CommandCall) throws(KVError) -> any LongWork

    /// How much memory the answers of commands in the log may take until their client takes them.
    package enum AnswerSize: Sendable {
        /// A few bytes.
        case small
        /// As much as values of the store.
        case values
        /// As much as so many elements of a collection.
        case elements(Int)

        /// How many elements of collections the answer may have; nil if it is small.
        package var elementCount: Int? {
            switch self {
            case .small: nil
            case .values: .max
            case .elements(let count): count
            }
        }
    }

    /// The same command, but about more than one database.
    var spanning: CommandSpec {
        var spec = self
        spec.spansDatabases = true
        return spec
    }

    /// The same command, which reports its changes itself.
    var notingOwnChanges: CommandSpec {
        var spec = self
        spec.notesOwnChanges = true
        return spec
    }

    /// The same command, which may have any number of arguments.
    var pausingBetweenArguments: CommandSpec {
        var spec = self
        spec.pausesBetweenArguments = true
        return spec
    }

    /// The same command, but none that clients can say.
    var ofMembers: CommandSpec {
        var spec = self
        spec.isInternal = true
        return spec
    }

    /// The same command, whose options came later than itself.
    func withOptions(from version: MachineVersion) -> CommandSpec {
        var spec = self
        spec.optionsVersion = version
        return spec
    }

    /// Whether an operator should find it in the log that it was said.
    package var isAudited: Bool {
        flags.contains(.admin) || flags.contains(.dangerous) && kind == .write
    }

    /// Who carries the command out: the cases of ``Action``.
    package enum Kind: Sendable { case read, write, transaction, gateway }

    package var kind: Kind {
        switch action {
        case .read: .read
        case .write, .longWrite: .write
        case .transaction: .transaction
        case .gateway: .gateway
        }
    }

    /// How many words the command may have, its name included.
    package var wordCounts: ClosedRange<Int> { abs(arity)...(arity > 0 ? arity : .max) }
}

extension CommandSpec {
    /// Every command, in the order of `COMMAND`.
    package static let all: [CommandSpec] =
        strings + stringParts + bits + bitRanges + bitFields + hyperLogLogs + keys + copies
        + conditionalStrings + boundedIncrements + commonSubsequences
        + encodings + expiry + databases + hashes + hashExpiry + dumps
        + lists + sets + setOperations + sortedSets + sortedSetRanges + sortedSetOperations
        + geo + streams
        + streamReads + streamGroups + streamClaims + blocking + multiplePops + sorting + messages
        + streamDeletion + streamReleases + idempotentProducers
        + scripts + functions + users + dataLimits + eviction + transactions + gateway + operations
        + sharding + keyLimits

    /// An entry for a command that leaves everything as it is.
    /// - Parameters:
    ///   - number: One that no other command has or had.
    ///   - since: The version of Redis that had it first.
    ///   - syntax: The arguments after the name: see ``CommandSyntax``.
    ///   - complexity: If it is not that of the number of keys.
    ///   - version: One more than the highest that a released program runs.
    static func read(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString? = nil,
        from version: MachineVersion = .first,
        check: @escaping Check = { _ in .small }, run: @escaping Read
    ) -> CommandSpec {
        CommandSpec(
            number: number, name: name, arity: arity, flags: flags.union(.readonly), keys: keys,
            group: group, since: since, summary: summary, syntax: syntax,
            complexity: complexity ?? keys.complexity, version: version, action: .read(check, run))
    }

    /// An entry for a command that changes something; see ``read(_:_:_:_:_:since:_:syntax:keys:complexity:from:check:run:)``.
    static func write(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString? = nil,
        from version: MachineVersion = .first,
        check: @escaping Check = { _ in .small }, run: @escaping Write
    ) -> CommandSpec {
        CommandSpec(
            number: number, name: name, arity: arity, flags: flags.union(.write), keys: keys,
            group: group, since: since, summary: summary, syntax: syntax,
            complexity: complexity ?? keys.complexity, version: version, action: .write(check, run))
    }

    /// An entry for a command that changes something and may take long; see
    /// ``read(_:_:_:_:_:since:_:syntax:keys:complexity:from:check:run:)``.
    static func longWrite(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString, from version: MachineVersion,
        check: @escaping Check = { _ in .small }, begin: @escaping Begin
    ) -> CommandSpec {
        CommandSpec(
            number: number, name: name, arity: arity, flags: flags.union(.write), keys: keys,
            group: group, since: since, summary: summary, syntax: syntax, complexity: complexity,
            version: version, action: .longWrite(check, begin))
    }

    /// For a command whose answer holds values, and whose arguments need no look.
    static let answersValues: Check = { _ in .values }

    /// For a command whose answer holds one element, and whose arguments need no look.
    static let answersElement: Check = { _ in .elements(1) }

    /// Checks what follows the key by taking it.
    static func afterKey(
        _ take: @escaping @Sendable (inout CommandCall) throws(KVError) -> Void
    ) -> Check {
        { call throws(KVError) in
            _ = call.next()
            try take(&call)
            return .small
        }
    }
}

/// Where a command's keys stand among its arguments; all zero: it has none.
package struct KeyPositions: Sendable, Equatable {
    package let first: Int
    /// Counted from the end if negative.
    package let last: Int
    package let step: Int
    /// Whether the command does to each key what it would do to that one alone: then it can be carried out on some of
    /// them after others, and what it answers is the sum or the list of what it answers for each.
    var areIndependent = false
    /// How many arguments belong to each element that follows the key, if the command does to each what it would do to
    /// that one alone: then it can be carried out in parts, too. 0 if it does not.
    var argumentsPerElement = 0
    /// How many arguments stand between the key and the elements.
    var argumentsBefore = 0
    /// Whether they stand behind the word `STREAMS`, with as many other arguments behind them.
    package var areInStreams = false
    /// Whether the answer is that of the last part, where the parts answer numbers; else their sum.
    var answersLast = false
    /// Whether the command tells by itself what becomes of each key.
    var areNotedApart = false
    /// Whether a number before the first says how many keys there are. Nothing goes wrong if what follows them is taken for
    /// keys, too.
    package var areCounted = false

    package static let none = KeyPositions(first: 0, last: 0, step: 0)
    static let one = KeyPositions(first: 1, last: 1, step: 1)
    static let two = KeyPositions(first: 1, last: 2, step: 1)
    /// Any number of keys that one thing is done with.
    static let together = KeyPositions(first: 1, last: -1, step: 1)
    /// A key, and behind it any number of elements with so many arguments each.
    static func elements(
        of count: Int, behind others: Int = 0, answersLast: Bool = false
    ) -> KeyPositions {
        KeyPositions(
            first: 1, last: 1, step: 1, argumentsPerElement: count, argumentsBefore: others,
            answersLast: answersLast)
    }
    static let inStreams = KeyPositions(first: 0, last: 0, step: 0, areInStreams: true)
    package static func from(_ first: Int, through last: Int) -> KeyPositions {
        KeyPositions(first: first, last: last, step: 1)
    }
    /// As many keys as the argument before the first says.
    static func counted(from first: Int) -> KeyPositions {
        KeyPositions(first: first, last: -1, step: 1, areCounted: true)
    }
    /// Any number of keys that one thing is done with, and something else behind them.
    static let allButLast = KeyPositions(first: 1, last: -2, step: 1)
    /// Any number of keys, each on its own.
    static let all = KeyPositions(first: 1, last: -1, step: 1, areIndependent: true)
    /// Any number of keys, each with a value, that one thing is done with.
    static let pairsTogether = KeyPositions(first: 1, last: -1, step: 2, areNotedApart: true)
    /// Any number of keys, each with a value and on its own.
    static let pairs = KeyPositions(
        first: 1, last: -1, step: 2, areIndependent: true, areNotedApart: true)

    /// Whether there is one, the first argument, and the command leaves it to others to tell what becomes of it.
    var isOne: Bool { first == 1 && last == 1 && !areNotedApart }

    /// What a command costs that looks each key up.
    var complexity: StaticString {
        if argumentsPerElement > 0 { return "O(N) where N is the number of elements named." }
        return last < 0 ? "O(N) where N is the number of keys." : "O(1)"
    }

    /// Whether a key may stand there.
    package func contains(_ index: Int) -> Bool {
        step > 0 && index >= first && (last < 0 || index <= last)
            && (step == 1 || (index - first) % step == 0)
    }
}

/// What a command does and where it may be used, in the words of `COMMAND INFO`.
package struct CommandFlags: OptionSet, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package static let write = CommandFlags(rawValue: 1 << 0)
    package static let readonly = CommandFlags(rawValue: 1 << 1)
    static let denyoom = CommandFlags(rawValue: 1 << 2)
    static let noscript = CommandFlags(rawValue: 1 << 3)
    package static let loading = CommandFlags(rawValue: 1 << 4)
    static let stale = CommandFlags(rawValue: 1 << 5)
    package static let fast = CommandFlags(rawValue: 1 << 6)
    package static let noAuth = CommandFlags(rawValue: 1 << 7)
    static let allowBusy = CommandFlags(rawValue: 1 << 8)
    static let pubsub = CommandFlags(rawValue: 1 << 10)
    /// It is for operators.
    static let admin = CommandFlags(rawValue: 1 << 13)
    /// Only its arguments tell where its keys are.
    static let movablekeys = CommandFlags(rawValue: 1 << 12)
    /// Its client waits until there is something to take.
    package static let blocking = CommandFlags(rawValue: 1 << 11)
    /// A category of access control rather than a flag.
    package static let dangerous = CommandFlags(rawValue: 1 << 9)
    /// It may add far more data than its own length. Redis has no word for it.
    static let expands = CommandFlags(rawValue: 1 << 14)

    /// Flags with their names, in the order Redis lists them.
    private static let names: [(CommandFlags, StaticString)] = [
        (.write, "write"), (.readonly, "readonly"), (.denyoom, "denyoom"), (.admin, "admin"),
        (.pubsub, "pubsub"),
        (.noscript, "noscript"), (.blocking, "blocking"), (.movablekeys, "movablekeys"),
        (.loading, "loading"), (.stale, "stale"), (.fast, "fast"), (.noAuth, "no_auth"),
        (.allowBusy, "allow_busy"),
    ]

    /// The names of the flags that are set.
    package var words: [StaticString] { Self.names.filter { contains($0.0) }.map(\.1) }
}

// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The entry of a command: its name, syntax, keys, ACL categories, notifications, load plan and code.
///
/// The gateway, the log, `COMMAND`, access control, kvcli and the command reference are all derived from it. A function
/// such as `read` or `write` creates an entry with defaults. Modifiers such as `keyFlags` replace those.
package struct CommandSpec: Sendable {
    /// Identifies the command in the log, so it never changes; 0 if the command is never logged.
    package let number: UInt16
    /// In lower case.
    package let name: StaticString
    /// The number of words, including the name. A negative number is a minimum.
    package let arity: Int
    package let flags: CommandFlags
    package let keys: KeyPositions
    package let group: Group
    /// The version of Redis that introduced it.
    package let since: StaticString
    package let summary: StaticString
    /// The arguments after the name, in the notation of ``CommandSyntax``, with one line per subcommand.
    let syntax: StaticString
    package let complexity: StaticString
    /// The machine version that has to be active.
    package let version: MachineVersion
    package let action: Action
    /// Whether it runs or loads Lua.
    let isScripting: Bool
    /// Whether it defines or reads an index.
    package let usesIndexes: Bool

    /// The machine version that has to be active for a call with optional arguments.
    var optionsVersion: MachineVersion = .first
    /// True if only members may send it.
    package internal(set) var isInternal: Bool = false
    /// The feature with which the command starts to record its own changes; nil if the ``ChangeRecorder`` always finds
    /// them.
    var recordsOwnChangesFrom: StoreFeature?
    /// Whether the command pauses between its arguments, although it cannot be split into smaller commands.
    var pausesBetweenArguments: Bool = false
    var hasCostlyLookups: Bool = false
    package private(set) var keySpecs: [KeySpec] {
        didSet { hasOnlyFirstKey = keySpecs.areOnlyFirstKey }
    }
    private(set) var hasOnlyFirstKey: Bool
    /// The permission for all keys, if it does not follow from ``keySpecs``.
    var keyAccess: (@Sendable (_ arguments: [ByteView]) -> KeyAccess)?
    /// The ACL categories that do not follow from ``flags``.
    var subject: CommandCategories
    var events: EventRule
    var loads: LoadPlan
    var routing: SlotUse.Rule = .keys
    package internal(set) var subcommands: [Subcommand] = []
    /// The flags that `COMMAND` reports, if those of Redis differ from the ``flags`` that control execution.
    package internal(set) var reportedFlags: StaticString?
    package internal(set) var tips: [Tip] = []

    /// What executes a command.
    package enum Action: Sendable {
        /// It reads one database.
        case read(Check, Read)
        /// It reads other parts of the store.
        case storeRead(Check, StoreRead)
        /// It changes one database, through the log.
        case write(Check, Write)
        /// The same for a command whose cost depends on the data, and that runs in slices.
        case longWrite(Check, Begin)
        /// It uses several databases, or other parts of the store.
        case storeWrite(Check, StoreWrite)
        case longStoreWrite(Check, StoreBegin)
        /// It executes the commands that it holds: see ``Transaction``.
        case transaction
        /// The gateway of the client's member answers it.
        case gateway(GatewayCommand)

        /// nil for a command whose arguments the store does not parse.
        @inline(__always)
        var check: Check? {
            switch self {
            case .read(let check, _), .storeRead(let check, _), .write(let check, _),
                .longWrite(let check, _), .storeWrite(let check, _), .longStoreWrite(let check, _):
                check
            case .transaction, .gateway: nil
            }
        }
    }

    /// Refuses invalid arguments before the command enters the log. The arity has already been checked.
    package typealias Check = @Sendable (inout CommandCall) throws(KVError) -> AnswerSize
    package typealias Read =
        @Sendable (borrowing Keyspace, inout CommandCall) throws(KVError) -> KVAnswer
    package typealias StoreRead = @Sendable (borrowing KVStore, CommandCall) -> KVAnswer
    /// Executes a write. It must change nothing if it throws, and depend only on its parameters, so that all members
    /// agree.
    package typealias Write =
        @Sendable (inout Keyspace, inout CommandCall) throws(KVError) -> KVReply
    package typealias Begin =
        @Sendable (inout Keyspace, inout CommandCall) throws(KVError) -> any LongWork
    package typealias StoreWrite =
        @Sendable (inout KVStore, inout CommandCall) throws(KVError) -> KVReply
    package typealias StoreBegin =
        @Sendable (inout KVStore, inout CommandCall) throws(KVError) -> any StoreWork

    /// How much memory the reply of a logged command may take until its client has read it.
    package enum AnswerSize: Sendable {
        /// A few bytes.
        case small
        /// As much as whole stored values.
        case values
        /// As much as this number of elements of a collection.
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

    /// The cases of ``Action``, as far as the gateway has to tell them apart.
    package enum Kind: Sendable { case read, write, transaction, gateway }

    init(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions, complexity: StaticString?, from feature: StoreFeature, _ action: Action
    ) {
        (self.number, self.name, self.arity, self.flags) = (number, name, arity, flags)
        (self.group, self.since, self.summary, self.syntax) = (group, since, summary, syntax)
        (self.keys, self.complexity) = (keys, complexity ?? keys.complexity)
        (version, self.action, isScripting) = (feature.version, action, group == .scripting)
        usesIndexes = group == .search
        keySpecs = KeySpec(keys, flags.contains(.readonly) ? .read : .update).map { [$0] } ?? []
        hasOnlyFirstKey = keySpecs.areOnlyFirstKey
        subject = group == .server && number == 0 ? [] : group.category
        // Removing the last element of a collection removes its key.
        events = EventRule(type: group.events, removal: group.type == nil ? .del : .eventAndDel)
        loads = if case .read = action { .trial } else { keySpecs.isEmpty ? .nothing : .wholeKeys }
    }

    package var kind: Kind {
        switch action {
        case .read, .storeRead: .read
        case .write, .longWrite, .storeWrite, .longStoreWrite: .write
        case .transaction: .transaction
        case .gateway: .gateway
        }
    }

    /// Whether the audit log records it.
    package var isAudited: Bool {
        flags.contains(.admin) || flags.contains(.dangerous) && kind == .write
    }

    /// How many words the command may have, its name included.
    package var wordCounts: ClosedRange<Int> { abs(arity)...(arity > 0 ? arity : .max) }

    /// Every command, in the order of `COMMAND`.
    package static let all: [CommandSpec] =
        (DataType.descriptors.map(\.commands) + [
            KeyCommands.all, CopyCommands.all, EncodingCommands.all, ExpiryCommands.all,
            DatabaseCommands.all, DumpCommands.all, SortCommands.all, MessageCommands.all,
            SubscriberCommands.all,
            ScriptCommands.all, FunctionCommands.all, UserCommands.all, DataLimitCommands.all,
            EvictionCommands.all, TransactionCommands.all, gateway, connections, administration,
            operations, ShardCommands.all, OrderStamp.all, KeyLimitCommands.all,
            ScriptSettingCommands.all, ClockCommands.all, ScriptClock.all, GrowthBan.all,
            SearchCommands.all,
            CrossGroupCommands.all, GuestCommands.all,
        ]).flatMap(\.self)
}

// MARK: - Entries

extension CommandSpec {
    /// An entry for a command that changes nothing.
    /// - Parameters:
    ///   - number: The command's number in the log. No other command may have or ever have had it.
    ///   - since: The version of Redis that introduced it.
    ///   - syntax: The arguments after the name: see ``CommandSyntax``.
    ///   - complexity: nil to derive it from the key positions.
    ///   - feature: The feature that the command requires. A new command needs one of an unreleased machine version.
    static func read(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString? = nil,
        from feature: StoreFeature = .strings,
        check: @escaping Check = { _ in .small }, run: @escaping Read
    ) -> CommandSpec {
        CommandSpec(
            number, name, arity, flags.union(.readonly), group, since: since, summary,
            syntax: syntax, keys: keys, complexity: complexity, from: feature, .read(check, run))
    }

    /// An entry for a command that changes one database. The parameters are those of `read`.
    static func write(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString? = nil,
        from feature: StoreFeature = .strings,
        check: @escaping Check = { _ in .small }, run: @escaping Write
    ) -> CommandSpec {
        CommandSpec(
            number, name, arity, flags.union(.write), group, since: since, summary,
            syntax: syntax, keys: keys, complexity: complexity, from: feature, .write(check, run))
    }

    /// An entry for a command that changes one database, and runs in slices.
    static func longWrite(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString, from feature: StoreFeature,
        check: @escaping Check = { _ in .small }, begin: @escaping Begin
    ) -> CommandSpec {
        CommandSpec(
            number, name, arity, flags.union(.write), group, since: since, summary,
            syntax: syntax, keys: keys, complexity: complexity, from: feature,
            .longWrite(check, begin))
    }

    /// An entry for a command that uses several databases, or other parts of the store.
    static func storeWrite(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, complexity: StaticString? = nil,
        from feature: StoreFeature = .strings,
        check: @escaping Check = { _ in .small }, run: @escaping StoreWrite
    ) -> CommandSpec {
        CommandSpec(
            number, name, arity, flags.union(.write), group, since: since, summary,
            syntax: syntax, keys: keys, complexity: complexity, from: feature,
            .storeWrite(check, run))
    }

    /// An entry for a command that uses several databases or other parts of the store, and runs in slices.
    static func longStoreWrite(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions, complexity: StaticString, from feature: StoreFeature,
        check: @escaping Check = { _ in .small }, begin: @escaping StoreBegin
    ) -> CommandSpec {
        CommandSpec(
            number, name, arity, flags.union(.write), group, since: since, summary,
            syntax: syntax, keys: keys, complexity: complexity, from: feature,
            .longStoreWrite(check, begin))
    }
}

// MARK: - Modifiers

extension CommandSpec {
    private func changing(_ change: (inout CommandSpec) -> Void) -> CommandSpec {
        var spec: CommandSpec = self
        change(&spec)
        return spec
    }

    /// Says what the command does with the keys at its ``keys``. By default it reads them, and a write updates them too.
    func keyFlags(_ flags: KeySpec.Flags) -> CommandSpec {
        changing { $0.keySpecs = KeySpec(keys, flags).map { [$0] } ?? [] }
    }

    /// Sets the key specifications, for keys that are used in different ways or that ``KeyPositions`` cannot describe.
    func using(_ specs: KeySpec...) -> CommandSpec { changing { $0.keySpecs = specs } }

    /// Replaces the permission that follows from the key flags.
    func requiring(_ access: @escaping @Sendable ([ByteView]) -> KeyAccess) -> CommandSpec {
        changing { $0.keyAccess = access }
    }

    /// Replaces the ACL category of the command's group.
    func inCategory(_ categories: CommandCategories) -> CommandSpec {
        changing { $0.subject = categories }
    }

    /// Replaces the default notification, which has the command's name and the class of its group: see ``EventRule``.
    func notifying(
        _ name: String? = nil, laterKeys: String? = nil, withTTL: String? = nil,
        as type: KeyEvents? = nil, onRemoval removal: EventRule.Removal? = nil
    ) -> CommandSpec {
        changing {
            ($0.events.name, $0.events.nameForLaterKeys) = (name, laterKeys)
            $0.events.nameWithTTL = withTTL
            $0.events.type = type ?? events.type
            $0.events.removal = removal ?? events.removal
        }
    }

    /// Names the events for each variant that the command reports in its ``EventHint``.
    func notifying(variants: [EventVariant: [String]]) -> CommandSpec {
        changing { $0.events.variants = variants }
    }

    /// For a command whose elements cost a script more steps: see ``ScriptCosts/surcharge(_:)``.
    var withCostlyLookups: CommandSpec { changing { $0.hasCostlyLookups = true } }

    /// For a command that replaces a key's value whatever its type.
    var overwriting: CommandSpec { changing { $0.events.replacement = .overwrites } }

    /// For a command that deletes its destination and creates it again.
    var recreating: CommandSpec { changing { $0.events.replacement = .recreates } }

    var withoutNotifications: CommandSpec { notifying(as: []) }

    /// Says which cold values the command needs. By default a read is tried, and a write loads its keys whole.
    func loading(_ plan: LoadPlan) -> CommandSpec { changing { $0.loads = plan } }

    /// Says where a sharded cluster runs a command whose keys do not determine that.
    func routed(_ rule: SlotUse.Rule) -> CommandSpec { changing { $0.routing = rule } }

    /// Makes the command a container. Rules can name each subcommand, and `COMMAND` describes it.
    func containing(_ subcommands: Subcommand...) -> CommandSpec {
        changing { $0.subcommands = subcommands }
    }

    /// - Parameter flags: Separated by spaces.
    func reporting(flags: StaticString) -> CommandSpec { changing { $0.reportedFlags = flags } }

    func withTips(_ tips: Tip...) -> CommandSpec { changing { $0.tips = tips } }

    /// For a command whose options are newer than the command.
    func withOptions(from feature: StoreFeature) -> CommandSpec {
        changing { $0.optionsVersion = feature.version }
    }

    func recordingOwnChanges(from feature: StoreFeature) -> CommandSpec {
        changing { $0.recordsOwnChangesFrom = feature }
    }

    /// For a command that may have any number of arguments.
    var pausingBetweenArguments: CommandSpec { changing { $0.pausesBetweenArguments = true } }

    /// For a command that only members may send.
    var ofMembers: CommandSpec { changing { $0.isInternal = true } }
}

// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A reference to a command's entry in ``CommandSpec/all``, with the database and the flags of one invocation.
///
/// An entry is large, so hot paths pass this reference and never copy the entry.
@safe package struct CommandID: @unchecked Sendable {
    /// The entry is never changed or freed, so reading it takes only a load.
    private let entry: UnsafePointer<CommandSpec>
    package let place: UInt16
    /// Whether the command is a read, a write, a transaction or a gateway command.
    package let kind: CommandSpec.Kind
    /// True if the command runs a script, so that its effect depends on the calling user.
    package let isScript: Bool
    /// The database in which the command runs, from 0 to 15.
    package var database: UInt8 = 0
    /// True for a script that must not add data, because memory or disks are full.
    /// Other commands that add data are refused before they enter the log.
    package var lacksRoom = false
    /// True if the last argument is the name of a restricted user. See ``needsCaller``.
    package var hasCaller = false

    /// Every command, in the order of ``CommandSpec/all``.
    package static let all = {
        let entries = UnsafeMutableBufferPointer<CommandSpec>.allocate(
            capacity: CommandSpec.all.count)
        _ = unsafe entries.initialize(from: CommandSpec.all)
        return CommandSpec.all.indices.map { unsafe CommandID(place: $0, in: entries) }
    }()

    private static let named = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })
    /// The commands with short names, in a hash table with linear probing, so that a lookup needs no `String`.
    private static let shortNamed: [(name: CommandName, command: CommandID)?] = {
        var table: [(name: CommandName, command: CommandID)?] = Array(
            repeating: nil, count: 1 << tableBits)
        for command in all where command.spec.name.utf8CodeUnitCount < CommandName.maximumLength {
            let name: CommandName = CommandName(command.spec.name)
            var slot: Int = name.slot(bits: tableBits)
            while table[slot] != nil { slot = (slot + 1) % (1 << tableBits) }
            table[slot] = (name, command)
        }
        return table
    }()
    private static var tableBits: Int { 11 }

    private static func find(_ name: CommandName) -> CommandID? {
        var slot: Int = name.slot(bits: tableBits)
        while let entry = shortNamed[slot] {
            if entry.name == name { return entry.command }
            slot = (slot + 1) % (1 << tableBits)
        }
        return nil
    }

    private static let numbered: [CommandID?] = {
        let highest = CommandSpec.all.reduce(0) { max($0, $1.number) }
        precondition(highest < callerBit, "a command has the number \(highest)")
        var commands = [CommandID?](repeating: nil, count: Int(highest) + 1)
        for command in all where command.spec.number > 0 {
            let number = Int(command.spec.number)
            precondition(commands[number] == nil, "two commands have the number \(number)")
            commands[number] = command
        }
        return commands
    }()

    private init(place: Int, in entries: UnsafeMutableBufferPointer<CommandSpec>) {
        guard let first = entries.baseAddress else { preconditionFailure("there are no commands") }
        unsafe entry = UnsafePointer(first + place)
        self.place = UInt16(place)
        let spec = unsafe entries[place]
        kind = spec.kind
        isScript = spec.isScripting && spec.subcommands.isEmpty
    }

    /// Looks up a command by name, ignoring case; nil if there is none.
    package init?(named name: [UInt8]) {
        guard let found = unsafe name.withUnsafeBytes({ unsafe CommandID(named: $0) }) else {
            return nil
        }
        self = found
    }

    init?(named name: UnsafeRawBufferPointer) {
        let short: CommandID? = unsafe CommandName(name).flatMap(Self.find)
        guard
            let found = unsafe short
                ?? Self.named[String(decoding: name, as: UTF8.self).lowercased()]
        else {
            return nil
        }
        self = found
    }

    /// The number of bits for a command's number in the log, including the two flag bits below. The top four hold the
    /// database.
    static let numberBits: UInt16 = 12
    /// The bit that encodes ``lacksRoom``.
    private static let roomBit: UInt16 = 1 << 11
    /// The bit that encodes ``hasCaller``.
    private static let callerBit: UInt16 = 1 << 10

    /// Decodes the two bytes that identify a command in the log; nil if they are invalid.
    @inline(__always)
    package init?(logged: UInt16) {
        let number = Int(logged & (Self.callerBit - 1))
        guard number < Self.numbered.count, let found = Self.numbered[number] else { return nil }
        self = found
        database = UInt8(logged >> Self.numberBits)
        if logged & Self.roomBit != 0 {
            guard isWritingScript else { return nil }
            lacksRoom = true
        }
        if logged & Self.callerBit != 0 {
            guard needsCaller else { return nil }
            hasCaller = true
        }
    }

    /// The two bytes that identify the command in the log: its number, its flags and its database.
    @inline(__always)
    package var logged: UInt16 {
        spec.number | UInt16(database) << Self.numberBits
            | (lacksRoom ? Self.roomBit : 0) | (hasCaller ? Self.callerBit : 0)
    }

    /// True if the command runs or loads Lua, so that it may take much longer than its length suggests.
    package var isScripting: Bool { spec.isScripting }

    /// Whether the store checks the user's permissions, because the command does not name all keys that it uses.
    package var needsCaller: Bool { isScript || spec.usesIndexes }

    /// Whether it runs a script that may write.
    package var isWritingScript: Bool { isScript && makesDataGrow }

    /// Whether it replies only with data that it removes.
    package var isPop: Bool { Self.pops.contains(place) }

    private static let pops: [UInt16] = [
        "lpop", "rpop", "lmpop", "spop", "zpopmin", "zpopmax", "zmpop", "getdel",
    ].compactMap { named[$0]?.place }

    /// The command's entry.
    package var spec: CommandSpec { unsafeAddress { unsafe entry } }

    /// Whether the command may make the data grow, and is refused when there is no memory for that.
    package var makesDataGrow: Bool { spec.flags.contains(.denyoom) }

    /// Like `makesDataGrow`, but by the rules of a machine version, so that all members decide alike.
    func addsData(under semantics: Semantics) -> Bool {
        makesDataGrow || spec.flags.contains(.denyoomInRelease3) && semantics.lacks(.release4JSON)
    }

    /// Whether it may add far more than its own length: see ``DataLimits/data``.
    package var expands: Bool { spec.flags.contains(.expands) }

    /// The machine version that a call with `count` words requires. The count includes the name.
    package func version(ofWords count: Int) -> MachineVersion {
        count > abs(spec.arity) ? max(spec.version, spec.optionsVersion) : spec.version
    }

    /// The name in lowercase.
    package var name: String { spec.name.description }

    /// True if the command, with `byteCount` bytes of arguments, must be split into parts of `steps` steps.
    @inline(__always)
    package func isLong(_ byteCount: Int, steps: Int) -> Bool {
        // A key takes five bytes at least.
        byteCount / 5 > steps && (spec.keys.areIndependent || spec.keys.argumentsPerElement > 0)
    }

    /// The maximum length in bytes of the argument at `index`, counted from 1.
    @inline(never)
    func limit(ofArgument index: Int, _ semantics: Semantics) -> Int {
        // These arguments are commands, which the size of a log entry bounds. Release 0.2.0 could commit one that is a little
        // longer than `maximumCommandBytes`.
        if kind == .transaction || spec.number == SlotEnvelope.number { return .max }
        if spec.number == TransactionStep.number { return KVStore.maximumCommandBytes }
        if spec.keys.contains(index) { return KVStore.maximumKeyBytes }
        return takesLargeValues ? semantics.maximumValueBytes : KVStore.maximumValueBytes
    }

    /// False for the commands of documents, filters, indexes, Pub/Sub and administration, which keep the original limit.
    private var takesLargeValues: Bool {
        [.string, .list, .set, .hash, .sortedSet, .stream].contains(spec.group) || isScript
            || name == "restore"
    }
}

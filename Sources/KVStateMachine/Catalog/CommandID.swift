// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A command that this program knows, by the place of its entry in ``CommandSpec/all``, and where it is to be carried out.
///
/// An entry is large; fast code must not copy it.
@safe package struct CommandID: @unchecked Sendable {
    /// Never changed and never freed: to look at it takes no more than a load.
    private let entry: UnsafePointer<CommandSpec>
    package let place: UInt16
    /// Who carries it out.
    package let kind: CommandSpec.Kind
    /// Whether it runs a script: then what it does depends on who has said it.
    package let isScript: Bool
    /// 0 to 15.
    package var database: UInt8 = 0
    /// Whether it runs a script that is to add no data, as there is no room. Others are refused then.
    package var lacksRoom = false
    /// Whether its last argument is the name of a user who may not do everything. See ``needsCaller``.
    package var hasCaller = false

    /// Every command, in the order of ``CommandSpec/all``.
    package static let all = {
        let entries = UnsafeMutableBufferPointer<CommandSpec>.allocate(
            capacity: CommandSpec.all.count)
        _ = unsafe entries.initialize(from: CommandSpec.all)
        return CommandSpec.all.indices.map { unsafe CommandID(place: $0, in: entries) }
    }()

    private static let named = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })
    /// Most of the same, to be found without a `String`: a hash table with linear probing.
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

    /// The command of that name, in any case; nil if there is none.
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

    /// How many bits the number of a command has in the log, with the two below; the other four are its database.
    static let numberBits: UInt16 = 12
    /// Says ``lacksRoom``.
    private static let roomBit: UInt16 = 1 << 11
    /// Says ``hasCaller``.
    private static let callerBit: UInt16 = 1 << 10

    /// The command that is written so in the log.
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

    /// How it is written in the log.
    @inline(__always)
    package var logged: UInt16 {
        spec.number | UInt16(database) << Self.numberBits
            | (lacksRoom ? Self.roomBit : 0) | (hasCaller ? Self.callerBit : 0)
    }

    /// Whether it runs or loads Lua, and may take much longer than its words suggest.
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

    /// Its entry.
    package var spec: CommandSpec { unsafeAddress { unsafe entry } }

    /// Whether the command may make the data grow, and is refused when there is no memory for that.
    package var makesDataGrow: Bool { spec.flags.contains(.denyoom) }

    /// The same for a decision that all members have to make alike.
    func addsData(under semantics: Semantics) -> Bool {
        makesDataGrow || spec.flags.contains(.denyoomInRelease3) && semantics.lacks(.release4JSON)
    }

    /// Whether it may add far more than its own length: see ``DataLimits/data``.
    package var expands: Bool { spec.flags.contains(.expands) }

    /// The machine version that it asks for with so many words, its name included.
    package func version(ofWords count: Int) -> MachineVersion {
        count > abs(spec.arity) ? max(spec.version, spec.optionsVersion) : spec.version
    }

    /// The name in small letters.
    package var name: String { spec.name.description }

    /// Whether the command, with arguments of so many bytes, is one to be carried out in parts of so many steps.
    @inline(__always)
    package func isLong(_ byteCount: Int, steps: Int) -> Bool {
        // A key takes five bytes at least.
        byteCount / 5 > steps && (spec.keys.areIndependent || spec.keys.argumentsPerElement > 0)
    }

    /// The most bytes that the argument at an index, from 1 on, may have.
    func limit(ofArgument index: Int) -> Int {
        // These arguments are commands, which the size of a log entry bounds. Release 0.2.0 could commit one that is a little
        // longer than `maximumCommandBytes`.
        if kind == .transaction || spec.number == SlotEnvelope.number { return .max }
        if spec.number == TransactionStep.number { return KVStore.maximumCommandBytes }
        return spec.keys.contains(index) ? KVStore.maximumKeyBytes : KVStore.maximumValueBytes
    }
}

// SPDX-License-Identifier: Apache-2.0

package import Raft

/// What has become of a key, or of all.
package struct Change {
    package enum Kind: UInt8 {
        /// The key has a value, or another one, or another deadline.
        case set
        case deleted
        case expired
        /// The database has other keys than before.
        case replaced
        /// Slots have arrived from another group, and their keys follow as `set`. See ``Change/arrival``.
        case arrived
        /// They enclose this group's changes in a transaction across groups. See ``Change/transaction``.
        case transactionBegan, transactionEnded

        /// False if the record is about more than one key.
        package var isOfKey: Bool { self == .set || self == .deleted || self == .expired }
    }

    /// What a command with a `FIELDS` clause has done to the fields, apart from setting their values.
    package enum FieldEffect: UInt16 {
        case none, expires, persisted, deleted
    }

    /// What has changed a key.
    package struct Cause: Equatable {
        let rawValue: UInt16

        /// No command: it has expired.
        static let time = Cause(rawValue: .max)
        /// No command: fields of the hash have expired.
        package static let fieldExpiry: Cause = Cause(rawValue: 0xFFF0)
        private static let othersBit: UInt16 = 1 << 15
        /// Two bits from here on hold the ``FieldEffect``. The bits below hold the command.
        private static let effectShift: UInt16 = 12

        private init(rawValue: UInt16) { self.rawValue = rawValue }

        /// - Parameter isFirst: Whether the key is the first that the command names.
        init(_ command: CommandID, isFirst: Bool = true) {
            rawValue = command.place | (isFirst ? 0 : Self.othersBit)
        }

        init(_ command: CommandID, _ effect: FieldEffect) {
            rawValue = command.place | effect.rawValue << Self.effectShift
        }

        fileprivate init(from reader: inout ByteReader) throws(DecodingFailure) {
            rawValue = try reader.read()
        }

        /// The cause with its command's number in the log, which is the same in every release.
        var logged: UInt16 { command.map { rawValue ^ $0.place ^ $0.spec.number } ?? rawValue }

        init?(logged: UInt16) {
            let number: UInt16 = logged & (1 << Self.effectShift - 1)
            if logged >= Self.fieldExpiry.rawValue {
                rawValue = logged
            } else if let command = CommandID(logged: number) {
                rawValue = logged ^ number ^ command.place
            } else {
                return nil
            }
        }

        /// The command; nil if none has.
        package var command: CommandID? {
            guard rawValue < Self.fieldExpiry.rawValue else { return nil }
            return CommandID.all[Int(rawValue & (1 << Self.effectShift - 1))]
        }

        /// What the command has done to fields of a hash.
        package var fieldEffect: FieldEffect {
            FieldEffect(rawValue: rawValue >> Self.effectShift & 3) ?? .none
        }

        /// Whether the command has named another key before: where an element comes from, for instance.
        package var isOfLaterKey: Bool { rawValue & Self.othersBit != 0 }
    }

    package let kind: Kind
    package let cause: Cause
    package let database: UInt8
    package let key: [UInt8]
    /// Nil if there is none, or if it is longer than ``mostValueBytes``.
    package let value: [UInt8]?
    /// When the key expires, in milliseconds of cluster time.
    package let deadline: Int64?

    /// The longest value that is told; whoever wants a longer one has to ask for it.
    package static let mostValueBytes = 4096

    /// Reads one as ``News`` has written it, if the database is the right one and the key begins so.
    /// - Parameter database: Nil for any.
    /// - Returns: nil if it is about something else.
    package init?(
        from reader: inout ByteReader, in database: UInt8?, prefix: [UInt8] = []
    ) throws(DecodingFailure) {
        let offset = reader.position
        guard let kind = Kind(rawValue: try reader.read()) else {
            throw DecodingFailure("a kind of change", at: offset)
        }
        self.kind = kind
        let its: UInt8 = try reader.read()
        let (hasValue, deadline) = (try reader.read(UInt8.self) == 1, try reader.read(Int64.self))
        cause = try Cause(from: &reader)
        let (keyRange, valueRange) = (
            try reader.readCountedRange(), try reader.readCountedRange()
        )
        guard database == nil || its == database else { return nil }
        let key = unsafe reader.withBytes(in: keyRange) { unsafe Array($0) }
        guard !kind.isOfKey || key.starts(with: prefix) else { return nil }
        self.database = its
        self.key = key
        value = hasValue ? unsafe reader.withBytes(in: valueRange) { unsafe Array($0) } : nil
        self.deadline = deadline == .max ? nil : deadline
    }

    /// Calls `body` with every change of all databases.
    /// - Parameter changes: As ``News`` has written them.
    package static func visit(_ changes: [UInt8], _ body: (Change) -> Void) {
        var reader = ByteReader(changes)
        do throws(DecodingFailure) {
            while reader.remaining > 0 {
                if let change = try Change(from: &reader, in: nil) { body(change) }
            }
        } catch {
            preconditionFailure("the changes of an entry: \(error)")
        }
    }

    /// Calls `body` with every key that may have other elements now, or none any more: with all but those that have a short
    /// string. A nil stands for all keys of the database.
    /// - Parameters:
    ///   - changes: As ``News`` has written them.
    ///   - withStrings: Whether those are wanted too.
    package static func visitCollections(
        in changes: [UInt8], withStrings: Bool, _ body: (_ database: UInt8, _ key: [UInt8]?) -> Void
    ) {
        var reader = ByteReader(changes)
        do throws(DecodingFailure) {
            while reader.remaining > 0 {
                let kind: Kind? = Kind(rawValue: try reader.read())
                let isReplaced: Bool = kind == .replaced
                let database: UInt8 = try reader.read()
                let isString = try reader.read(UInt8.self) == 1
                (_, _) = (try reader.read(Int64.self), try reader.read(UInt16.self))
                let (key, _) = (try reader.readCountedRange(), try reader.readCountedRange())
                if isString, !withStrings { continue }
                guard isReplaced || kind?.isOfKey == true else { continue }
                body(
                    database,
                    isReplaced ? nil : unsafe reader.withBytes(in: key) { unsafe Array($0) })
            }
        } catch {
            preconditionFailure("the changes of an entry: \(error)")
        }
    }

    /// The group that slots have arrived from, and the entry of its log that released them.
    package var arrival: (source: GroupNumber, releasedAt: LogIndex)? {
        var reader: ByteReader = ByteReader(key)
        guard kind == .arrived, let source = try? reader.read(UInt16.self),
            let index = try? reader.read(UInt64.self)
        else { return nil }
        return (source, LogIndex(index))
    }

    /// The transaction across groups that begins or ends here.
    package var transaction: TransactionMarker? {
        kind == .transactionBegan || kind == .transactionEnded
            ? try? key.fromWire(TransactionMarker.self) : nil
    }

    /// A change that another node has reported.
    package init(_ kind: Kind, key: [UInt8], value: [UInt8]?, deadline: Int64?) {
        self.kind = kind
        cause = .time
        database = 0
        self.key = key
        self.value = value
        self.deadline = deadline
    }

    /// A key as it is.
    init(_ entry: Entry, in database: UInt8, hasValue: Bool) {
        kind = .set
        cause = .time
        self.database = database
        key = unsafe Array(entry.key.buffer)
        value =
            hasValue && entry.isString && entry.valueLength <= Self.mostValueBytes
            ? unsafe Array(entry.value.buffer) : nil
        deadline = entry.hasDeadline ? entry.deadline : nil
    }
}

// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A record of one change to a key, or to a whole database.
package struct Change {
    package enum Kind: UInt8 {
        /// The key was created, or its value or expiry time has changed.
        case set
        case deleted
        case expired
        /// All keys of the database have been replaced, for example by a flush or a swap.
        case replaced
        /// Slots have arrived from another group, and their keys follow as `set`. See ``Change/arrival``.
        case arrived
        /// Markers before and after this group's changes in a transaction across groups. See ``Change/transaction``.
        case transactionBegan, transactionEnded
        /// A command has keyspace events, but has left the key as it was. See ``News/noteUnchanged(_:in:by:)``.
        case unchanged

        /// True if the record is the change of one key.
        package var isOfKey: Bool { self == .set || self == .deleted || self == .expired }
    }

    /// The state of a key before a command wrote it.
    enum OldKey: UInt16 { case unknown, missing, sameType, otherType }

    /// The command or event that changed a key.
    ///
    /// Bits 0 to 9 hold the command, 10 and 11 the ``OldKey``, 12 to 14 the ``EventVariant``, and 15 ``isOfLaterKey``.
    package struct Cause: Equatable {
        let rawValue: UInt16

        /// The cause when no command made the change, as when the key has expired.
        static let time = Cause(rawValue: .max)
        /// The cause when fields of a hash have expired.
        package static let fieldExpiry: Cause = Cause(rawValue: 0xFFF0)
        private static let othersBit: UInt16 = 1 << 15
        private static var commandMask: UInt16 { 0x3FF }
        private static var oldKeyShift: UInt16 { 10 }
        private static var variantShift: UInt16 { 12 }

        private init(rawValue: UInt16) { self.rawValue = rawValue }

        /// - Parameter isFirst: Whether the key is the first that the command names.
        init(_ command: CommandID, isFirst: Bool = true) {
            rawValue = command.place | (isFirst ? 0 : Self.othersBit)
        }

        /// Adds details to the cause of a command.
        @inline(__always)
        func with(_ variant: EventVariant, _ oldKey: OldKey = .unknown) -> Cause {
            Cause(
                rawValue: rawValue | UInt16(variant.number) &<< Self.variantShift | oldKey.rawValue
                    &<< Self.oldKeyShift)
        }

        /// The cause without the details that a machine version does not log.
        func limited(to semantics: Semantics) -> Cause {
            guard semantics.lacks(.release4Replies), let command else { return self }
            return Cause(command, isFirst: !isOfLaterKey).with(
                command.spec.group == .hash ? variant : .standard)
        }

        fileprivate init(from reader: inout ByteReader) throws(DecodingFailure) {
            rawValue = try reader.read()
        }

        /// The cause with its command's number in the log, which is the same in every release.
        var logged: UInt16 { command.map { rawValue ^ $0.place ^ $0.spec.number } ?? rawValue }

        init?(logged: UInt16) {
            let number: UInt16 = logged & Self.commandMask
            if logged >= Self.fieldExpiry.rawValue {
                rawValue = logged
            } else if let command = CommandID(logged: number) {
                rawValue = logged ^ number ^ command.place
            } else {
                return nil
            }
        }

        /// The command that made the change; nil if no command did.
        package var command: CommandID? {
            guard rawValue < Self.fieldExpiry.rawValue else { return nil }
            return CommandID.all[Int(rawValue & Self.commandMask)]
        }

        var variant: EventVariant { EventVariant(UInt8(rawValue >> Self.variantShift & 7)) }

        var oldKey: OldKey { OldKey(rawValue: rawValue >> Self.oldKeyShift & 3) ?? .unknown }

        /// True if the key is not the first that the command names, such as the destination of `LMOVE`.
        package var isOfLaterKey: Bool { rawValue & Self.othersBit != 0 }
    }

    package let kind: Kind
    package let cause: Cause
    package let database: UInt8
    package let key: [UInt8]
    /// The key's new string; nil if the key has no string, or if the string is longer than ``mostValueBytes``.
    package let value: [UInt8]?
    /// When the key expires, in milliseconds of cluster time.
    package let deadline: Int64?

    /// The size of the longest value that a record includes. A watcher must read a longer value separately.
    package static let mostValueBytes = 4096

    /// Decodes one record that ``News`` has written, if it matches the database and the key prefix.
    /// - Parameter database: nil matches any database.
    /// - Returns: nil if the record does not match. The reader still moves past it.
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
    /// - Parameter changes: The records, as ``News`` has encoded them.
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

    /// Calls `body` with every changed key that may be or have been a collection.
    ///
    /// It skips only the keys whose record includes a string value. A nil key stands for all keys of the database.
    /// - Parameters:
    ///   - changes: The records, as ``News`` has encoded them.
    ///   - withStrings: True to visit the keys with a string value too.
    ///   - withGroups: False to skip the changes that a ``ChangedGroup`` describes.
    package static func visitCollections(
        in changes: [UInt8], withStrings: Bool, withGroups: Bool = true,
        _ body: (_ database: UInt8, _ key: [UInt8]?) -> Void
    ) {
        var reader = ByteReader(changes)
        do throws(DecodingFailure) {
            while reader.remaining > 0 {
                let kind: Kind? = Kind(rawValue: try reader.read())
                let isReplaced: Bool = kind == .replaced
                let database: UInt8 = try reader.read()
                let isString = try reader.read(UInt8.self) == 1
                _ = try reader.read(Int64.self)
                let cause: Cause = try Cause(from: &reader)
                let (key, _) = (try reader.readCountedRange(), try reader.readCountedRange())
                if isString, !withStrings { continue }
                if !withGroups, !isString, kind == .set, cause.concernsOneGroup { continue }
                guard isReplaced || kind?.isOfKey == true else { continue }
                body(
                    database,
                    isReplaced ? nil : unsafe reader.withBytes(in: key) { unsafe Array($0) })
            }
        } catch {
            preconditionFailure("the changes of an entry: \(error)")
        }
    }

    /// Removes the records of the kind ``Kind/unchanged``.
    static func removingUnchanged(from changes: [UInt8]) -> [UInt8] {
        var reader: ByteReader = ByteReader(changes)
        var kept: [UInt8] = []
        while reader.remaining > 0 {
            let start: Int = reader.position
            // No record has this database, so nothing is copied.
            do throws(DecodingFailure) { _ = try Change(from: &reader, in: .max) } catch {
                preconditionFailure("the changes of an entry: \(error)")
            }
            if changes[start] != Kind.unchanged.rawValue {
                kept += changes[start..<reader.position]
            }
        }
        return kept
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

    /// Creates a `set` record that describes the current state of a key.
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

// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A compact, conservative summary of a set of keys, which may also match other keys.
///
/// Each key has a 32-bit code: its slot, and then 16 bits of its hash. Hash bits of 0 stand for the whole slot.
package struct KeyFootprint: Sendable {
    /// Collects the keys of commands.
    package struct Builder {
        fileprivate var codes: [UInt32] = []

        package init() {}

        /// - Parameters:
        ///   - arguments: In their log format.
        ///   - slot: The slot that routes the command.
        package mutating func add(
            _ command: CommandID, _ arguments: UnsafeRawBufferPointer, slot: UInt16
        ) {
            var call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: 0)
            if command.isOfOneKey, !call.isEmpty {
                return codes.append(code(of: call.next(), in: slot))
            }
            let used: [UInt32] = KeyFootprint.codes(of: CommandKeys(of: call))
            codes += used.isEmpty ? [UInt32(slot) << 16] : used
        }
    }

    /// The codes in ascending order.
    private(set) var codes: [UInt32] = []

    /// The most codes in one slot. Beyond that, one code covers the whole slot, which bounds the work of a lookup.
    private static var keysPerSlot: Int { 64 }

    package init(_ builder: Builder) {
        let sorted: [UInt32] = builder.codes.sorted()
        codes.reserveCapacity(sorted.count)
        var start: Int = 0
        for code in sorted {
            if let last = codes.last {
                guard !Self.overlap(last, code) else { continue }
                if Self.slot(of: last) != Self.slot(of: code) { start = codes.count }
            }
            codes.append(code)
            if codes.count - start > Self.keysPerSlot { codes[start...] = [code & ~0xFFFF] }
        }
    }

    /// - Parameter keys: ``CommandKeys/usesAllKeys`` is ignored.
    package init(_ keys: CommandKeys) {
        var builder: Builder = Builder()
        builder.codes = Self.codes(of: keys)
        self = keys.footprint ?? KeyFootprint(builder)
    }

    /// The lowest slot.
    package var slot: UInt16 { codes.first.map(Self.slot) ?? 0 }

    /// The slot of each code, in ascending order and with duplicates.
    var slots: [UInt16] { codes.map(Self.slot) }

    package func overlaps(_ other: KeyFootprint) -> Bool {
        codes.count < other.codes.count
            ? codes.contains(where: other.overlaps) : other.codes.contains(where: overlaps)
    }

    func overlaps(_ key: DatabaseKey) -> Bool {
        key.isWhole && key.database == 0
            ? DatabaseSlot.database(of: slot) == 0 : overlaps(Self.code(of: key))
    }

    private func overlaps(_ code: UInt32) -> Bool {
        var (low, high): (Int, Int) = (0, codes.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if codes[middle] < code { low = middle + 1 } else { high = middle }
        }
        return low < codes.count && Self.overlap(codes[low], code)
            || low > 0 && Self.overlap(codes[low - 1], code)
    }

    @inline(__always)
    static func overlap(_ a: UInt32, _ b: UInt32) -> Bool {
        a == b || a == b & ~0xFFFF || b == a & ~0xFFFF
    }

    @inline(__always)
    static func slot(of code: UInt32) -> UInt16 { UInt16(truncatingIfNeeded: code >> 16) }

    static func codes(of keys: CommandKeys) -> [UInt32] {
        keys.names.map { keys.usesWholeSlots ? UInt32($0.slot) << 16 : code(of: $0) }
    }

    private static func code(of key: DatabaseKey) -> UInt32 {
        key.isWhole ? UInt32(key.slot) << 16 : key.name.withView { code(of: $0, in: key.slot) }
    }

    private static func code(of key: ByteView, in slot: UInt16) -> UInt32 {
        UInt32(slot) << 16 | max(1, UInt32(truncatingIfNeeded: ValueDigest(key).rawValue) & 0xFFFF)
    }
}

// The wire format is the number of codes and then the codes, each in 4 bytes.
extension KeyFootprint: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let count: Int = Int(try reader.read(UInt32.self))
        codes.reserveCapacity(min(count, reader.remaining / 4))
        for index in 0..<count {
            let code: UInt32 = try reader.read()
            guard index == 0 || codes[index - 1] < code,
                index < Self.keysPerSlot
                    || Self.slot(of: codes[index - Self.keysPerSlot]) != Self.slot(of: code)
            else { throw DecodingFailure("ascending codes of keys", at: reader.position) }
            codes.append(code)
        }
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(UInt32(codes.count))
        for code in codes { writer.write(code) }
    }
}

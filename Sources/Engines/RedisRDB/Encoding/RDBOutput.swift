// SPDX-License-Identifier: Apache-2.0

/// Collects the bytes of an RDB file or of a `DUMP` payload, and hands them out in parts with the checksum at the end.
///
/// Strings are never compressed, so the bytes depend only on the data.
package struct RDBOutput {
    /// The milliseconds to subtract from each time that is written. It is never negative.
    package var timeOffset: Int64 = 0
    /// The server whose encodings are used where Redis and Valkey differ.
    package let dialect: RDBDialect
    /// The oldest RDB version that has every encoding used so far. Version 6 is the first with `RESTORE`.
    package private(set) var version: Int = 6

    private var bytes: [UInt8] = []
    /// The number of bytes at the start of `bytes` that ``take(atMost:)`` has returned.
    private var takenCount: Int = 0
    private var checksum: CRC64 = CRC64()
    private var isEnded: Bool = false

    /// The newest version that both Redis and Valkey load.
    package static let newestSharedVersion: Int = 11

    /// A number or a length below this is written as that one byte.
    @inlinable package static var shortLimit: Int { 1 << 6 }

    package init(_ dialect: RDBDialect) {
        self.dialect = dialect
    }

    /// The number of bytes that wait to be taken, without the checksum.
    package var count: Int { bytes.count - takenCount }

    package mutating func reserveCapacity(_ byteCount: Int) { bytes.reserveCapacity(byteCount) }

    /// Removes and returns the next bytes. The checksum follows the last bytes of an ended output, in addition to `limit`.
    package mutating func take(atMost limit: Int) -> [UInt8] {
        var part: [UInt8] =
            takenCount == 0 && limit >= count ? bytes : Array(bytes[takenCount...].prefix(limit))
        checksum.update(part[...])
        takenCount += part.count
        guard count == 0 else { return part }
        (bytes, takenCount) = ([], 0)
        if isEnded, !part.isEmpty { part.append(littleEndian: checksum.value, width: 8) }
        return part
    }

    /// Drops the waiting bytes, and returns how many ``take(atMost:)`` would have returned.
    package mutating func discard() -> Int {
        defer { (bytes, takenCount) = ([], 0) }
        return isEnded && count > 0 ? count + 8 : count
    }

    // MARK: Records

    /// Writes the nine bytes that start a file.
    package mutating func beginFile(version: Int) {
        let magic: String = RDBDialect(version: version) == .valkey ? "VALKEY" : "REDIS"
        let digits: String = String(version)
        let zeros: String = String(repeating: "0", count: 9 - magic.count - digits.count)
        bytes += (magic + zeros + digits).utf8
        self.version = max(self.version, version)
    }

    package mutating func endFile() {
        write(.end)
        isEnded = true
    }

    package mutating func endPayload() {
        bytes.append(littleEndian: UInt64(version), width: 2)
        isEnded = true
    }

    package mutating func write(_ opcode: RDBOpcode) {
        bytes.append(opcode.rawValue)
    }

    package mutating func write(library code: [UInt8]) {
        version = max(version, 10)
        write(.library)
        write(string: code)
    }

    /// Writes what precedes a value.
    /// - Parameter key: nil in a payload, which has neither a key nor an expiry.
    package mutating func beginValue(_ type: RDBType, of key: RDBKey?) {
        version = max(version, type.firstVersion(in: dialect))
        if let expiry = key?.expiry {
            write(.expiryMilliseconds)
            write(time: expiry)
        }
        bytes.append(type.rawValue)
        if let key { write(string: key.name) }
    }

    /// Writes a whole value of the RedisJSON module: its ID, a tagged string, and an end marker.
    package mutating func write(document text: [UInt8], of key: RDBKey?) {
        beginValue(.module, of: key)
        write(number: RDBModuleID.json.rawValue)
        write(number: 5)
        write(string: text)
        write(number: 0)
    }

    /// Writes the start of a value of RedisBloom. Each layer follows, with all of its bits.
    package mutating func beginFilter(_ header: BloomHeader, of key: RDBKey?) {
        beginValue(.module, of: key)
        write(number: RDBModuleID.bloom.rawValue)
        write(
            tagged: header.itemCount, UInt64(header.layers.count), UInt64(header.options.rawValue),
            UInt64(header.expansion))
    }

    package mutating func beginLayer(_ layer: BloomHeader.Layer) {
        for (number, fraction) in [
            (layer.capacity, layer.errorRate), (layer.hashCount, layer.bitsPerItem),
        ] {
            write(tagged: number)
            write(number: 4)
            write(score: fraction)
        }
        write(tagged: layer.bitCount, layer.shift)
        write(number: 5)
        write(count: layer.byteCount)
    }

    package mutating func write(bits: ArraySlice<UInt8>) { bytes += bits }

    package mutating func endLayer(_ layer: BloomHeader.Layer, isLast: Bool) {
        write(tagged: layer.itemCount)
        if isLast { write(number: 0) }
    }

    private mutating func write(tagged numbers: UInt64...) {
        for number in numbers {
            write(number: 2)
            write(number: number)
        }
    }

    // MARK: Numbers and strings

    /// Writes a number in as few bytes as it needs.
    package mutating func write(number: UInt64) {
        if number < Self.shortLimit {
            bytes.append(UInt8(number))
        } else if number < 1 << 14 {
            bytes.append(bigEndian: 0x4000 | number, width: 2)
        } else {
            bytes.append(number < 1 << 32 ? 0x80 : 0x81)
            bytes.append(bigEndian: number, width: number < 1 << 32 ? 4 : 8)
        }
    }

    package mutating func write(count: Int) {
        write(number: UInt64(count))
    }

    /// Writes milliseconds since 1970 in eight bytes.
    package mutating func write(time: Int64) {
        let time: Int64 =
            time > 0 ? max(1, min(time, .max + min(0, timeOffset)) - timeOffset) : time
        bytes.append(littleEndian: UInt64(bitPattern: time), width: 8)
    }

    package mutating func write(score: Double) {
        bytes.append(littleEndian: score.bitPattern, width: 8)
    }

    package mutating func write(string: [UInt8]) {
        write(count: string.count)
        bytes += string
    }

    /// Writes a part of a string whose length has been written.
    package mutating func write(raw part: ArraySlice<UInt8>) { bytes += part }

    package mutating func write(string: UnsafeRawBufferPointer) {
        guard string.count >= Self.shortLimit else {
            return unsafe bytes.append(UInt8(string.count), followedBy: string)
        }
        write(count: string.count)
        unsafe write(raw: string)
    }

    /// Writes bytes that are encoded already.
    package mutating func write(raw part: UnsafeRawBufferPointer) {
        unsafe bytes.append(contentsOf: part)
    }

    /// Writes a stream ID as two numbers.
    package mutating func write(id: RDBStreamID) {
        write(number: id.milliseconds)
        write(number: id.sequence)
    }

    /// Writes a stream ID in sixteen bytes.
    package mutating func write(fixedID id: RDBStreamID) {
        bytes.append(bigEndian: id.milliseconds, width: 8)
        bytes.append(bigEndian: id.sequence, width: 8)
    }
}

/// The key of a value in a file.
package struct RDBKey: Sendable {
    let name: [UInt8]
    /// Milliseconds since 1970.
    let expiry: Int64?

    package init(_ name: [UInt8], expiry: Int64?) {
        self.name = name
        self.expiry = expiry
    }
}

extension RDBType {
    /// The RDB version that introduced the encoding, or 6 for older encodings.
    fileprivate func firstVersion(in dialect: RDBDialect) -> Int {
        switch self {
        case .string, .list, .set, .sortedSet, .hash, .hashZipmap, .listZiplist, .setIntset,
            .sortedSetZiplist, .hashZiplist:
            6
        case .listQuicklist: 7
        case .sortedSet2, .earlyModule, .module: 8
        case .streamListpacks: 9
        case .hashListpack, .sortedSetListpack, .listQuicklist2, .streamListpacks2: 10
        case .setListpack, .streamListpacks3: 11
        case .hashWithExpiries: dialect == .valkey ? 80 : 12
        case .hashListpackWithExpiries, .hashWithExpiries2, .hashListpackWithExpiries2: 12
        case .streamListpacks4: 13
        case .streamListpacks5, .array: 14
        }
    }
}

extension [UInt8] {
    /// Appends the lowest `width` bytes of a number.
    mutating func append(littleEndian number: UInt64, width: Int) {
        unsafe append(upTo: 8) { free in
            unsafe free.storeBytes(of: number.littleEndian, as: UInt64.self)
            return width
        }
    }

    /// Appends the lowest `width` bytes of a number.
    mutating func append(bigEndian number: UInt64, width: Int) {
        append(littleEndian: number.byteSwapped &>> (64 - 8 * width), width: width)
    }

    mutating func append(_ first: UInt8, followedBy rest: UnsafeRawBufferPointer) {
        unsafe append(upTo: 1 + rest.count) { free in
            unsafe free[0] = first
            unsafe UnsafeMutableRawBufferPointer(rebasing: free[1...]).copyMemory(from: rest)
            return 1 + rest.count
        }
    }

    /// Appends with one check of the capacity.
    /// - Parameter fill: Gets at least `count` free bytes, and returns how many it has used.
    @inline(__always)
    private mutating func append(upTo count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Int) {
        append(addingCapacity: count) { (span: inout OutputSpan<UInt8>) in
            unsafe span.withUnsafeMutableBufferPointer { free, used in
                used = unsafe fill(UnsafeMutableRawBufferPointer(free))
            }
        }
    }
}

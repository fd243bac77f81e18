// SPDX-License-Identifier: Apache-2.0

/// What one group of a sharded cluster has found, on its way to the node that merges the results.
///
/// Numbers have 8 bytes and are little-endian. Bytes follow their count. A value starts with a number for its kind.
///
/// | Part | Contents |
/// | --- | --- |
/// | Header | The digest of the definition, the total, and the count of `KNN` or -1 |
/// | Row | Its key, score, revision, distance and sort value, the number of its fields, and the name and value of each |
/// | ``GroupPart`` | Varints for its reducer plus 1, count, revision and number of values; its key after a varint; the values |
///
/// Parts of groups take the place of the rows if the ``StreamingPlan`` has a grouping, from machine version 16 on. They follow the
/// secret for their hash table. With the scorer `BM25STD.NORM`, the rows follow the highest score.
enum PartialResult {
    struct Header {
        let definition: UInt64
        let total: Int
        let nearestCount: Int?
    }

    struct Writer {
        private(set) var bytes: [UInt8] = Array(repeating: 0, count: 24)

        mutating func finish(_ header: Header) -> [UInt8] {
            var start: Writer = Writer(bytes: [])
            start.append(header.definition)
            start.append(UInt64(header.total))
            start.append(header.nearestCount.map(UInt64.init) ?? .max)
            bytes.replaceSubrange(start.bytes.indices, with: start.bytes)
            return exchange(&bytes, with: [])
        }

        mutating func append(_ row: Row) {
            append(row.hit.key)
            append(row.hit.score.bitPattern)
            append(UInt64(row.hit.revision))
            append(row.hit.distance.bitPattern)
            append(row.hit.sortValue)
            append(UInt64(row.fields.count))
            for (name, value) in row.fields {
                append(name)
                append(value)
            }
        }

        mutating func append(_ part: GroupPart) {
            bytes.append(varint: (part.reducer ?? -1) + 1)
            bytes.append(varint: part.count)
            bytes.append(varint: Int(part.rank.revision))
            bytes.append(varint: part.values.count)
            bytes.append(counted: part.rank.key)
            for value in part.values { append(value) }
        }

        mutating func append(_ word: UInt64) { bytes.append(bitsOf: word.littleEndian) }

        private mutating func append(_ text: [UInt8]) {
            append(UInt64(text.count))
            bytes += text
        }

        private mutating func append(_ value: Value) {
            switch value {
            case .null: append(0)
            case .number(let number):
                append(1)
                append(number.bitPattern)
            case .text(let text):
                append(2)
                append(text)
            case .numeral(let number, let text):
                append(3)
                append(number.bitPattern)
                append(text)
            case .list(let values):
                append(4)
                append(UInt64(values.count))
                for value in values { append(value) }
            }
        }
    }

    struct Reader {
        private(set) var bytes: ArraySlice<UInt8>

        static var malformed: SearchError { SearchError("the result of a group is malformed") }

        mutating func header() throws -> Header {
            Header(
                definition: try word(), total: Int(UInt32(truncatingIfNeeded: try word())),
                nearestCount: Int(exactly: try word()))
        }

        mutating func row() throws -> Row {
            var row: Row = Row(
                hit: Hit(
                    key: try text(), score: Double(bitPattern: try word()),
                    revision: UInt32(truncatingIfNeeded: try word()),
                    distance: Double(bitPattern: try word()), sortValue: try value()))
            for _ in 0..<(try word()) { row.fields.append((try text(), try value())) }
            return row
        }

        mutating func groupPart() throws -> GroupPart {
            let (reducer, count): (Int, Int) = (try varint() - 1, try varint())
            let (revision, valueCount): (Int, Int) = (try varint(), try varint())
            let key: [UInt8] = Array(try take(UInt64(try varint())))
            var part: GroupPart = GroupPart(
                reducer: reducer < 0 ? nil : reducer, count: count,
                rank: RowRank(revision: UInt32(truncatingIfNeeded: revision), key: key))
            for _ in 0..<valueCount { part.values.append(try value()) }
            return part
        }

        private mutating func take(_ count: UInt64) throws -> ArraySlice<UInt8> {
            guard count <= bytes.count else { throw Self.malformed }
            defer { bytes = bytes.dropFirst(Int(count)) }
            return bytes.prefix(Int(count))
        }

        mutating func word() throws -> UInt64 {
            try take(8).reversed().reduce(0) { $0 << 8 | UInt64($1) }
        }

        private mutating func varint() throws -> Int {
            var (number, shift): (Int, Int) = (0, 0)
            while shift < 35, let byte = bytes.popFirst() {
                (number, shift) = (number | Int(byte & 0x7F) << shift, shift + 7)
                if byte < 0x80 { return number }
            }
            throw Self.malformed
        }

        private mutating func text() throws -> [UInt8] { Array(try take(try word())) }

        private mutating func value(depth: Int = 0) throws -> Value {
            switch try word() {
            case 0: return .null
            case 1: return Value(Double(bitPattern: try word()))
            case 2: return .text(try text())
            case 3: return .numeral(Double(bitPattern: try word()), try text())
            case 4 where depth < SearchLimits.depth:
                var values: [Value] = []
                for _ in 0..<(try word()) { values.append(try value(depth: depth + 1)) }
                return .list(values)
            default: throw Self.malformed
            }
        }
    }
}

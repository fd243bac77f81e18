// SPDX-License-Identifier: Apache-2.0

/// The rows that one group of a sharded cluster has found, on their way to the node that merges them.
///
/// Numbers have 8 bytes and are little-endian. The header has the digest of the definition, the total, and the count of `KNN` or -1.
/// Each row has its key, score, revision, distance and sort value, the number of its fields, and the name and value of each.
/// Bytes follow their count. A value starts with a number for its kind.
package struct PartialResult {
    private let bytes: ArraySlice<UInt8>
    private var offset: Int

    static func header(definition digest: UInt64, total: Int, nearestCount: Int?) -> [UInt8] {
        var bytes: [UInt8] = []
        for word in [digest, UInt64(total), nearestCount.map(UInt64.init) ?? .max] {
            append(word, to: &bytes)
        }
        return bytes
    }

    package static func append(_ row: Row, to bytes: inout [UInt8]) {
        append(row.hit.key, to: &bytes)
        for word in [
            row.hit.score.bitPattern, UInt64(row.hit.revision), row.hit.distance.bitPattern,
        ] {
            append(word, to: &bytes)
        }
        append(row.hit.sortValue, to: &bytes)
        append(UInt64(row.fields.count), to: &bytes)
        for (name, value) in row.fields {
            append(name, to: &bytes)
            append(value, to: &bytes)
        }
    }

    /// Combines the results of all groups, without a pause.
    package static func merge(_ parts: [ArraySlice<UInt8>], for request: SearchRequest) throws -> (
        total: Int, rows: [Row]
    ) {
        var (total, rows): (Int, [Row]) = (0, [])
        var (definition, nearestCount): (UInt64?, Int?) = (nil, nil)
        guard parts.reduce(0, { $0 + $1.count }) <= SearchLimits.heldBytes / 4 else {
            throw SearchError.tooMuchData
        }
        for part in parts {
            var reader: PartialResult = PartialResult(bytes: part, offset: part.startIndex)
            let digest: UInt64 = try reader.word()
            guard digest == definition ?? digest else { throw DefinitionsDiffer() }
            total &+= Int(truncatingIfNeeded: try reader.word())
            (definition, nearestCount) = (digest, Int(exactly: try reader.word()))
            while reader.offset < part.endIndex {
                rows.append(try reader.row())
                guard rows.count <= SearchLimits.mergedResults else {
                    throw SearchError.tooMuchWork
                }
            }
        }
        if let nearestCount {
            rows = Array(
                rows.sorted { HitOrder.distance.precedes($0.hit, $1.hit) }.prefix(nearestCount))
            total = rows.count
        }
        let order: HitOrder = HitOrder(request, hasNearest: nearestCount != nil)
        rows.sort { order.precedes($0.hit, $1.hit) }
        guard let plan = request.plan else {
            return (total, Array(rows[request.page.clamped(to: rows.indices)]))
        }
        let meter: SearchMeter = SearchMeter(
            limit: min(request.stepLimit, 2 * SearchLimits.unslicedSteps))
        let pipeline: Pipeline = Pipeline(plan, meter)
        var output: [Row] = []
        for row in rows where try meter.beginStep() { try pipeline.accept(row, output: &output) }
        _ = try pipeline.finish(output: &output)
        try meter.check()
        return (total, output)
    }

    /// The groups have searched different versions of an index.
    package struct DefinitionsDiffer: Error {}

    private static func append(_ word: UInt64, to bytes: inout [UInt8]) {
        for index in 0..<8 { bytes.append(UInt8(truncatingIfNeeded: word &>> (8 * UInt64(index)))) }
    }

    private static func append(_ text: [UInt8], to bytes: inout [UInt8]) {
        append(UInt64(text.count), to: &bytes)
        bytes += text
    }

    private static func append(_ value: Value, to bytes: inout [UInt8]) {
        let (number, text): (Double?, [UInt8]?) =
            switch value {
            // Only an aggregation makes lists, and that follows the merge.
            case .null, .list: (nil, nil)
            case .number(let number): (number, nil)
            case .numeral(let number, let text): (number, text)
            case .text(let text): (nil, text)
            }
        append(UInt64((number == nil ? 0 : 1) + (text == nil ? 0 : 2)), to: &bytes)
        if let number { append(number.bitPattern, to: &bytes) }
        if let text { append(text, to: &bytes) }
    }

    private mutating func take(_ count: UInt64) throws -> ArraySlice<UInt8> {
        guard count <= bytes.endIndex - offset else {
            throw SearchError("the result of a group is incomplete")
        }
        defer { offset += Int(count) }
        return bytes[offset..<offset + Int(count)]
    }

    private mutating func word() throws -> UInt64 {
        try take(8).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    private mutating func text() throws -> [UInt8] { Array(try take(try word())) }

    private mutating func value() throws -> Value {
        switch try word() {
        case 1: Value(Double(bitPattern: try word()))
        case 2: .text(try text())
        case 3: .numeral(Double(bitPattern: try word()), try text())
        default: .null
        }
    }

    private mutating func row() throws -> Row {
        var row: Row = Row(
            hit: Hit(
                key: try text(), score: Double(bitPattern: try word()),
                revision: UInt32(truncatingIfNeeded: try word()),
                distance: Double(bitPattern: try word()), sortValue: try value()))
        for _ in 0..<(try word()) { row.fields.append((try text(), try value())) }
        return row
    }
}

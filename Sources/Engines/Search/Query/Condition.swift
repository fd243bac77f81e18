// SPDX-License-Identifier: Apache-2.0

/// A node of a parsed query.
final class Condition {
    enum Kind {
        case everything, nothing
        case all([Condition])
        case any([Condition])
        case not(Condition)
        /// It holds for every document, and only adds to the score.
        case optional(Condition)
        case terms(TermSet)
        /// Each set has at most one term, and all have the same field.
        case phrase([TermSet])
        case range(field: Int, ClosedRange<Double>)
        case circle(field: Int, GeoCircle)
        case near(VectorQuery, radius: Double)
        case missing(field: Int)
        /// The document ids in ascending order.
        case among([UInt32])
    }

    let kind: Kind
    var weight: Double = 1
    /// For ``Kind/all(_:)``: the most other words between its words, and whether these must keep their order.
    var slop: Int?
    var isOrdered: Bool = false

    init(_ kind: Kind) { self.kind = kind }

    /// - Returns: nil if there are no conditions, which is what remains of stop words.
    static func all(of conditions: [Condition]) -> Condition? {
        guard conditions.count > 1 else { return conditions.first }
        // Distances cost most, so they come last.
        return Condition(.all(conditions.filter { !$0.isNear } + conditions.filter(\.isNear)))
    }

    static func any(of conditions: [Condition]) -> Condition? {
        conditions.count > 1 ? Condition(.any(conditions)) : conditions.first
    }

    private var isNear: Bool { if case .near = kind { true } else { false } }
}

/// A vector of a query, and the field that it is compared with.
final class VectorQuery {
    let field: Int
    /// The name under which results show their distance; nil if they do not.
    var alias: [UInt8]?
    /// A document that is farther away has no distance.
    var radius: Double = .infinity
    private let format: VectorFormat
    let vector: [UInt8]

    init(_ blob: [UInt8], field: Int, _ format: VectorFormat) throws {
        (self.field, self.format, vector) = (field, format, try format.vector(fromBlob: blob))
    }

    /// The distance to the nearest of a document's vectors; nil if it has none.
    func distance(to record: Record, _ meter: SearchMeter) -> Double? {
        let all: RawBytes = record[field].vectors
        guard !all.isEmpty, meter.affords(2 + all.count / 256) else { return nil }
        var nearest: Double = .infinity
        for start in stride(from: 0, to: all.count, by: vector.count) {
            nearest = min(
                nearest,
                vector.withRaw { format.distance(from: $0, to: all[start..<start + $0.count]) })
        }
        return nearest <= radius ? nearest : nil
    }
}

/// A parsed query.
struct Query {
    var condition: Condition = Condition(.nothing)
    /// The `KNN` clause.
    var nearest: (count: Int, to: VectorQuery)?
    /// All vectors, including that of `KNN`.
    var vectors: [VectorQuery] = []
    /// All sets, which have to be expanded before the condition is checked.
    var termSets: [TermSet] = []

    func vector(named alias: [UInt8]) -> VectorQuery? { vectors.first { $0.alias == alias } }
}

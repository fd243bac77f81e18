// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// A member of a sorted set, with its score.
    public struct Scored<Member: Sendable>: Sendable {
        /// The member.
        public var member: Member
        /// The member's score.
        public var score: Double

        /// Creates a pair of a member and its score.
        public init(_ member: Member, score: Double) {
            self.member = member
            self.score = score
        }
    }

    /// One end of a range.
    public enum Bound<Limit: Sendable>: Sendable {
        /// The range includes this value.
        case inclusive(Limit)
        /// The range stops just short of this value.
        case exclusive(Limit)
        /// The range has no limit at this end.
        case unbounded

        /// The bound as Redis writes it.
        func text(inclusivePrefix: String = "", unbounded: String) -> String {
            switch self {
            case .inclusive(let limit): "\(inclusivePrefix)\(limit)"
            case .exclusive(let limit): "(\(limit)"
            case .unbounded: unbounded
            }
        }
    }

    /// A range of the members of a sorted set.
    public struct SortedRange: Sendable {
        enum Order: String {
            case rank = "BYRANK"
            case score = "BYSCORE"
            case name = "BYLEX"
        }

        let order: Order
        /// The lower and the upper bound.
        let bounds: [String]

        /// All members.
        public static var all: Self { scores() }

        /// The members from rank `start` through `stop`. Negative ranks count from the end.
        public static func ranks(start: Int, stop: Int) -> Self {
            Self(order: .rank, bounds: ["\(start)", "\(stop)"])
        }

        /// The members whose scores are between `min` and `max`.
        public static func scores(min: Bound<Double> = .unbounded, max: Bound<Double> = .unbounded)
            -> Self
        {
            Self(order: .score, bounds: [min.text(unbounded: "-inf"), max.text(unbounded: "+inf")])
        }

        /// The members whose bytes sort between `min` and `max`. All must have the same score.
        public static func names(min: Bound<String> = .unbounded, max: Bound<String> = .unbounded)
            -> Self
        {
            let lower = min.text(inclusivePrefix: "[", unbounded: "-")
            return Self(
                order: .name, bounds: [lower, max.text(inclusivePrefix: "[", unbounded: "+")])
        }
    }

    /// The direction in which `zadd` may change an existing score.
    public enum ScoreChange: String, Sendable {
        /// Only to a greater score.
        case greater = "GT"
        /// Only to a lower score.
        case less = "LT"
    }

    /// How the scores that a member has in several sorted sets are combined.
    public enum Aggregate: String, Sendable {
        /// Their sum.
        case sum = "SUM"
        /// The lowest score.
        case min = "MIN"
        /// The highest score.
        case max = "MAX"
    }
}

extension KV.Scored: Equatable where Member: Equatable {}

extension Value {
    func asScored<T: Decodable & Sendable>(_ type: T.Type) throws -> [KV.Scored<T>] {
        try asPairs().map { KV.Scored(try $0.asValue(type), score: try $1.asDouble()) }
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// Compares and formats the distances from one point, with the same results as the exact formulas of ``GeoPoint``.
///
/// Those round every sine correctly, which is slow. So the ruler uses an estimate, unless the estimate's error could change a result.
struct GeoRuler {
    /// A distance in metres whose relative error is far below ``tolerance``.
    struct Estimate {
        let value: Double

        static var tolerance: Double { 0x1p-43 }

        var least: Double { value * (1 - Self.tolerance) }
        var most: Double { value * (1 + Self.tolerance) }

        /// Whether the exact distance is within a limit.
        @inline(__always)
        func isAtMost(_ limit: Double, exact: () -> Double) -> Bool {
            most <= limit || least <= limit && exact() <= limit
        }
    }

    let origin: GeoPoint
    /// Whether the exact formula is ``GeoPoint/redisDistance(to:)``.
    private let roundsAsRedis: Bool
    private let originCosine: Double

    init(from origin: GeoPoint, roundsAsRedis: Bool) {
        (self.origin, self.roundsAsRedis) = (origin, roundsAsRedis)
        originCosine = Self.cosine(ofLatitude: origin.latitude)
    }

    func distance(to point: GeoPoint) -> Double {
        roundsAsRedis ? origin.redisDistance(to: point) : origin.distance(to: point)
    }

    func estimate(to point: GeoPoint) -> Estimate {
        // The differences lose many digits, so they are rounded as in the exact formula.
        func halfAngle(from start: Double, to end: Double) -> Double {
            roundsAsRedis
                ? (GeoPoint.radians(end) - GeoPoint.radians(start)) / 2
                : GeoPoint.radians(end - start) / 2
        }
        let across: Double = Self.sine(halfAngle(from: origin.longitude, to: point.longitude))
        let up: Double = Self.sine(halfAngle(from: origin.latitude, to: point.latitude))
        let cosines: Double = originCosine * Self.cosine(ofLatitude: point.latitude)
        return Self.arc((up * up + cosines * across * across).squareRoot())
            ?? Estimate(value: distance(to: point))
    }

    /// Whether ``GeoPoint/distance(along:)`` from a point to the origin's longitude is within a limit.
    func isAcross(_ point: GeoPoint, atMost limit: Double) -> Bool {
        func exact() -> Double { point.distance(along: origin.longitude) }
        let across: Double = Self.sine(GeoPoint.radians(origin.longitude - point.longitude) / 2)
        return Self.arc(abs(Self.cosine(ofLatitude: point.latitude) * across))?
            .isAtMost(limit, exact: exact) ?? (exact() <= limit)
    }

    /// The distance to a point with four fractional digits.
    /// - Parameter unit: In metres.
    func reply(for point: GeoPoint, _ estimate: Estimate, in unit: Double) -> KVReply {
        func rounded(_ distance: Double) -> Double {
            (distance / unit * 10_000).rounded(.toNearestOrEven)
        }
        let isCertain: Bool = rounded(estimate.least) == rounded(estimate.most)
        return .bytes(
            GeoPoint.text((isCertain ? estimate.value : distance(to: point)) / unit, places: 4))
    }

    /// The length of an arc, from the sine of half its angle; nil if it would magnify the sine's error.
    @inline(__always)
    private static func arc(_ sine: Double) -> Estimate? {
        guard sine <= 0.1 else {
            return sine <= 0.9 ? Estimate(value: 2 * GeoPoint.earthRadius * Maths.asin(sine)) : nil
        }
        let square: Double = sine * sine
        var sum: Double = 231.0 / 13312
        sum = sum * square + 63.0 / 2816
        sum = sum * square + 35.0 / 1152
        sum = sum * square + 5.0 / 112
        sum = sum * square + 3.0 / 40
        sum = sum * square + 1.0 / 6
        return Estimate(value: 2 * GeoPoint.earthRadius * sine * (1 + sum * square))
    }

    /// What `Double.pi` lacks of π.
    private static var restOfPi: Double { 1.2246467991473532e-16 }

    @inline(__always)
    private static func cosine(ofLatitude degrees: Double) -> Double {
        sine(.pi / 2 - abs(GeoPoint.radians(degrees)) + restOfPi / 2)
    }

    /// The sine of the magnitude of an angle from −π to π, by its Taylor series.
    @inline(__always)
    private static func sine(_ angle: Double) -> Double {
        let reflected: Double = .pi - abs(angle) + restOfPi
        let x: Double = min(abs(angle), reflected)
        let square: Double = x * x
        var sum: Double = -1.0 / 121_645_100_408_832_000
        sum = sum * square + 1.0 / 355_687_428_096_000
        sum = sum * square - 1.0 / 1_307_674_368_000
        sum = sum * square + 1.0 / 6_227_020_800
        sum = sum * square - 1.0 / 39_916_800
        sum = sum * square + 1.0 / 362_880
        sum = sum * square - 1.0 / 5040
        sum = sum * square + 1.0 / 120
        sum = sum * square - 1.0 / 6
        return x + x * square * sum
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// A place on earth, in degrees.
struct GeoPoint {
    let longitude: Double
    let latitude: Double

    /// In meters, as in Redis.
    static var earthRadius: Double { 6372797.560856 }

    init(longitude: Double, latitude: Double) {
        (self.longitude, self.latitude) = (longitude, latitude)
    }

    /// Reads "longitude,latitude". A space may take the place of the comma.
    init(_ text: [UInt8]) throws {
        let parts: [ArraySlice<UInt8>] = text.split(maxSplits: 2) { $0 == 0x2C || $0 == 0x20 }
        guard parts.count == 2, let longitude = Array(parts[0]).number,
            let latitude = Array(parts[1]).number, abs(longitude) <= 180, abs(latitude) <= 90
        else { throw SearchError("\(text.quoted) is not a longitude and a latitude") }
        self.init(longitude: longitude, latitude: latitude)
    }

    /// The great-circle distance in meters.
    func distance(to other: GeoPoint) -> Double {
        let radian: Double = .pi / 180
        let across: Double = Maths.sin((other.longitude - longitude) * radian / 2)
        let up: Double = Maths.sin((other.latitude - latitude) * radian / 2)
        let narrowing: Double = Maths.cos(latitude * radian) * Maths.cos(other.latitude * radian)
        let square: Double = max(0, up * up + narrowing * across * across)
        return 2 * Self.earthRadius * Maths.asin(min(1, square.squareRoot()))
    }
}

/// The places within a distance of a point.
struct GeoCircle {
    let center: GeoPoint
    let meters: Double
    /// The latitudes that the circle touches.
    let latitudes: ClosedRange<Double>
    /// How far from the center's longitude it reaches at most.
    private let longitudeReach: Double

    /// - Parameter words: The longitude, the latitude, the radius and its unit.
    init(_ words: [[UInt8]]) throws {
        var arguments: Arguments = Arguments(words)
        center = GeoPoint(
            longitude: try arguments.number(for: "a longitude", in: -180...180),
            latitude: try arguments.number(for: "a latitude", in: -90...90))
        let radius: Double = try arguments.number(for: "a radius", in: 0...1e12)
        let unit: [UInt8] = try arguments.next(for: "a radius")
        guard let factor = ["M": 1, "KM": 1000, "MI": 1609.34, "FT": 0.3048][unit.keyword] else {
            throw SearchError("a radius needs the unit m, km, mi or ft, not \(unit.quoted)")
        }
        meters = radius * factor
        let degrees: Double = meters / GeoPoint.earthRadius * 180 / .pi + 1e-9
        latitudes = center.latitude - degrees...center.latitude + degrees
        let farthest: Double = abs(center.latitude) + degrees
        longitudeReach = farthest < 89 ? degrees / Maths.cos(farthest * .pi / 180) : 180
    }

    func contains(_ point: GeoPoint, _ meter: SearchMeter) -> Bool {
        let apart: Double = abs(point.longitude - center.longitude)
        guard latitudes.contains(point.latitude), min(apart, 360 - apart) <= longitudeReach,
            meter.affords(256)
        else { return false }
        return center.distance(to: point) <= meters
    }
}

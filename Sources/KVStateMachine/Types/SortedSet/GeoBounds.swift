// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// A bounding box in degrees, which contains all points of a ``GeoSearch``.
struct GeoBounds {
    private let latitudes: ClosedRange<Double>
    // These go beyond ±180° if the box wraps around.
    private let west: Double
    private let east: Double

    /// The box of the points whose distances from a centre are within the given metres.
    init(around centre: GeoPoint, across: Double, up: Double) {
        // Add a small margin for rounding errors.
        let height: Double = up / GeoPoint.earthRadius * 180 / .pi * 1.000_001 + 1e-9
        let lowest: Double = max(GeoPoint.latitudes.lowerBound, centre.latitude - height)
        let highest: Double = min(GeoPoint.latitudes.upperBound, centre.latitude + height)
        // A distance spans the most degrees of longitude at the latitude that is closest to a pole.
        let nearest: Double = Maths.cos(GeoPoint.radians(min(90, abs(centre.latitude) + height)))
        let sine: Double = Maths.sin(min(.pi, across / GeoPoint.earthRadius) / 2)
        let isAround: Bool = sine >= nearest || across >= GeoPoint.earthRadius
        let width: Double =
            isAround ? 180 : 2 * Maths.asin(sine / nearest) * 180 / .pi * 1.000_001 + 1e-9
        latitudes = lowest...highest
        (west, east) = (centre.longitude - width, centre.longitude + width)
    }

    init(_ polygon: GeoPolygon) {
        let longitudes: ClosedRange<Double> = polygon.longitudes
        (latitudes, west, east) = (polygon.latitudes, longitudes.lowerBound, longitudes.upperBound)
    }

    /// False only if the point is outside by more than any rounding error.
    func mayContain(_ point: GeoPoint) -> Bool {
        let apart: Double = abs(point.longitude - (west + east) / 2)
        return latitudes.contains(point.latitude)
            && min(apart, 360 - apart) <= (east - west) / 2 + 1e-9
    }

    /// The ascending score ranges of a few geohash cells that cover the box. A larger box gets larger cells.
    var scores: [Range<UInt64>] {
        let height = GeoPoint.latitudes.upperBound - GeoPoint.latitudes.lowerBound
        var bits = GeoPoint.bits
        while bits > 0,
            max((latitudes.upperBound - latitudes.lowerBound) / height, (east - west) / 360)
                * Double(1 << bits) > 3
        { bits -= 1 }
        let count = 1 << bits
        func row(_ latitude: Double) -> Int {
            min(count - 1, Int(GeoPoint.part(latitude, of: GeoPoint.latitudes, bits: bits)))
        }
        func column(_ longitude: Double) -> Int {
            Int(((longitude + 180) / 360 * Double(count)).rounded(.down))
        }
        let (first, last) = (column(west), column(east))
        let shift = UInt64(2 * (GeoPoint.bits - bits))
        var ranges: [Range<UInt64>] = []
        ranges.reserveCapacity(17)
        for row in row(latitudes.lowerBound)...row(latitudes.upperBound) {
            // Longitudes wrap around at ±180°, but each column is added only once.
            for column in first...min(last, first + count - 1) {
                let around = (column % count + count) % count
                let cell = GeoPoint.cell(UInt64(row), UInt64(around))
                ranges.append(cell << shift..<(cell + 1) << shift)
            }
        }
        ranges.sort { $0.lowerBound < $1.lowerBound }
        // Points exactly on the maximum longitude or latitude have scores above those of all cells.
        ranges.append(1 << 52..<1 << 54)
        return ranges
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// The area of Valkey's `BYPOLYGON`. Its edges are straight lines in longitude and latitude.
struct GeoPolygon {
    /// At least three.
    let vertices: [GeoPoint]

    /// The limit exists because a member is tested against all edges without a pause.
    private static let mostVertices: Int = 4096

    /// Takes `vertex-count longitude latitude …`.
    init(_ call: inout CommandCall) throws(KVError) {
        guard let count = IntegerText.parse(call.next()) else {
            throw KVError("ERR invalid number of vertices")
        }
        guard count >= 3, count <= call.count / 2 else {
            throw KVError("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices")
        }
        guard count <= Self.mostVertices else {
            throw KVError(
                "TOOLARGE BYPOLYGON accepts at most \(Self.mostVertices) vertices, not \(count); simplify the polygon"
            )
        }
        var vertices: [GeoPoint] = []
        for _ in 0..<count { vertices.append(try call.geoPoint()) }
        self.vertices = vertices
    }

    var longitudes: ClosedRange<Double> { extent(of: vertices.map(\.longitude)) }
    var latitudes: ClosedRange<Double> { extent(of: vertices.map(\.latitude)) }

    private func extent(of values: [Double]) -> ClosedRange<Double> {
        (values.min() ?? 0)...(values.max() ?? 0)
    }

    /// The point from which distances are measured: the direction of the mean of the vertices, seen from the earth's centre.
    func centre() throws(KVError) -> GeoPoint {
        var (x, y, z): (Double, Double, Double) = (0, 0, 0)
        for vertex in vertices {
            let (longitude, latitude) = (
                GeoPoint.radians(vertex.longitude), GeoPoint.radians(vertex.latitude)
            )
            x += Maths.cos(latitude) * Maths.cos(longitude)
            y += Maths.cos(latitude) * Maths.sin(longitude)
            z += Maths.sin(latitude)
        }
        func degrees(_ radians: Double, in range: ClosedRange<Double>) -> Double {
            min(max(radians * 180 / .pi, range.lowerBound), range.upperBound)
        }
        return try GeoPoint(
            longitude: degrees(Maths.atan2(y, x), in: GeoPoint.longitudes),
            latitude: degrees(Maths.atan2(z, (x * x + y * y).squareRoot()), in: GeoPoint.latitudes))
    }

    /// True if a ray from the point to the east crosses an odd number of edges.
    func contains(_ point: GeoPoint) -> Bool {
        var isInside: Bool = false
        var previous: GeoPoint = vertices[vertices.count - 1]
        for vertex in vertices {
            defer { previous = vertex }
            guard (vertex.latitude > point.latitude) != (previous.latitude > point.latitude) else {
                continue
            }
            let share: Double =
                (point.latitude - vertex.latitude) / (previous.latitude - vertex.latitude)
            let crossing: Double =
                vertex.longitude + share * (previous.longitude - vertex.longitude)
            if point.longitude < crossing { isInside.toggle() }
        }
        return isInside
    }
}

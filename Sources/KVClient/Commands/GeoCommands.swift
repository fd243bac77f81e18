// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// A position on Earth.
    public struct Coordinate: Sendable, Equatable {
        /// Degrees east, from -180 to 180.
        public var longitude: Double
        /// Degrees north, from -85.05112878 to 85.05112878.
        public var latitude: Double

        /// Creates a position from degrees.
        public init(longitude: Double, latitude: Double) {
            self.longitude = longitude
            self.latitude = latitude
        }

        fileprivate init(_ reply: Value) throws {
            let parts = try reply.asArray(minimumCount: 2)
            self.init(longitude: try parts[0].asDouble(), latitude: try parts[1].asDouble())
        }
    }

    /// The center of a geospatial search.
    public enum GeoCenter: Sendable {
        /// The position of a member of the index.
        case member(any Encodable & Sendable)
        /// A given position.
        case coordinate(Coordinate)
    }

    /// The shape of a geospatial search.
    public enum GeoArea: Sendable, Equatable {
        /// A circle.
        case radius(meters: Double)
        /// A rectangle whose width runs from west to east.
        case box(widthMeters: Double, heightMeters: Double)
    }

    /// A member that a geospatial search has found.
    public struct GeoMatch<Member: Sendable>: Sendable {
        /// The member.
        public let member: Member
        /// Its distance from the center of the search.
        public let meters: Double
        /// Its position.
        public let coordinate: Coordinate
    }
}

extension KV {
    /// Adds members to a geospatial index or moves them, and returns how many are new.
    public static func geoadd(
        _ key: some StoredBytes, members: [(member: some Encodable, at: Coordinate)],
        _ condition: SetCondition = .always
    ) -> Command<Int> {
        let values = members.flatMap { entry -> [any Encodable] in
            [entry.at.longitude, entry.at.latitude, entry.member]
        }
        return CommandBuilder("GEOADD", key).condition(condition).values(values).returningInt
    }

    /// Returns the positions of members. A missing member gives nil.
    public static func geopos(_ key: some StoredBytes, members: [any Encodable]) -> Command<
        [Coordinate?]
    > {
        CommandBuilder("GEOPOS", key).values(members).returningEach {
            try $0.nonNull.map(Coordinate.init)
        }
    }

    /// Returns the distance between two members in meters, or nil if one is missing.
    public static func geodist(
        _ key: some StoredBytes, from first: some Encodable, to second: some Encodable
    ) -> Command<Double?> {
        CommandBuilder("GEODIST", key).value(first).value(second).returning {
            try $0.nonNull?.asDouble()
        }
    }

    /// Returns the geohashes of members. A missing member gives nil.
    public static func geohash(_ key: some StoredBytes, members: [any Encodable]) -> Command<
        [String?]
    > {
        CommandBuilder("GEOHASH", key).values(members).returningEach { try $0.nonNull?.asText() }
    }

    /// Returns up to `count` members in an area, nearest to its center first.
    public static func geosearch<T: Decodable & Sendable>(
        _ key: some StoredBytes, around center: GeoCenter, within area: GeoArea, count: Int? = nil,
        as type: T.Type = String.self
    ) -> Command<[GeoMatch<T>]> {
        CommandBuilder("GEOSEARCH", key).search(center, area, count).add("WITHDIST", "WITHCOORD")
            .returningEach { match in
                let parts = try match.asArray(minimumCount: 3)
                return GeoMatch(
                    member: try parts[0].asValue(type), meters: try parts[1].asDouble(),
                    coordinate: try Coordinate(parts[2]))
            }
    }

    /// Stores the `count` nearest members in an area as a geospatial index, and returns its size.
    public static func geosearchstore(
        _ key: some StoredBytes, into destination: some StoredBytes, around center: GeoCenter,
        within area: GeoArea, count: Int? = nil
    ) -> Command<Int> {
        CommandBuilder("GEOSEARCHSTORE", destination).add(key).search(center, area, count)
            .returningInt
    }
}

extension CommandBuilder {
    fileprivate func search(_ center: KV.GeoCenter, _ area: KV.GeoArea, _ count: Int?) -> Self {
        let centered =
            switch center {
            case .member(let member): add("FROMMEMBER").value(member)
            case .coordinate(let point): add("FROMLONLAT").doubles(point.longitude, point.latitude)
            }
        let shaped =
            switch area {
            case .radius(let meters): centered.add("BYRADIUS").doubles(meters)
            case .box(let width, let height): centered.add("BYBOX").doubles(width, height)
            }
        return shaped.add("M", "ASC").option("COUNT", count)
    }
}

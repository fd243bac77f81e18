// SPDX-License-Identifier: Apache-2.0

/// The area and the reply options of `GEOSEARCH`, `GEOSEARCHSTORE` and the `GEORADIUS` commands.
struct GeoSearch {
    enum Centre {
        case member([UInt8])
        case place(GeoPoint)
        case middle(of: GeoPolygon)
    }

    /// The shape of the area. Lengths are in metres.
    enum Area {
        case circle(radius: Double)
        case box(width: Double, height: Double)
        case polygon(GeoPolygon)
    }

    /// The command's syntax, which decides the positional arguments and the allowed options.
    enum Form { case search, store, radius, radiusByMember }

    let centre: Centre
    private let area: Area
    let roundsAsRedis: Bool
    /// The length of the client's unit in metres.
    let unit: Double
    private(set) var isDescending: Bool?
    private(set) var limit: Int?
    /// True for `ANY`: the search stops at the first `limit` matches, which need not be the nearest.
    private(set) var takesAny = false
    private(set) var hasDistances = false
    private(set) var hasScores = false
    private(set) var hasPlaces = false
    /// True for `STOREDIST`: the stored scores are the distances.
    private(set) var storesDistances = false

    /// Parses the arguments after the keys.
    init(_ call: inout CommandCall, _ form: Form) throws(KVError) {
        var centre: Centre?
        var area: (area: Area, unit: Double)?
        if form == .radius { centre = .place(try call.geoPoint()) }
        if form == .radiusByMember { centre = .member(call.next().bytes) }
        if form == .radius || form == .radiusByMember { area = try call.geoCircle() }
        // An option may be repeated, and its last value counts. Its alternative may not follow it.
        let mayRepeat: Bool = call.semantics.has(.release4Replies) && centre == nil
        while !call.isEmpty {
            var (hasMember, hasPlace, hasCircle, hasBox): (Bool, Bool, Bool, Bool) = (
                false, false, false, false
            )
            if case .member = centre { hasMember = mayRepeat }
            if case .place = centre { hasPlace = mayRepeat }
            if case .circle = area?.area { hasCircle = mayRepeat }
            if case .box = area?.area { hasBox = mayRepeat }
            if call.take("WITHDIST") {
                hasDistances = true
            } else if call.take("WITHHASH") {
                hasScores = true
            } else if call.take("WITHCOORD") {
                hasPlaces = true
            } else if call.take("ANY") {
                takesAny = true
            } else if call.take("ASC") {
                isDescending = false
            } else if call.take("DESC") {
                isDescending = true
            } else if form == .store, call.take("STOREDIST") {
                storesDistances = true
            } else if call.take("COUNT"), !call.isEmpty {
                let count = try call.integer()
                guard count > 0 else { throw KVError("ERR COUNT must be > 0") }
                limit = Int(count)
            } else if centre == nil || hasMember, call.take("FROMMEMBER"), !call.isEmpty {
                centre = .member(call.next().bytes)
            } else if centre == nil || hasPlace, call.take("FROMLONLAT"), call.has(2) {
                centre = .place(try call.geoPoint())
            } else if area == nil || hasCircle, call.take("BYRADIUS"), call.has(2) {
                area = try call.geoCircle()
            } else if area == nil || hasBox, call.take("BYBOX"), call.has(3) {
                area = try call.geoBox()
            } else if call.semantics.has(.redis8Replies), centre == nil, area == nil, call.has(2),
                call.take("BYPOLYGON")
            {
                let polygon = try GeoPolygon(&call)
                (centre, area) = (.middle(of: polygon), (.polygon(polygon), 1))
            } else {
                throw .syntax
            }
        }
        var name: String { call.command.name.uppercased() }
        if form == .store, hasDistances || hasScores || hasPlaces {
            throw KVError(
                "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            )
        }
        guard let centre else {
            throw KVError(
                "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for \(name)")
        }
        guard let area else {
            throw KVError("ERR exactly one of BYRADIUS and BYBOX can be specified for \(name)")
        }
        if takesAny, limit == nil {
            throw KVError("ERR the ANY argument requires COUNT argument")
        }
        self.centre = centre
        roundsAsRedis = call.semantics.has(.redis8Replies)
        (self.area, unit) = area
    }

    /// The number of edges that each member is tested against; 0 unless the area is a polygon.
    var edgeCount: Int {
        if case .polygon(let polygon) = area { polygon.vertices.count } else { 0 }
    }

    /// Returns the distance from the centre to a point; nil if the point is outside the area.
    @inline(__always)
    func distance(to place: GeoPoint, by ruler: GeoRuler) -> GeoRuler.Estimate? {
        switch area {
        case .circle(let radius):
            let found: GeoRuler.Estimate = ruler.estimate(to: place)
            return found.isAtMost(radius) { ruler.distance(to: place) } ? found : nil
        case .box(let width, let height):
            let up: Double =
                GeoPoint.radians(abs(place.latitude - ruler.origin.latitude)) * GeoPoint.earthRadius
            guard up <= height / 2, ruler.isAcross(place, atMost: width / 2) else { return nil }
        case .polygon(let polygon): guard polygon.contains(place) else { return nil }
        }
        return ruler.estimate(to: place)
    }

    func bounds(around centre: GeoPoint) -> GeoBounds {
        switch area {
        case .circle(let radius): GeoBounds(around: centre, across: radius, up: radius)
        case .box(let width, let height):
            GeoBounds(around: centre, across: width / 2, up: height / 2)
        case .polygon(let polygon): GeoBounds(polygon)
        }
    }
}

extension CommandCall {
    /// Takes a longitude and a latitude.
    mutating func geoPoint() throws(KVError) -> GeoPoint {
        try GeoPoint(longitude: try double(), latitude: try double())
    }

    fileprivate mutating func geoCircle() throws(KVError) -> (GeoSearch.Area, unit: Double) {
        let radius = try double(orElse: KVError("ERR need numeric radius"))
        guard radius >= 0 else { throw KVError("ERR radius cannot be negative") }
        let unit = try geoUnit()
        return (.circle(radius: radius * unit), unit)
    }

    fileprivate mutating func geoBox() throws(KVError) -> (GeoSearch.Area, unit: Double) {
        let width = try double(orElse: KVError("ERR need numeric width"))
        let height = try double(orElse: KVError("ERR need numeric height"))
        guard width >= 0, height >= 0 else {
            throw KVError("ERR height or width cannot be negative")
        }
        let unit = try geoUnit()
        return (.box(width: width * unit, height: height * unit), unit)
    }

    /// Takes a unit, and returns its length in metres.
    mutating func geoUnit() throws(KVError) -> Double {
        if take("M") { return 1 }
        if take("KM") { return 1000 }
        if take("FT") { return 0.3048 }
        if take("MI") { return 1609.34 }
        throw KVError("ERR unsupported unit provided. please use M, KM, FT, MI")
    }
}

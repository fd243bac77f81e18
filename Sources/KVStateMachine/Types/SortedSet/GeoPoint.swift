// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// A longitude and latitude in degrees, which is stored as the score of a sorted set's member.
///
/// The score interleaves 26 bits of the longitude with 26 bits of the latitude, the longitude's bit first. So members
/// with close scores are close to each other. All computations give the same result on every machine.
struct GeoPoint {
    let longitude: Double
    let latitude: Double

    static let longitudes = -180.0...180.0
    /// The latitudes of the Web Mercator projection, which excludes the poles.
    static let latitudes = -85.05112878...85.05112878
    /// The number of bits of each coordinate in a score.
    static let bits = 26
    /// In metres.
    static let earthRadius = 6372797.560856

    init(longitude: Double, latitude: Double) throws(KVError) {
        guard Self.longitudes.contains(longitude), Self.latitudes.contains(latitude) else {
            let pair: [UInt8] =
                Self.text(longitude, places: 6) + ",".utf8 + Self.text(latitude, places: 6)
            throw KVError(
                "ERR invalid longitude,latitude pair \(String(decoding: pair, as: UTF8.self))")
        }
        self.longitude = longitude
        self.latitude = latitude
    }

    /// Creates the centre of the cell that a score encodes.
    init(score: Double) {
        let bits: UInt64 = score >= 0 && score < 0x1p64 ? UInt64(score) : 0
        latitude = Self.middle(of: Self.everySecond(bits), in: Self.latitudes)
        longitude = Self.middle(of: Self.everySecond(bits >> 1), in: Self.longitudes)
    }

    var score: Double {
        Double(
            Self.cell(
                Self.part(latitude, of: Self.latitudes, bits: Self.bits),
                Self.part(longitude, of: Self.longitudes, bits: Self.bits)))
    }

    /// The standard geohash string of eleven characters, as `GEOHASH` returns it.
    var name: [UInt8] {
        let hash = Self.cell(
            Self.part(latitude, of: -90...90, bits: Self.bits),
            Self.part(longitude, of: Self.longitudes, bits: Self.bits))
        // The 52 bits fill only ten characters, so the eleventh is always "0".
        let letters: [UInt8] = Self.letters
        return (1...11).map { letters[$0 > 10 ? 0 : Int(hash &>> UInt64(52 - 5 * $0) & 31)] }
    }

    private static let letters: [UInt8] = Array("0123456789bcdefghjkmnpqrstuvwxyz".utf8)

    /// Returns the great-circle distance in metres.
    func distance(to other: GeoPoint) -> Double {
        let across = Maths.sin(Self.radians(other.longitude - longitude) / 2)
        let up = Maths.sin(Self.radians(other.latitude - latitude) / 2)
        let squared =
            up * up + Maths.cos(Self.radians(latitude)) * Maths.cos(Self.radians(other.latitude))
            * across * across
        return 2 * Self.earthRadius * Maths.asin(min(1, squared.squareRoot()))
    }

    /// ``distance(to:)`` rounded as in Redis, which converts to radians before it subtracts. `STOREDIST` shows every digit.
    func redisDistance(to other: GeoPoint) -> Double {
        let (from, to) = (Self.radians(latitude), Self.radians(other.latitude))
        let across: Double = Maths.sin(
            (Self.radians(other.longitude) - Self.radians(longitude)) / 2)
        if across == 0 { return Self.earthRadius * abs(to - from) }
        let up: Double = Maths.sin((to - from) / 2)
        let squared: Double = up * up + Maths.cos(from) * Maths.cos(to) * across * across
        let sine: Double = min(1, squared.squareRoot())
        guard sine < 1.0 / 1024 else { return 2 * Self.earthRadius * Maths.asin(sine) }
        // For short distances the series is exact to the last bit, which `Maths.asin` is not.
        return 2 * Self.earthRadius * (sine + sine * squared * (1.0 / 6 + squared * 3 / 40))
    }

    /// Returns the great-circle distance in metres to the point with the same latitude and the longitude `other`.
    func distance(along other: Double) -> Double {
        let across = Maths.sin(Self.radians(other - longitude) / 2)
        return 2 * Self.earthRadius * Maths.asin(abs(Maths.cos(Self.radians(latitude)) * across))
    }

    static func radians(_ degrees: Double) -> Double { degrees * (.pi / 180) }

    /// Divides a range into 2ᵇⁱᵗˢ equal parts, and returns the index of the part that contains `number`.
    static func part(_ number: Double, of range: ClosedRange<Double>, bits: Int) -> UInt64 {
        let share = (number - range.lowerBound) / (range.upperBound - range.lowerBound)
        return UInt64(share * Double(1 << bits))
    }

    private static func middle(of part: UInt64, in range: ClosedRange<Double>) -> Double {
        let (width, parts) = (range.upperBound - range.lowerBound, Double(1 << bits))
        let first = range.lowerBound + Double(part) / parts * width
        let end = range.lowerBound + Double(part + 1) / parts * width
        return min(max((first + end) / 2, range.lowerBound), range.upperBound)
    }

    /// Interleaves the bits of two numbers. The longitude gets the higher bit of each pair.
    static func cell(_ latitude: UInt64, _ longitude: UInt64) -> UInt64 {
        spread(latitude) | spread(longitude) << 1
    }

    /// Spreads the low 32 bits over the even bit positions.
    private static func spread(_ bits: UInt64) -> UInt64 {
        var bits: UInt64 = bits & 0xFFFF_FFFF
        bits = (bits | bits << 16) & 0x0000_FFFF_0000_FFFF
        bits = (bits | bits << 8) & 0x00FF_00FF_00FF_00FF
        bits = (bits | bits << 4) & 0x0F0F_0F0F_0F0F_0F0F
        bits = (bits | bits << 2) & 0x3333_3333_3333_3333
        return (bits | bits << 1) & 0x5555_5555_5555_5555
    }

    private static func everySecond(_ bits: UInt64) -> UInt64 {
        var bits: UInt64 = bits & 0x5555_5555_5555_5555
        bits = (bits | bits >> 1) & 0x3333_3333_3333_3333
        bits = (bits | bits >> 2) & 0x0F0F_0F0F_0F0F_0F0F
        bits = (bits | bits >> 4) & 0x00FF_00FF_00FF_00FF
        bits = (bits | bits >> 8) & 0x0000_FFFF_0000_FFFF
        return (bits | bits >> 16) & 0xFFFF_FFFF
    }

    /// Formats a number with `places` fractional digits.
    static func text(_ number: Double, places: Int) -> [UInt8] {
        let unit = (0..<places).reduce(1) { unit, _ in unit * 10 }
        guard let scaled = Int64(exactly: (number * Double(unit)).rounded(.toNearestOrEven)) else {
            return Array("\(number)".utf8)
        }
        var text: InlineArray<24, UInt8> = InlineArray(repeating: UInt8(ascii: "."))
        var (start, rest): (Int, UInt64) = (text.count, scaled.magnitude)
        while rest > 0 || text.count - start <= places {
            start -= text.count - start == places ? 2 : 1
            text[start] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        if scaled < 0 {
            start -= 1
            text[start] = UInt8(ascii: "-")
        }
        return unsafe text.span.withUnsafeBytes { unsafe ByteView($0)[start..<$0.count].bytes }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The formats of `strftime` and `strptime`, in UTC and the C locale.
enum TimeFormat {
    private enum Part {
        case literal(UInt8)
        case conversion(Unicode.Scalar)
    }

    private static var maximumParts: Int { 128 }
    private static let months: [[UInt8]] = words(
        "January February March April May June July August September October November December")
    private static let weekdays: [[UInt8]] = words(
        "Sunday Monday Tuesday Wednesday Thursday Friday Saturday")
    private static let halves: [[UInt8]] = words("AM PM")
    /// Only looked up.
    private static let shorthands: [Unicode.Scalar: String] = [
        "F": "%Y-%m-%d", "T": "%H:%M:%S", "X": "%T", "R": "%H:%M", "D": "%m/%d/%y", "x": "%D",
        "r": "%I:%M:%S %p", "c": "%a %b %e %T %Y", "h": "%b", "n": "\n", "t": "\t",
    ]

    /// - Parameter operands: A timestamp, and optionally a format.
    static func format(_ operands: [Value]) throws -> Value {
        guard let format = operands.count > 1 ? operands[1].bytes : [UInt8]("%FT%TZ"),
            let time = operands[0].number.flatMap(CivilTime.init), !format.isEmpty
        else { return .null }
        return .text(
            try parts(of: format).flatMap { part -> [UInt8] in
                switch part {
                case .literal(let byte): [byte]
                case .conversion(let letter): try text(of: time, letter)
                }
            })
    }

    /// - Parameter operands: A text and its format.
    static func parse(_ operands: [Value]) throws -> Value {
        guard var text = operands[0].bytes?[...], let format = operands[1].bytes else {
            return .null
        }
        var found: [Unicode.Scalar: Int] = [:]
        for part in try parts(of: format) {
            switch part {
            case .literal(...0x20): text = text.drop { $0 <= 0x20 }
            case .literal(let byte): guard text.popFirst() == byte else { return .null }
            case .conversion(let letter):
                guard let number = try read(letter, from: &text) else { return .null }
                found[letter] = number
            }
        }
        func first(_ letters: Unicode.Scalar...) -> Int? { letters.compactMap { found[$0] }.first }
        let year: Int = first("Y") ?? first("y").map { $0 + ($0 < 69 ? 2000 : 1900) } ?? 1900
        let days: Int =
            CivilTime.days(before: first("m", "b", "B") ?? 1, of: year) + (first("d", "e") ?? 0) - 1
        let noon: Int = first("p") == 2 ? 12 : 0
        let hour: Int = first("I").map { $0 % 12 + noon } ?? first("H") ?? 0
        let minutes: Int = (days * 24 + hour) * 60 + (first("M") ?? 0)
        return .number(Double(first("s") ?? minutes * 60 + (first("S") ?? 0)))
    }

    private static func words(_ text: String) -> [[UInt8]] {
        text.utf8.split(separator: 0x20).map(Array.init)
    }

    private static func parts(of format: [UInt8]) throws -> [Part] {
        var (rest, result): (ArraySlice<UInt8>, [Part]) = (format[...], [])
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), let next = rest.popFirst(), next != byte {
                let letter: Unicode.Scalar = Unicode.Scalar(next)
                result +=
                    try shorthands[letter].map { try parts(of: [UInt8]($0)) } ?? [
                        .conversion(letter)
                    ]
            } else {
                result.append(.literal(byte))
            }
            guard result.count <= maximumParts else {
                throw SearchError(
                    limit: "a time format has at most \(maximumParts) bytes and conversions")
            }
        }
        return result
    }

    private static func text(of time: CivilTime, _ letter: Unicode.Scalar) throws -> [UInt8] {
        func digits(_ number: Int, _ width: Int = 2, padding: UInt8 = 0x30) -> [UInt8] {
            let text: [UInt8] = [UInt8](String(number))
            return Array(repeating: padding, count: max(0, width - text.count)) + text
        }
        let (hour, sinceMonday): (Int, Int) = (time.secondOfDay / 3600, (time.weekday + 6) % 7)
        switch letter {
        case "Y": return digits(time.year, 1)
        case "y": return digits(time.year % 100)
        case "m": return digits(time.month)
        case "d": return digits(time.day)
        case "e": return digits(time.day, padding: 0x20)
        case "j": return digits(time.dayOfYear + 1, 3)
        case "H": return digits(hour)
        case "I": return digits((hour + 11) % 12 + 1)
        case "M": return digits(time.secondOfDay / 60 % 60)
        case "S": return digits(time.secondOfDay % 60)
        case "s": return digits(time.timestamp, 1)
        case "w": return digits(time.weekday, 1)
        case "u": return digits(sinceMonday + 1, 1)
        case "U": return digits((time.dayOfYear + 7 - time.weekday) / 7)
        case "W": return digits((time.dayOfYear + 7 - sinceMonday) / 7)
        case "p": return halves[hour / 12]
        case "A", "a": return Array(weekdays[time.weekday].prefix(letter == "a" ? 3 : 9))
        case "B", "b": return Array(months[time.month - 1].prefix(letter == "b" ? 3 : 9))
        case "z": return [UInt8]("+0000")
        case "Z": return [UInt8]("GMT")
        default: throw SearchError.unsupported([UInt8]("%\(letter)"), in: "timefmt")
        }
    }

    /// - Returns: A number, or the position of a name from 1 on; nil if the text has none.
    private static func read(_ letter: Unicode.Scalar, from text: inout ArraySlice<UInt8>) throws
        -> Int?
    {
        func number(_ range: ClosedRange<Int>) -> Int? {
            text = text.drop { $0 <= 0x20 }
            let digits: [UInt8] = Array(
                text.prefix(String(range.upperBound).count).prefix { $0 &- 0x30 < 10 })
            text.removeFirst(digits.count)
            return Int(digits.string).flatMap { range.contains($0) ? $0 : nil }
        }
        func name(_ names: [[UInt8]]) -> Int? {
            for (index, name) in names.enumerated() {
                let length: Int = zip(name, text).prefix { $0 | 0x20 == $1 | 0x20 }.count
                guard length >= min(3, name.count) else { continue }
                text.removeFirst(length == name.count ? length : 3)
                return index + 1
            }
            return nil
        }
        switch letter {
        case "Y": return number(1...9999)
        case "y": return number(0...99)
        case "m", "I": return number(1...12)
        case "d", "e": return number(1...31)
        case "H": return number(0...23)
        case "M": return number(0...59)
        case "S": return number(0...61)
        case "s": return number(0...1 << 50)
        case "p": return name(halves)
        case "A", "a": return name(weekdays)
        case "B", "b": return name(months)
        default: throw SearchError.unsupported([UInt8]("%\(letter)"), in: "parsetime")
        }
    }
}

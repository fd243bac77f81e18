// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The value of a setting, and where it was given.
struct Setting: Equatable {
    let value: String
    let source: Source

    /// Where a value came from.
    enum Source: Equatable, CustomStringConvertible {
        case flag(String)
        case environment(String)
        case file(String, line: Int, name: String)

        var description: String {
            switch self {
            case .flag(let name): "--\(name)"
            case .environment(let variable): "environment variable \(variable)"
            case .file(let path, let line, let name): "\(name) in \(path):\(line)"
            }
        }
    }

    /// An error about this value, which says where it was given.
    func error(_ problem: String) -> OptionsError {
        OptionsError("\(source): \(problem)")
    }

    /// The value as a whole number in a range.
    func integer(in range: ClosedRange<Int>) throws(OptionsError) -> Int {
        guard let number = try amount(in: ["": 1]), range.contains(number) else {
            throw error(
                "\"\(value)\" is not a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// The value as a whole number in a range; nil for `auto`.
    func integerOrAuto(in range: ClosedRange<Int>) throws(OptionsError) -> Int? {
        if value.lowercased() == "auto" { return nil }
        guard let number = try amount(in: ["": 1]), range.contains(number) else {
            throw error(
                "invalid value \"\(value)\": expected auto or a number from \(range.lowerBound) to \(range.upperBound)"
            )
        }
        return number
    }

    /// The value as a number of bytes, such as 1000000, 64k, 512mi or 4gb.
    func bytes(in range: ClosedRange<Int>) throws(OptionsError) -> Int {
        guard let bytes = try amount(in: Quantity.sizeUnits) else {
            throw error("invalid size \"\(value)\": expected bytes or a size such as 512mb or 4gi")
        }
        guard range.contains(bytes) else {
            throw error(
                "\(value) is out of range: expected \(range.lowerBound) to \(range.upperBound) bytes"
            )
        }
        return bytes
    }

    /// The value as a duration, such as 300ms, 1.5s or 7d.
    /// - Parameters:
    ///   - unit: The unit of `range`, and of a number that has none.
    func duration(in range: ClosedRange<Int>, unit: String) throws(OptionsError) -> Interval {
        var units = Quantity.timeUnits
        let factor = units[unit] ?? 1
        units[""] = factor
        guard let milliseconds = try amount(in: units) else {
            throw error(
                "invalid duration \"\(value)\": expected a number of \(unit), or one with a unit"
                    + " (ms, s, m, h, d)")
        }
        guard (range.lowerBound * factor...range.upperBound * factor).contains(milliseconds) else {
            throw error(
                "\(value) is out of range: expected \(range.lowerBound) to \(range.upperBound) \(unit)"
            )
        }
        return .milliseconds(UInt64(milliseconds))
    }

    private func amount(in units: [String: Int]) throws(OptionsError) -> Int? {
        do throws(OptionsError) {
            guard let quantity = try Quantity(value), let factor = units[quantity.unit] else {
                return nil
            }
            return quantity.times(factor)
        } catch {
            throw self.error(error.message)
        }
    }

    /// The value as one of several words, in any case.
    /// - Parameter synonyms: Other words for the choices.
    func choice<Choice: CaseIterable & RawRepresentable<String>>(
        _: Choice.Type, synonyms: [String: Choice] = [:]
    ) throws(OptionsError) -> Choice {
        let word = value.lowercased()
        guard let choice = Choice(rawValue: word) ?? synonyms[word] else {
            let words = Choice.allCases.map(\.rawValue).joined(separator: ", ")
            throw error("invalid value \"\(value)\": expected one of \(words)")
        }
        return choice
    }

    /// The value as yes or no.
    func truth() throws(OptionsError) -> Bool {
        guard let truth = Self.truth(of: value) else {
            throw error("invalid value \"\(value)\": expected true or false")
        }
        return truth
    }

    /// What a word for yes or no means; nil for any other word.
    static func truth(of word: String) -> Bool? {
        switch word.withoutBlankEnds.lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: nil
        }
    }

    /// The items of a list: separated by commas, semicolons or spaces, and perhaps quoted and in brackets.
    func list() throws(OptionsError) -> [String] {
        var text = value[...]
        if text.first == "[", text.last == "]" { text = text.dropFirst().dropLast() }
        // Spaces around = do not separate items.
        let joined = text.split(separator: "=", omittingEmptySubsequences: false)
            .map(\.withoutBlankEnds).joined(separator: "=")
        let items = joined.split { $0 == "," || $0 == ";" || $0.isBlank }
        guard !items.isEmpty else { throw error("the value is empty") }
        return items.map { String($0.insideQuotes ?? $0) }
    }

    /// The bytes of the file that the value names. The default limit is that for secrets.
    func fileContents(limit: Int = 64 << 10) throws(OptionsError) -> [UInt8] {
        let path = try text()
        do throws(SystemError) {
            return try TextFile.bytes(at: path, limit: limit)
        } catch {
            throw self.error("\(error)")
        }
    }

    /// The value, which must not be empty.
    func text() throws(OptionsError) -> String {
        guard !value.isEmpty else { throw error("the value is empty") }
        return value
    }
}

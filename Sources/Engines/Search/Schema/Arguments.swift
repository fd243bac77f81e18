// SPDX-License-Identifier: Apache-2.0

/// Reads the arguments of a command one after the other.
struct Arguments {
    private(set) var words: ArraySlice<[UInt8]>

    init(_ words: some Sequence<[UInt8]>) { self.words = ArraySlice(words) }

    var isEmpty: Bool { words.isEmpty }

    /// The next argument in capital letters, without taking it.
    var keyword: String? { words.first?.keyword }

    mutating func take(_ word: String) -> Bool {
        guard keyword == word else { return false }
        words.removeFirst()
        return true
    }

    /// - Parameter option: What the argument belongs to, for the error.
    mutating func next(for option: String) throws -> [UInt8] {
        guard let word = words.popFirst() else { throw SearchError("\(option) lacks an argument") }
        return word
    }

    /// - Parameter excess: The kind of the error for a number above the range.
    mutating func integer(
        for option: String, in range: ClosedRange<Int> = 0...Int.max,
        excess: SearchError.Kind = .restricted
    ) throws
        -> Int
    {
        let word: [UInt8] = try next(for: option)
        let parsed: Int? = word.count <= 20 ? Int(word.string) : nil
        guard let number = parsed, range.contains(number) else {
            let end: String = range.upperBound == .max ? "" : " to \(range.upperBound)"
            throw SearchError(
                "\(option) needs an integer from \(range.lowerBound)\(end), not \(word.quoted)",
                parsed ?? .min > range.upperBound ? excess : .invalid)
        }
        return number
    }

    mutating func number(for option: String, in range: ClosedRange<Double>) throws -> Double {
        let word: [UInt8] = try next(for: option)
        guard let number = word.number, range.contains(number) else {
            throw SearchError(
                "\(option) needs a number from \(range.lowerBound.text) to \(range.upperBound.text), not \(word.quoted)"
            )
        }
        return number
    }

    /// Takes a count, and as many arguments.
    mutating func list(for option: String, atMost limit: Int = .max) throws -> [[UInt8]] {
        let count: Int = try integer(for: option, in: 0...limit)
        guard count <= words.count else {
            throw SearchError("\(option) announces \(count) arguments, but \(words.count) follow")
        }
        defer { words.removeFirst(count) }
        return Array(words.prefix(count))
    }

    mutating func takeLanguage() throws {
        let language: [UInt8] = try next(for: "LANGUAGE")
        guard language.keyword == "ENGLISH" else {
            throw SearchError(
                "the LANGUAGE \(language.quoted) is not supported; only English is", .restricted)
        }
    }
}

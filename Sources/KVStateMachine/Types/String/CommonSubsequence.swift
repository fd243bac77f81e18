// SPDX-License-Identifier: Apache-2.0

enum SubsequenceCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            455, "lcs", -3, [], .string, since: "7.0.0",
            "Find the longest common subsequence of two strings",
            syntax: "key key [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]", keys: .two,
            complexity: "O(N*M) where N and M are the lengths of the values.",
            from: .redis8Commands,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                _ = try SubsequenceOptions(&call)
                return .values
            }
        ) { keyspace, call throws(KVError) in
            let first: Entry? = keyspace.entry(of: call.key())
            let second: Entry? = keyspace.entry(of: call.key())
            guard first?.isString ?? true, second?.isString ?? true else {
                throw KVError("ERR The specified keys must contain string values")
            }
            let options = try SubsequenceOptions(&call)
            let search = try CommonSubsequence(first?.value ?? .empty, second?.value ?? .empty)
            return .inParts(in: keyspace) { _, steps in
                search.proceed(&steps) ? .reply(options.reply(for: search)) : nil
            }
        }.loading(.wholeKeys)
    ]
}

/// `[LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]`
private struct SubsequenceOptions {
    private var wantsLength: Bool = false
    private var wantsIndexes: Bool = false
    private var wantsMatchLengths: Bool = false
    private var shortestMatch: Int64 = 0

    init(_ call: inout CommandCall) throws(KVError) {
        while !call.isEmpty {
            if call.take("LEN") {
                wantsLength = true
            } else if call.take("IDX") {
                wantsIndexes = true
            } else if call.take("WITHMATCHLEN") {
                wantsMatchLengths = true
            } else if call.take("MINMATCHLEN"), !call.isEmpty {
                shortestMatch = try call.integer()
            } else {
                throw .syntax
            }
        }
        if wantsLength, wantsIndexes {
            throw KVError("ERR If you want both the length and indexes, please just use IDX.")
        }
    }

    func reply(for search: CommonSubsequence) -> KVReply {
        let length: KVReply = .integer(Int64(search.reversedBytes.count))
        if wantsLength { return length }
        guard wantsIndexes else { return .bytes(search.reversedBytes.reversed()) }
        let matches: [KVReply] = search.matches.filter { $0.length >= shortestMatch }.map { match in
            let ranges: [KVReply] = [match.first, match.second].map {
                .array([.integer(Int64($0)), .integer(Int64($0 + match.length - 1))])
            }
            return .array(ranges + (wantsMatchLengths ? [.integer(Int64(match.length))] : []))
        }
        return .grouped(
            [.bytes(Array("matches".utf8)), .array(matches), .bytes(Array("len".utf8)), length],
            .map)
    }
}

/// Finds the longest common subsequence of two strings, in slices. Among several, it finds the one that Redis finds.
///
/// The table of the textbook algorithm takes one bit per cell here: a cell's bit is 0 if its length exceeds that of the cell
/// to its left. One addition then computes 64 cells of a row (Crochemore and others, "A fast and practical bit-vector
/// algorithm for the longest common subsequence problem", 2001).
private final class CommonSubsequence {
    /// A run of bytes that is contiguous in both strings, by its start in each.
    struct Match {
        var first: Int
        var second: Int
        var length: Int
    }

    /// The result, from the end of the strings to their start.
    private(set) var matches: [Match] = []
    private(set) var reversedBytes: [UInt8] = []

    private let first: ByteView
    private let second: ByteView
    /// The number of words in a row.
    private let width: Int
    /// One row for each byte value of the second string, with the bits of its positions.
    private var masks: [UInt64] = []
    /// For each byte value, the start of its row in `masks`; -1 if it has none.
    private var maskStarts: [Int32] = Array(repeating: -1, count: 256)
    private var maskedCount: Int = 0
    /// One row for each byte of the first string.
    private var table: [UInt64] = []
    /// The lengths of the prefixes that the walk back through the table has not visited.
    private var (row, column): (Int, Int)

    /// The maximum number of words in the table and the masks together, which is 32 MiB.
    private static let mostWords: Int = 1 << 22
    /// The number of words, or of moves through the table, that count as one step.
    private static let wordsPerStep: Int = 16

    /// - Throws: If the table would be too large.
    init(_ first: ByteView, _ second: ByteView) throws(KVError) {
        self.first = first
        self.second = first.count == 0 ? .empty : second
        width = (self.second.count + 63) / 64
        (row, column) = (first.count, self.second.count)
        guard (first.count + 256) * width <= Self.mostWords else {
            throw KVError(
                "TOOLARGE LCS of \(first.count) and \(second.count) bytes would need more than \(8 * Self.mostWords) bytes of memory; compare shorter values"
            )
        }
        table.reserveCapacity(first.count * width)
        masks.reserveCapacity(min(256, second.count) * width)
        matches.reserveCapacity(8)
        reversedBytes.reserveCapacity(min(first.count, second.count))
    }

    /// - Returns: Whether the result is complete.
    func proceed(_ steps: inout Int) -> Bool {
        while row > 0, column > 0 {
            guard steps > 0 else { return false }
            assert(WorkProbe.note())
            if maskedCount < second.count {
                steps -= addToMasks()
            } else if table.count < first.count * width {
                steps -= addRow()
            } else {
                steps -= walkBack()
            }
        }
        return true
    }

    // Each of these does a fixed part of the work and returns its steps, so that the total does not depend on the pauses.

    private func addToMasks() -> Int {
        var steps: Int = 1
        for index in maskedCount..<min(maskedCount + Self.wordsPerStep, second.count) {
            let byte = Int(second[index])
            if maskStarts[byte] < 0 {
                maskStarts[byte] = Int32(masks.count)
                masks += repeatElement(0, count: width)
                steps += 1 + width / Self.wordsPerStep
            }
            masks[Int(maskStarts[byte]) + index / 64] |= 1 << UInt64(index % 64)
            maskedCount += 1
        }
        return steps
    }

    private func addRow() -> Int {
        let start: Int = table.count
        let mask: Int = Int(maskStarts[Int(first[start / width])])
        var carry: UInt64 = 0
        for word in 0..<width {
            let above: UInt64 = start == 0 ? .max : table[start - width + word]
            let matching: UInt64 = mask < 0 ? 0 : above & masks[mask + word]
            let sum: UInt128 = UInt128(above) + UInt128(matching) + UInt128(carry)
            carry = UInt64(sum >> 64)
            table.append(UInt64(truncatingIfNeeded: sum) | (above & ~matching))
        }
        return 1 + width / Self.wordsPerStep
    }

    private func walkBack() -> Int {
        let matchCount: Int = matches.count
        for _ in 0..<Self.wordsPerStep where row > 0 && column > 0 {
            let (i, j) = (row - 1, column - 1)
            if first[i] == second[j] {
                var length: Int = 1
                if let last = matches.last, last.first == row, last.second == column {
                    length += matches.removeLast().length
                }
                matches.append(Match(first: i, second: j, length: length))
                reversedBytes.append(first[i])
                (row, column) = (i, j)
            } else if table[i * width + j / 64] & (1 << UInt64(j % 64)) == 0 {
                row = i
            } else {
                column = j
            }
        }
        // A match becomes three arrays of the reply.
        return 1 + 4 * (matches.count - matchCount)
    }
}

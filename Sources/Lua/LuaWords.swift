// SPDX-License-Identifier: Apache-2.0

/// The name and the arguments of a command that a script calls, in one buffer.
///
/// Each element is a copy. ``withUnsafeWords(_:)`` copies nothing.
public struct LuaWords: RandomAccessCollection, Sendable, Equatable {
    // Only the start of each array is in use. Overwriting the rest costs less than appending and removing.
    @usableFromInline var bytes: [UInt8] = []
    @usableFromInline var ends: [Int] = []
    /// The number of words.
    public private(set) var endIndex: Int = 0
    /// The length of all words together.
    public private(set) var byteCount: Int = 0

    /// Creates a command from its words.
    public init(_ words: [[UInt8]] = []) {
        for word in words { unsafe word.withUnsafeBytes { unsafe append($0) } }
    }

    /// Always 0.
    @inlinable public var startIndex: Int { 0 }

    /// Whether two commands have the same words.
    public static func == (a: LuaWords, b: LuaWords) -> Bool { a.elementsEqual(b) }

    /// A copy of a word.
    public subscript(index: Int) -> [UInt8] { Array(bytes[range(of: index)]) }

    @inlinable
    func range(of index: Int) -> Range<Int> { (index == 0 ? 0 : ends[index - 1])..<ends[index] }

    /// Calls `body` with a function that returns the word at an index. The words are valid only during the call.
    @inlinable @inline(__always)
    public func withUnsafeWords<Result, Failure: Error>(
        _ body: ((Int) -> UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try unsafe bytes.span.bytes.withUnsafeBytes {
            (buffer: UnsafeRawBufferPointer) throws(Failure) in
            try unsafe body { unsafe UnsafeRawBufferPointer(rebasing: buffer[range(of: $0)]) }
        }
    }

    @inline(__always)
    mutating func append(_ word: UnsafeRawBufferPointer) {
        let start: Int = byteCount
        byteCount += word.count
        if byteCount > bytes.count {
            bytes.removeLast(bytes.count - start)
            unsafe bytes.append(contentsOf: word)
        } else {
            unsafe bytes.withUnsafeMutableBytes {
                unsafe UnsafeMutableRawBufferPointer(rebasing: $0[start...]).copyMemory(from: word)
            }
        }
        if endIndex < ends.count { ends[endIndex] = byteCount } else { ends.append(byteCount) }
        endIndex += 1
    }

    mutating func append(_ word: ByteView) {
        WorkMeter.note(bytes: word.count)
        unsafe append(UnsafeRawBufferPointer(start: word.base, count: word.count))
    }

    /// Appends the decimal digits of a number.
    mutating func append(_ number: Int64) {
        var text: (UInt64, UInt64, UInt64) = (0, 0, 0)
        unsafe withUnsafeMutableBytes(of: &text) { text in
            var (start, rest): (Int, UInt64) = (text.count, number.magnitude)
            repeat {
                start -= 1
                unsafe text[start] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            } while rest > 0
            if number < 0 {
                start -= 1
                unsafe text[start] = ASCII.minus
            }
            unsafe append(UnsafeRawBufferPointer(rebasing: text[start...]))
        }
    }

    /// Whether the storage is small enough to keep for the next command.
    var isSmall: Bool { bytes.count <= 16 << 10 && ends.count <= 1 << 10 }

    mutating func removeAll() {
        (byteCount, endIndex) = (0, 0)
    }
}

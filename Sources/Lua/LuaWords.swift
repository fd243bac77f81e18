// SPDX-License-Identifier: Apache-2.0

/// The name and the arguments of a command that a script calls, in one buffer.
///
/// Each element is a copy. ``withUnsafeWords(_:)`` copies nothing.
public struct LuaWords: RandomAccessCollection, Sendable, Equatable {
    @usableFromInline var bytes: [UInt8] = []
    @usableFromInline var ends: [Int] = []

    /// Creates a command from its words.
    public init(_ words: [[UInt8]] = []) {
        for word in words { unsafe word.withUnsafeBytes { unsafe append($0) } }
    }

    /// Always 0.
    @inlinable public var startIndex: Int { 0 }

    /// The number of words.
    @inlinable public var endIndex: Int { ends.count }

    /// The length of all words together.
    @inlinable public var byteCount: Int { bytes.count }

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
        unsafe bytes.append(contentsOf: word)
        ends.append(bytes.count)
    }

    mutating func append(_ word: ByteView) {
        WorkMeter.note(bytes: word.count)
        unsafe append(UnsafeRawBufferPointer(start: word.base, count: word.count))
    }

    /// Appends the decimal digits of a number.
    mutating func append(_ number: Int64) {
        if number < 0 { bytes.append(ASCII.minus) }
        var power: UInt64 = 1
        while number.magnitude / power >= 10 { power *= 10 }
        while power > 0 {
            bytes.append(UInt8(ascii: "0") + UInt8(number.magnitude / power % 10))
            power /= 10
        }
        ends.append(bytes.count)
    }

    /// Whether the storage is small enough to keep for the next command.
    var isSmall: Bool { bytes.count <= 16 << 10 && ends.count <= 1 << 10 }

    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        ends.removeAll(keepingCapacity: true)
    }
}

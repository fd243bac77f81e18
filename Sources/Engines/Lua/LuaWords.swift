// SPDX-License-Identifier: Apache-2.0

/// The name and the arguments of a command that a script calls, in one buffer.
///
/// Each element is a copy. ``withUnsafeWords(_:)`` copies nothing.
public struct LuaWords: RandomAccessCollection, Sendable, Equatable {
    /// It must not change while a ``LuaWords`` refers to it.
    final class Storage: @unchecked Sendable {
        /// Each word follows its length in four little-endian bytes.
        fileprivate var bytes: Block<UInt8> = Block(capacity: 256)
        fileprivate var ends: Block<Int> = Block()
        /// The words that stay in their own arrays, with their indexes. Each is an empty word in `bytes`.
        fileprivate var shared: [(index: Int, word: [UInt8])] = []
        fileprivate var sharedBytes: Int = 0

        /// The length of all words together.
        var byteCount: Int { bytes.count &- 4 &* ends.count &+ sharedBytes }

        /// Whether the storage is small enough to keep for the next command.
        var isSmall: Bool { bytes.count &+ sharedBytes <= 20 << 10 && ends.count <= 1 << 10 }

        @inline(__always)
        func append(_ word: ByteView) {
            bytes.append(counted: word)
            ends.append(bytes.count)
        }

        func append(_ word: [UInt8]) { unsafe word.withUnsafeBytes { append(unsafe ByteView($0)) } }

        /// Appends a word without copying it. The storage is then not ``isSmall``, and must not be used again.
        func append(sharing word: [UInt8]) {
            shared.append((ends.count, word))
            sharedBytes += word.count
            append([UInt8]())
        }

        /// Appends the decimal digits of a number.
        func append(_ number: Int64) { NumberText.withDigits(of: number) { append($0) } }

        func removeAll() {
            bytes.truncate(to: 0)
            ends.truncate(to: 0)
        }
    }

    private let storage: Storage
    /// The number of words.
    public let endIndex: Int
    /// The length of all words together.
    public let byteCount: Int

    /// Creates a command from its words.
    public init(_ words: [[UInt8]] = []) {
        let storage: Storage = Storage()
        for word in words { storage.append(word) }
        self.init(storage)
    }

    init(_ storage: Storage) {
        (self.storage, endIndex, byteCount) = (storage, storage.ends.count, storage.byteCount)
    }

    /// Always 0.
    @inlinable public var startIndex: Int { 0 }

    /// Whether two commands have the same words.
    public static func == (a: LuaWords, b: LuaWords) -> Bool { a.elementsEqual(b) }

    /// A copy of a word.
    public subscript(index: Int) -> [UInt8] {
        unsafe sharedWord(at: index) ?? withUnsafeWords { unsafe Array($0(index)) }
    }

    /// Calls `body` with a function that returns the word at an index. The words are valid only during the call.
    @inlinable @inline(__always)
    public func withUnsafeWords<Result, Failure: Error>(
        _ body: ((Int) -> UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        defer { extendLifetime(self) }
        return try unsafe body { unsafe word(at: $0) }
    }

    /// All words but the first, each after its length in four little-endian bytes. It is valid while this value lives.
    ///
    /// It is nil if a long word is in a buffer of its own.
    package var unsafeArguments: UnsafeRawBufferPointer? {
        unsafe storage.sharedBytes > 0 ? nil : buffer(storage.ends[0]..<storage.bytes.count)
    }

    @usableFromInline
    func word(at index: Int) -> UnsafeRawBufferPointer {
        if let shared = sharedWord(at: index) { return unsafe shared.withUnsafeBytes { unsafe $0 } }
        return unsafe buffer((index == 0 ? 0 : storage.ends[index - 1]) + 4..<storage.ends[index])
    }

    @inline(__always)
    private func sharedWord(at index: Int) -> [UInt8]? {
        storage.sharedBytes > 0 ? storage.shared.first { $0.index == index }?.word : nil
    }

    private func buffer(_ range: Range<Int>) -> UnsafeRawBufferPointer {
        let view: ByteView = storage.bytes.view[range]
        return unsafe UnsafeRawBufferPointer(start: view.base, count: view.count)
    }
}

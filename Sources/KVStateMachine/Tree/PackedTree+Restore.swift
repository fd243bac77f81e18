// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension PackedTree {
    /// Reads a collection from a snapshot, and builds its tree bottom-up.
    /// - Throws: If the bytes are not valid elements in their order.
    convenience init(
        restoring reader: inout ByteReader, _ type: DataType, in allocator: SlabAllocator
    ) throws(DecodingFailure) {
        let start = reader.position
        let count = try reader.read(UInt64.self)
        guard count > 0, count <= UInt64(reader.remaining) else {
            throw DecodingFailure("fewer than \(count) bytes of elements", at: start)
        }
        var loader = ElementLoader(type, byteCount: Int(count), in: allocator)
        let range = try reader.skip(Int(count))
        guard let root = loader.load(range, from: reader) else {
            throw DecodingFailure("elements of a \(type.name) in their order", at: start)
        }
        guard type.layout == .scores else {
            self.init(root: root, secondary: nil)
            return
        }
        // Only a restore evicts values while it reads. The keys that a slot move stages stay in memory.
        let isTooLarge: Bool =
            allocator.cache.map { $0.files.isRestoring && root.extent.bytes > $0.sortBytes }
            ?? false
        guard let scores = isTooLarge ? ScoreIndex.build(of: root) : Self.buildScoreIndex(of: root)
        else {
            throw DecodingFailure("elements of a \(type.name) in their order", at: start)
        }
        self.init(root: root, secondary: PackedTree(root: scores, secondary: nil))
    }

    /// Builds the index from name to score of a sorted set.
    ///
    /// A large set is sorted in eight ranges of hashes, one after the other, which takes about 5 bytes per member.
    /// - Returns: The root, or nil if a name occurs twice.
    private static func buildScoreIndex(of root: TreeNode) -> TreeNode? {
        typealias Member = (word: UInt64, bytes: ByteView)
        let type: DataType = root.type
        func name(_ member: Member) -> ByteView { member.bytes.element(at: 0, type).name }
        let count = root.extent.count
        let rangeBits = count > 4096 ? 3 : 0
        var builder = TreeBuilder(
            .nameIndex, byteCount: root.extent.bytes + count * Element.hashBytes, in: root.allocator
        )
        var members: [Member] = []
        members.reserveCapacity((count + count / 16) >> rangeBits)
        for range in 0..<UInt64(1) << rangeBits {
            members.removeAll(keepingCapacity: true)
            Elements(root, secondary: nil).visit { element in
                let word = ElementKey(element.name).word
                if word >> (64 - rangeBits) == range { members.append((word, element.bytes)) }
                return true
            }
            members.sort { $0.word != $1.word ? $0.word < $1.word : name($0) < name($1) }
            for index in members.indices {
                if index + 8 < members.count { members[index + 8].bytes.prefetch() }
                let element = members[index].bytes.element(at: 0, type)
                if index > 0, members[index - 1].word == members[index].word,
                    name(members[index - 1]) == element.name
                {
                    return nil
                }
                ElementKey(element.name).withElement(.nameIndex, element.value) {
                    builder.append($0)
                }
            }
        }
        return builder.finish()
    }
}

/// Checks the elements of one collection and builds their tree, reading the snapshot in chunks.
struct ElementLoader {
    /// What is checked besides the lengths.
    enum Checks { case all, order, contents }

    private let type: DataType
    private let checks: Checks
    private let isValid: (@Sendable (Element) -> Bool)?
    private let allocator: SlabAllocator
    private var builder: TreeBuilder
    /// The bytes at the start of the next chunk that repeat the last loaded element, for the order check.
    private var repeatedBytes = 0

    private static let chunkBytes = 32 << 10
    /// More than an element with a name and a value of the largest size.
    private static let largestChunkBytes = 2 * Semantics.current.maximumCommandBytes

    init(_ type: DataType, byteCount: Int, checks: Checks = .all, in allocator: SlabAllocator) {
        self.type = type
        self.checks = checks
        isValid = checks == .order ? nil : type.descriptor.isValid
        self.allocator = allocator
        builder = TreeBuilder(type, byteCount: byteCount, in: allocator)
    }

    /// - Returns: The root, or nil if the elements are invalid.
    mutating func load(_ range: Range<Int>, from reader: ByteReader) -> TreeNode? {
        var (next, size) = (range.lowerBound, Self.chunkBytes)
        while next < range.upperBound {
            let chunk = next - repeatedBytes..<min(next + size, range.upperBound)
            guard let loaded = unsafe reader.withBytes(in: chunk, { unsafe load(ByteView($0)) })
            else { return nil }
            // The next element is longer than the chunk, or is cut off.
            if loaded == 0, chunk.upperBound == range.upperBound || size > Self.largestChunkBytes {
                return nil
            }
            size = loaded == 0 ? 2 * size : Self.chunkBytes
            next += loaded
            allocator.cache?.evictWhileRestoring()
        }
        return builder.finish()
    }

    /// Loads the complete elements of a chunk.
    /// - Returns: The number of new bytes that they have, or nil if one is invalid or out of order.
    private mutating func load(_ chunk: ByteView) -> Int? {
        let start = repeatedBytes
        var last = start > 0 ? chunk.element(at: 0, type).key(type) : nil
        var offset = start
        while chunk.hasWholeElement(at: offset, type) {
            let checked: Element? =
                checks == .order
                ? chunk.element(at: offset, type) : chunk.soundElement(at: offset, type)
            guard let element = checked, isValid?(element) ?? true else { return nil }
            if type.layout != .sequence, checks != .contents {
                let key = element.key(type)
                if let last,
                    last.word > key.word || last.word == key.word && !(last.name < key.name)
                {
                    return nil
                }
                last = key
                repeatedBytes = element.bytes.count
            }
            builder.append(element.bytes)
            offset += element.bytes.count
        }
        return offset - start
    }
}

extension ByteView {
    /// Whether the lengths at an offset describe an element that ends within these bytes.
    func hasWholeElement(at offset: Int, _ type: DataType) -> Bool {
        guard let first = soundRun(at: offset) else { return false }
        return !type.hasPairs || soundRun(at: first.upperBound) != nil
    }

    /// Returns the element at `offset` if it is valid. The caller has checked that the element is complete.
    fileprivate func soundElement(at offset: Int, _ type: DataType) -> Element? {
        let first = run(at: offset)
        if type.layout == .names || type.layout == .fields, first.count < Element.hashBytes {
            return nil
        }
        let element = element(at: offset, type)
        // Accept only the canonical encoding of each element.
        let isRight =
            switch type.layout {
            case .sequence: true
            case .names, .fields: element.hash == ElementKey.hash(of: element.name)
            case .scores:
                first.count <= 8 && !element.score.isNaN
                    && ElementKey(score: ElementKey.ordered(element.score), element.name)
                        .withElement(type) { $0 == element.bytes }
            case .orderedPairs: true
            case .bytes: false
            }
        return isRight ? element : nil
    }

    /// Whether the bytes are pairs of runs, such as the fields of an entry with their values.
    var isSoundList: Bool {
        var (offset, runs) = (0, 0)
        while offset < count {
            guard let run = soundRun(at: offset) else { return false }
            offset = run.upperBound
            runs += 1
        }
        return runs > 0 && runs.isMultiple(of: 2)
    }

    private func soundRun(at offset: Int) -> Range<Int>? {
        guard offset < count else { return nil }
        let isLong = self[offset] == 255
        guard !isLong || offset + 5 <= count else { return nil }
        let run = run(at: offset)
        guard run.upperBound <= count,
            run.count <= Semantics.current.maximumEntryBytes,
            isLong == (run.count >= 255)
        else { return nil }
        return run
    }
}

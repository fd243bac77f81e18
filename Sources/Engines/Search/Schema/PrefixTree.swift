// SPDX-License-Identifier: Apache-2.0

/// The key prefixes of all indexes. Its operations visit only the prefixes that overlap theirs, apart from binary searches.
struct PrefixTree {
    private var prefix: [UInt8] = []
    /// How often the definitions name this prefix.
    private var useCount: Int = 0
    /// The definitions that name it, and name no shorter prefix of it.
    private var definitions: [IndexDefinition] = []
    /// The longer prefixes, sorted. None of them starts with another.
    private var children: [PrefixTree] = []

    /// Calls `body` once for each definition that has a prefix of the key.
    func forEachDefinition(covering key: UnsafeRawBufferPointer, _ body: (IndexDefinition) -> Void)
    {
        for definition in definitions { body(definition) }
        guard let index = unsafe child(covering: key) else { return }
        unsafe children[index].forEachDefinition(covering: key, body)
    }

    /// The highest number of prefixes that one key of a definition can have.
    /// - Precondition: The definition has been inserted.
    func overlap(of definition: IndexDefinition) -> Int {
        definition.prefixes.reduce(0) { max($0, overlap(below: $1)) }
    }

    mutating func insert(_ definition: IndexDefinition) {
        var shortest: [UInt8]?
        for bytes in definition.prefixes.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let isNested: Bool = shortest.map { bytes.starts(with: $0) } ?? false
            insert(bytes, of: isNested ? [] : [definition])
            if !isNested { shortest = bytes }
        }
    }

    mutating func remove(_ definition: IndexDefinition) {
        for bytes in definition.prefixes { remove(bytes, of: definition) }
    }

    private func overlap(below bytes: [UInt8]) -> Int {
        guard bytes.count > prefix.count else {
            return useCount + children.reduce(0) { max($0, $1.overlap(below: [])) }
        }
        return useCount + (child(covering: bytes).map { children[$0].overlap(below: bytes) } ?? 0)
    }

    private mutating func insert(_ bytes: [UInt8], of owners: [IndexDefinition]) {
        guard bytes.count > prefix.count else {
            useCount += 1
            definitions += owners
            return
        }
        if let index = child(covering: bytes) { return children[index].insert(bytes, of: owners) }
        let start: Int = unsafe bytes.withUnsafeBytes { unsafe position(after: $0) }
        let longer: [PrefixTree] = Array(
            children[start...].prefix { $0.prefix.starts(with: bytes) })
        children.replaceSubrange(
            start..<start + longer.count,
            with: [PrefixTree(prefix: bytes, useCount: 1, definitions: owners, children: longer)])
    }

    private mutating func remove(_ bytes: [UInt8], of definition: IndexDefinition) {
        guard bytes.count > prefix.count else {
            useCount -= 1
            return definitions.removeAll { $0 === definition }
        }
        guard let index = child(covering: bytes) else { return }
        children[index].remove(bytes, of: definition)
        guard children[index].useCount == 0 else { return }
        let longer: [PrefixTree] = children[index].children
        children.replaceSubrange(index...index, with: longer)
    }

    private func child(covering bytes: [UInt8]) -> Int? {
        unsafe bytes.withUnsafeBytes { unsafe child(covering: $0) }
    }

    /// Of the sorted children, only the last one that is not after the key can be a prefix of it.
    private func child(covering key: UnsafeRawBufferPointer) -> Int? {
        let end: Int = unsafe position(after: key)
        return unsafe end > 0 && key.starts(with: children[end - 1].prefix) ? end - 1 : nil
    }

    private func position(after key: UnsafeRawBufferPointer) -> Int {
        var (low, high): (Int, Int) = (0, children.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if unsafe key.lexicographicallyPrecedes(children[middle].prefix) {
                high = middle
            } else {
                low = middle + 1
            }
        }
        return low
    }
}

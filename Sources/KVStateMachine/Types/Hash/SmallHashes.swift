// SPDX-License-Identifier: Apache-2.0

/// The limits up to which a hash keeps its fields in insertion order and is searched linearly.
///
/// They cover every hash that Redis stores as a listpack by default. A larger hash is sorted by ``ElementKey``. No flag says
/// which order a hash has: a hash is sorted once when it outgrows the limits, and a linear search works in any order.
enum SmallHash {
    static let maximumFields: Int = 512
    /// The size of `maximumFields` elements with a name and a value of 64 bytes each.
    static let maximumBytes: Int = maximumFields * (2 + Element.hashBytes + 64 + 64)

    @inline(__always)
    static func fits(count: Int, bytes: Int) -> Bool {
        count <= maximumFields && bytes <= maximumBytes
    }
}

extension Element {
    /// The order of the fields of a large hash.
    fileprivate func precedes(_ other: Element) -> Bool {
        hash != other.hash ? hash < other.hash : name < other.name
    }
}

extension Elements {
    /// Whether the fields of a hash are in the order that a large hash has.
    /// - Complexity: O(n) for a small hash, O(1) for a large one.
    var isSortedByHash: Bool {
        guard isSmallHash else { return true }
        var previous: Element?
        var isSorted: Bool = true
        visit { element in
            isSorted = previous?.precedes(element) ?? true
            previous = element
            return isSorted
        }
        return isSorted
    }

    /// The fields of a small hash, in the order that a large hash has.
    func sortedByHash() -> [Element] {
        var all: [Element] = []
        visit { element in
            all.append(element)
            return true
        }
        // Each number is a hash and an index. They are much faster to compare and move than elements.
        var order: [UInt64] = all.indices.map { UInt64(all[$0].hash) << 32 | UInt64($0) }
        func element(_ number: UInt64) -> Element { all[Int(number & 0xFFFF_FFFF)] }
        order.sort { $0 >> 32 != $1 >> 32 ? $0 < $1 : element($0).name < element($1).name }
        return order.map(element)
    }
}

extension ByteView {
    /// Finds a field in a page of a hash, whatever the order of the page's elements.
    /// - Parameter index: Grows by the number of elements before the field, or by all if the field is not in the page.
    @inline(__always)
    func findField(_ key: ElementKey, index: inout Int) -> Element? {
        let bytes: UnsafeRawBufferPointer = unsafe buffer
        let wanted: UInt32 = UInt32(truncatingIfNeeded: key.word >> 32).bigEndian
        var offset: Int = 0
        var passed: Int = index
        defer { index = passed }
        // Every element has a hash and two lengths, so the reads stay within the page.
        while offset < count {
            let nameBytes: Int = unsafe Int(bytes[offset])
            let hash: UInt32 = unsafe bytes.loadUnaligned(
                fromByteOffset: offset &+ 1, as: UInt32.self)
            let nameEnd: Int = offset &+ 1 &+ nameBytes
            if nameBytes < 255, hash != wanted, unsafe bytes[nameEnd] < 255 {
                offset = unsafe nameEnd &+ 1 &+ Int(bytes[nameEnd])
            } else {
                let element: Element = element(at: offset, .hash)
                if element.hash.bigEndian == wanted, element.name == key.name { return element }
                offset &+= element.bytes.count
            }
            passed &+= 1
        }
        return nil
    }
}

extension TreeNode {
    /// True if the node has several children, and their first fields are sorted. Then its other fields probably are too.
    @inline(__always)
    var hasAscendingBranches: Bool {
        branches.count > 1
            && (1..<branches.count).allSatisfy { branches[$0 - 1].word < branches[$0].word }
    }

    /// Finds a field in the pages of a small hash: see ``ByteView/findField(_:index:)``.
    func findField(_ key: ElementKey, index: inout Int) -> Element? {
        assert(WorkProbe.note(bytes: 8))
        if isPage { return page.findField(key, index: &index) }
        guard use() else { return nil }
        let branches: [Branch] = branches
        for branch in branches.indices {
            if let found = branches[branch].node.findField(key, index: &index) { return found }
        }
        return nil
    }
}

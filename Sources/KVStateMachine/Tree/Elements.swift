// SPDX-License-Identifier: Apache-2.0

/// A read-only view of a collection's elements.
///
/// For a hash, these are only the fields without a TTL. ``HashFields`` has all fields. The returned elements point into
/// the collection's memory, and are valid until the store changes.
struct Elements {
    let type: DataType
    /// The single page of a small collection, which has no tree nodes. Empty for a tree.
    private let page: ByteView
    let root: TreeNode?
    /// See ``PackedTree/secondary``.
    let secondary: TreeNode?

    /// The elements of a page.
    init(_ type: DataType, page: ByteView) {
        self.type = type
        self.page = page
        root = nil
        secondary = nil
    }

    /// The elements of a tree.
    init(_ root: TreeNode, secondary: TreeNode?) {
        type = root.type
        page = .empty
        self.root = root
        self.secondary = secondary
    }

    /// - Complexity: O(1), or O(n) for a page.
    var count: Int { root?.extent.count ?? page.elementCount(type) }

    var isEmpty: Bool { byteCount == 0 }

    var byteCount: Int { root?.extent.bytes ?? page.count }

    /// Where a small collection is in memory; nil for a large or an empty one.
    var pageAddress: UInt? {
        page.count == 0 ? nil : unsafe UInt(bitPattern: page.buffer.baseAddress)
    }

    /// Whether the elements of a hash are within the limits of ``SmallHash``. A hash without a tree always is.
    @inline(__always)
    var isSmallHash: Bool {
        root.map { SmallHash.fits(count: $0.extent.count, bytes: $0.extent.bytes) } ?? true
    }

    /// The fields of a hash that have a TTL; nil if there are none.
    @inline(__always)
    var expiringFields: ExpiringFields? {
        guard let secondary, type.layout == .fields else { return nil }
        return ExpiringFields(Elements(secondary, secondary: nil))
    }

    /// The extent of all elements, recomputed from the pages.
    var recount: Extent {
        var sum = Extent()
        visitPages { sum = sum + Extent(page: $0, type) }
        return sum
    }

    /// ``PackedTree/digest``, recomputed from the pages.
    var recountedDigest: ValueDigest {
        (recount + (expiringFields?.elements.recount ?? Extent())).digest(type)
    }
}

// MARK: - Finding

extension Elements {
    /// Returns the element at index `place`, which must exist.
    /// - Complexity: O(log n).
    func element(at place: Int) -> Element {
        var place = place
        let page =
            root?.findPage { node in
                let branch = node.branch(holding: place)
                place -= branch.start
                return branch.index
            } ?? page
        guard page.count > 0 else { return Placeholder.element(of: type) }
        return page.element(at: page.offset(ofElement: place, type), type)
    }

    /// See ``TreeNode/findPage(prefetches:_:)``. A small collection has only one page.
    @inline(__always)
    func findPage(prefetches: Bool = true, _ choose: (TreeNode) -> Int) -> ByteView {
        root?.findPage(prefetches: prefetches, choose) ?? page
    }

    /// The first element; nil if there is none, or if a probe has reached a cold run.
    var first: Element? {
        let page: ByteView = root?.findPage(prefetches: false) { _ in 0 } ?? page
        return page.count > 0 ? page.element(at: 0, type) : nil
    }

    /// The page that has an element, and the indexes of all elements in it. The page of a cold run is empty for a probe.
    /// - Parameter count: The number of all elements, which a small collection does not store.
    func page(holding index: Int, count: Int) -> (elements: Range<Int>, bytes: ByteView) {
        var elements: Range<Int> = 0..<count
        let bytes: ByteView? = root?.findPage { node in
            let branch = node.branch(holding: index - elements.lowerBound)
            let start: Int = elements.lowerBound + branch.start
            elements = start..<start + node.branches[branch.index].extent.count
            return branch.index
        }
        return (elements, bytes ?? page)
    }

    /// Returns the total size in bytes of the elements before index `place`.
    func bytes(before place: Int) -> Int {
        guard let root, place < root.extent.count else {
            return root?.extent.bytes ?? page.offset(ofElement: place, type)
        }
        var (place, bytes) = (place, 0)
        let page = root.findPage { node in
            let branch = node.branch(holding: place)
            place -= branch.start
            bytes += branch.bytes
            return branch.index
        }
        return bytes + page.offset(ofElement: place, type)
    }

    /// Returns the total size in bytes of the elements in a range of indexes.
    func byteCount(of places: Range<Int>) -> Int {
        places.isEmpty ? 0 : bytes(before: places.upperBound) - bytes(before: places.lowerBound)
    }

    /// Finds the first element that does not sort before `key`.
    /// - Returns: The element's index, and the element itself if it has exactly that key.
    /// - Complexity: O(log n).
    func search(_ key: ElementKey) -> (place: Int, found: Element?) {
        assert(WorkProbe.note())
        var start = 0
        let page =
            root?.findPage { node in
                let branch = node.branch(before: key)
                start += branch.start
                return branch.index
            } ?? page
        let (place, offset) = page.search(key, type)
        if offset < page.count {
            return (start + place, matching(page.element(at: offset, type), key))
        }
        // The element may be the first one of the next page.
        guard let root, start + place < root.extent.count, page.count > 0 else {
            return (start + place, nil)
        }
        return (start + place, matching(element(at: start + place), key))
    }

    private func matching(_ element: Element, _ key: ElementKey) -> Element? {
        let isOther = type.layout == .scores && element.value.leadingWord != key.word
        return !isOther && element.name == key.name ? element : nil
    }

    /// Finds a member of a set, a field, or an element of a stream.
    /// - Complexity: O(log n), or O(n) for a small hash.
    func find(_ name: ByteView) -> Element? {
        let key: ElementKey = type.key(of: name)
        guard type.layout == .fields, isSmallHash else { return search(key).found }
        assert(WorkProbe.note())
        var index: Int = 0
        guard let root else { return page.findField(key, index: &index) }
        return root.findField(key, index: &index)
    }

    func find(_ name: [UInt8]) -> Element? { name.withView { search(type.key(of: $0)).found } }

    /// The score of a sorted set's member.
    /// - Complexity: O(log n), or O(n) for a page.
    func score(of name: ByteView) -> Double? {
        if let secondary {
            return Elements(secondary, secondary: nil).search(ElementKey(name)).found?.score
        }
        if root?.isPage ?? true { return (root?.page ?? page).score(of: name) }
        var score: Double?
        visit { element in
            if element.name == name { score = element.score }
            return score == nil
        }
        return score
    }

    /// The elements in the order of their names' hashes; nil for a small collection, which has no tree.
    var byHash: Elements? {
        if type.layout == .scores { return secondary.map { Elements($0, secondary: nil) } }
        return root == nil ? nil : self
    }
}

// MARK: - Visiting

extension Elements {
    /// Visits elements until `body` returns false.
    /// - Parameters:
    ///   - places: The indexes to visit. The range may extend beyond the last element.
    ///   - isReversed: Whether to visit the last element first.
    func visit(
        _ places: Range<Int> = 0..<Int.max, isReversed: Bool = false, _ body: (Element) -> Bool
    ) {
        if let root {
            var hasMissed: Bool = false
            _ = Self.visit(places, of: root, isReversed, &hasMissed, body)
        } else {
            _ = Self.visit(places, of: page, type, isReversed, body)
        }
    }

    /// Visits the elements below a node, and returns false if the visit has stopped early.
    /// - Parameter hasMissed: Whether a probe has met a cold run. The probe gets placeholders for the first cold run,
    ///   so that its loops advance. The visit stops at the second one.
    private static func visit(
        _ places: Range<Int>, of node: TreeNode, _ isReversed: Bool, _ hasMissed: inout Bool,
        _ body: (Element) -> Bool
    ) -> Bool {
        if node.isPage { return visit(places, of: node.page, node.type, isReversed, body) }
        if node.run != nil {
            let count: Int = places.clamped(to: 0..<node.extent.count).count
            guard count > 0 else { return true }
            if hasMissed, node.branches.isEmpty { return false }
            guard node.use() else {
                hasMissed = true
                return (0..<count).allSatisfy { _ in body(Placeholder.element(of: node.type)) }
            }
        }
        var edge = isReversed ? node.extent.count : 0
        let branches = node.branches
        for step in branches.indices {
            if isReversed ? edge <= places.lowerBound : edge >= places.upperBound { break }
            let index = isReversed ? branches.count - 1 - step : step
            let start = isReversed ? edge - branches[index].extent.count : edge
            let end = start + branches[index].extent.count
            edge = isReversed ? start : end
            guard places.lowerBound < end, places.upperBound > start else { continue }
            let its = max(places.lowerBound, start) - start..<min(places.upperBound, end) - start
            guard visit(its, of: branches[index].node, isReversed, &hasMissed, body) else {
                return false
            }
        }
        return true
    }

    private static func visit(
        _ places: Range<Int>, of page: ByteView, _ type: DataType, _ isReversed: Bool,
        _ body: (Element) -> Bool
    ) -> Bool {
        var offset = page.offset(ofElement: places.lowerBound, type)
        var left = places.count
        guard isReversed else {
            while left > 0, offset < page.count {
                let element = page.element(at: offset, type)
                guard body(element) else { return false }
                offset += element.bytes.count
                left -= 1
            }
            return true
        }
        // Elements are length-prefixed, so a page cannot be read backwards. Collect the offsets first.
        var offsets: [Int] = []
        offsets.reserveCapacity(min(left, 128))
        while left > 0, offset < page.count {
            offsets.append(offset)
            offset = page.endOfElement(at: offset, type)
            left -= 1
        }
        while let offset = offsets.popLast() {
            guard body(page.element(at: offset, type)) else { return false }
        }
        return true
    }

    /// Returns true if there are at most `limit` elements, and all of them satisfy `condition`.
    func areFew(atMost limit: Int, _ condition: (Element) -> Bool) -> Bool {
        var (count, holds): (Int, Bool) = (0, true)
        visit { element in
            count += 1
            holds = count <= limit && condition(element)
            return holds
        }
        return holds
    }

    /// Whether Redis 7.0 would keep the elements in a listpack.
    var fitListpack: Bool { areFew(atMost: 128) { $0.name.count <= 64 && $0.value.count <= 64 } }

    /// Visits all pages.
    func visitPages(_ body: (ByteView) -> Void) { visitBytes(0..<byteCount, body) }

    /// Visits a byte range of the concatenated elements, one page at a time.
    func visitBytes(_ range: Range<Int>, _ body: (ByteView) -> Void) {
        if let root {
            Self.visit(range, of: root, body)
        } else {
            body(page[range])
        }
    }

    private static func visit(
        _ range: Range<Int>, of node: TreeNode, _ body: (ByteView) -> Void
    ) {
        if node.isPage { return body(node.page[range]) }
        guard !range.isEmpty, node.use() else { return }
        var start = 0
        for branch in node.branches {
            let end = start + branch.extent.bytes
            if range.lowerBound < end, range.upperBound > start {
                let its = max(range.lowerBound, start) - start..<min(range.upperBound, end) - start
                visit(its, of: branch.node, body)
            }
            start = end
        }
    }
}

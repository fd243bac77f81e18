// SPDX-License-Identifier: Apache-2.0

// How a probe names the runs that a command will use.
extension Elements {
    /// The most bytes of one collection that are loaded for a command in advance: as many as a reply can have.
    private static var maximumRequiredBytes: Int { KVStore.maximumReplyBytes }

    /// Calls `body` with the runs that have elements at some places, and the offset and first place of each.
    func visitRuns(
        _ places: Range<Int>, isReversed: Bool = false, _ body: (TreeNode, _ start: Int) -> Bool
    ) {
        func visit(_ node: TreeNode, start: Int) -> Bool {
            guard node.run == nil else { return body(node, start) }
            let branches: [TreeNode.Branch] = node.branches
            var edge: Int = isReversed ? start + node.extent.count : start
            for step in branches.indices {
                let index: Int = isReversed ? branches.count - 1 - step : step
                let first: Int = isReversed ? edge - branches[index].extent.count : edge
                let end: Int = first + branches[index].extent.count
                edge = isReversed ? first : end
                guard places.lowerBound < end, places.upperBound > first else { continue }
                guard visit(branches[index].node, start: first) else { return false }
            }
            return true
        }
        if let root, places.overlaps(0..<root.extent.count) { _ = visit(root, start: 0) }
    }

    /// Tells a probe that the elements at some places, and the one after them, will be needed.
    ///
    /// Before a command begins, only the ends of too many are loaded. It is then refused, or reads the rest as it goes.
    func require(_ places: Range<Int>) {
        // Earlier slices of the command may have shortened the collection.
        guard root != nil, places.lowerBound <= count else { return }
        let padded: Range<Int> = places.lowerBound..<min(places.upperBound, count) + 1
        var bytes: Int = 0
        if byteCount > Self.maximumRequiredBytes, root?.allocator.cache?.probe.isForSlice != true {
            visitRuns(padded) { node, _ in
                bytes += node.extent.bytes
                return bytes <= Self.maximumRequiredBytes
            }
        }
        let isTooLarge: Bool = bytes > Self.maximumRequiredBytes && places.count > 1
        for part in isTooLarge ? [padded.prefix(1), padded.suffix(2)] : [padded] {
            visitRuns(part) { node, _ in
                node.use()
                return true
            }
        }
    }

    /// The same for one element, which need not exist.
    func require(_ place: Int) {
        visitRuns(place..<place + 1) { node, _ in node.use() }
    }

    /// The same for all elements, including those of the secondary tree.
    func requireAll() {
        require(0..<count)
        if let secondary { Elements(secondary, secondary: nil).requireAll() }
    }

    /// Requires elements for a command that can also load them slice by slice. Of too many, only the ends are loaded.
    func requireIfFew(_ places: Range<Int>) {
        guard let cache = root?.allocator.cache else { return }
        // Replies of up to this size are never built in slices.
        let limit: Int = max(cache.probe.optionalBytes, LoggedAnswer.bytesCopiedAtOnce)
        var innerBytes: Int = 0
        visitRuns(places) { node, start in
            if start > places.lowerBound, start + node.extent.count < places.upperBound {
                innerBytes += node.extent.bytes
            }
            return innerBytes <= limit
        }
        guard innerBytes <= limit else { return requireEnds(of: places) }
        cache.probe.optionalBytes -= innerBytes
        require(places)
    }

    /// The same for all elements, including those of the secondary tree.
    func requireAllIfFew() {
        requireIfFew(0..<count)
        if let secondary { Elements(secondary, secondary: nil).requireAllIfFew() }
    }

    /// Requires the ends of a range, and leaves the rest to the slices of the command.
    func requireEnds(of places: Range<Int>) {
        require(places.prefix(1))
        require(places.suffix(1))
        root?.allocator.cache?.probe.isPartial = true
    }

    /// Requires the elements at one end of a range whose bytes cost at least `steps`.
    /// - Returns: How many they are.
    @discardableResult
    func require(_ places: Range<Int>, from end: ListEnd, steps: Int) -> Int {
        var (count, left): (Int, Int?) = (places.count, nil)
        visitRuns(places, isReversed: end == .last) { node, start in
            node.use()
            // Of the first run, only one element may be in the range.
            left = left.map { $0 - node.extent.bytes } ?? steps * Semantics.bytesPerStep
            count =
                end == .first
                ? start + node.extent.count - places.lowerBound : places.upperBound - start
            return left ?? 0 > 0
        }
        return min(count, places.count)
    }

    /// Requires what ``Semantics/slice(_:of:in:at:steps:)`` will choose.
    /// - Returns: The places, if the elements are in memory and can be looked at; otherwise none.
    @discardableResult
    func requireSlice(
        of places: Range<Int>, at end: ListEnd, _ steps: Int, _ semantics: Semantics
    ) -> Range<Int> {
        let slice: Range<Int> = semantics.slice(steps, of: places, in: self, at: end, steps: steps)
            .places
        require(slice)
        return isCertain ? slice : 0..<0
    }

    /// Whether all lookups of the current probe have had their true results.
    var isCertain: Bool { root?.allocator.cache?.probe.missCount ?? 0 == 0 }

    /// The steps after which a read that looks elements up at random pauses for the first time; nil for the usual number.
    func firstSliceSteps(for call: CommandCall) -> Int? {
        guard !call.isLogged, let cache = root?.allocator.cache,
            byteCount + (secondary?.extent.bytes ?? 0) > cache.commandBytes
        else { return nil }
        return cache.scatteredSteps
    }

    /// Where the runs end that make up about so many bytes from a place on. This never needs the disk.
    func end(ofBytes limit: Int, from place: Int) -> Int {
        var (end, bytes): (Int, Int) = (count, 0)
        visitRuns(place..<count) { node, start in
            bytes += node.extent.bytes
            if bytes >= limit { end = start + node.extent.count }
            return bytes < limit
        }
        return end
    }
}

extension PackedTree {
    /// - Complexity: O(runs).
    var hasColdRuns: Bool {
        guard allocator.isTiered else { return false }
        var isCold: Bool = false
        elements.visitRuns(0..<count) { node, _ in
            isCold = node.branches.isEmpty
            return !isCold
        }
        return isCold || secondary?.hasColdRuns == true
    }
}

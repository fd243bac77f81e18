// SPDX-License-Identifier: Apache-2.0

// The functions with which a probe declares the runs that a command will use.
extension Elements {
    /// The most bytes of one collection that are loaded for a command in advance. See ``KVStore/isTooLong(_:)``.
    private static var maximumRequiredBytes: Int { KVStore.maximumReplyBytes }

    /// Calls `body` with each run that overlaps a range of element indexes, and with the index of its first element.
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

    /// Tells a probe that the elements in a range of indexes, and the one after them, will be needed.
    ///
    /// Before a command begins, only the two ends of an oversized range are loaded. The command is then refused, or
    /// loads the rest as it goes.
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

    /// Tells a probe that one element will be needed. The element need not exist.
    func require(_ place: Int) {
        visitRuns(place..<place + 1) { node, _ in node.use() }
    }

    /// Tells a probe that all elements will be needed, including those of the secondary tree.
    func requireAll() {
        require(0..<count)
        if let secondary { Elements(secondary, secondary: nil).requireAll() }
    }

    /// Requires elements for a command that can also load them slice by slice.
    ///
    /// If the range is too large, only its two ends are loaded.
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

    /// Requires all elements, including those of the secondary tree, or only the ends if there are too many.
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

    /// Requires enough elements at one end of a range for `steps` steps of work.
    /// - Returns: The number of those elements.
    @discardableResult
    func require(_ places: Range<Int>, from end: ListEnd, steps: Int) -> Int {
        var (count, left): (Int, Int?) = (places.count, nil)
        visitRuns(places, isReversed: end == .last) { node, start in
            node.use()
            // Do not count the bytes of the first run, because as little as one of its elements may be in the range.
            left = left.map { $0 - node.extent.bytes } ?? steps * Semantics.bytesPerStep
            count =
                end == .first
                ? start + node.extent.count - places.lowerBound : places.upperBound - start
            return left ?? 0 > 0
        }
        return min(count, places.count)
    }

    /// Requires what ``Semantics/slice(_:of:in:at:steps:)`` will choose.
    /// - Returns: The indexes of those elements if they are in memory; otherwise an empty range.
    @discardableResult
    func requireSlice(
        of places: Range<Int>, at end: ListEnd, _ steps: Int, _ semantics: Semantics
    ) -> Range<Int> {
        let slice: Range<Int> = semantics.slice(steps, of: places, in: self, at: end, steps: steps)
            .places
        require(slice)
        return isCertain ? slice : 0..<0
    }

    /// True if the current probe has met no cold value, so the results of its lookups are correct.
    var isCertain: Bool { root?.allocator.cache?.probe.missCount ?? 0 == 0 }

    /// The length in steps of the first slice of a read that accesses elements at random; nil for the default.
    func firstSliceSteps(for call: CommandCall) -> Int? {
        guard !call.isLogged, let cache = root?.allocator.cache,
            byteCount + (secondary?.extent.bytes ?? 0) > cache.commandBytes
        else { return nil }
        return cache.scatteredSteps
    }

    /// Returns the end index of the runs that make up about `limit` bytes, starting at an index. It never reads the
    /// disk.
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

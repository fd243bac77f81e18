// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

extension TreeNode {
    /// A child node, with a summary that saves its parent from visiting it.
    ///
    /// A node changes only while a single branch leads to it, and that branch is refreshed afterwards.
    struct Branch {
        var node: TreeNode
        /// The ``ElementKey/word`` of the first key below; 0 in a list.
        private(set) var word: UInt64
        private(set) var extent: Extent
        /// In a stream, whose keys mostly have equal words, the first page below: it saves a search from descending to compare
        /// keys. In other types, and if pages can be evicted, it is only prefetched.
        private(set) var contents: ByteView

        init(_ node: TreeNode) {
            self.node = node
            (word, extent, contents) = node.summary
        }

        /// Updates the summary after the node has changed.
        @inline(__always)
        mutating func refresh() { (word, extent, contents) = node.withoutCounting { $0.summary } }

        /// Whether the summary matches the node.
        var isCurrent: Bool {
            let now = node.summary
            guard word == now.word, extent == now.extent else { return false }
            return unsafe node.type.layout != .orderedPairs || node.allocator.isTiered
                || contents.buffer.baseAddress == now.contents.buffer.baseAddress
        }

        /// Concatenates branches into an array without spare capacity.
        static func joined(_ parts: ArraySlice<Branch>...) -> [Branch] {
            var all: [Branch] = []
            all.reserveCapacity(parts.reduce(0) { $0 + $1.count })
            for part in parts { all.append(contentsOf: part) }
            return all
        }
    }

    /// Starts to load the memory that freeing some children will touch: each node, the allocator's headers around it, and its page.
    func prefetchForRemoval(_ children: Range<Int>) {
        unsafe branches[children].withUnsafeBufferPointer { branches in
            guard let first = branches.baseAddress else { return }
            for index in branches.indices {
                // This reads the address in `node`, the first field. Retaining the node would stall on a cache miss.
                let node: UnsafeRawPointer = unsafe UnsafeRawPointer(first + index).load(
                    as: UnsafeRawPointer.self)
                unsafe cchecksum_prefetch(node - 16, 144)
                let contents: ByteView = unsafe (first + index).pointee.contents
                contents[0..<min(contents.count, 1)].prefetch()
            }
        }
    }

    /// Bytes that begin with the key of the first element below, or with its ``FirstKey``. This never needs the disk.
    var firstKey: ByteView {
        var next: Unmanaged<TreeNode> = unsafe .passUnretained(self)
        while unsafe !next._withUnsafeGuaranteedRef({ $0.branches.isEmpty }) {
            assert(WorkProbe.note(bytes: 8))
            unsafe next = next._withUnsafeGuaranteedRef {
                unsafe .passUnretained($0.branches[0].node)
            }
        }
        return unsafe next._withUnsafeGuaranteedRef { $0.run?.firstKey.view ?? $0.page }
    }

    /// Loads the first run below if ``firstKey`` is too short to be compared with a key of the same word.
    func loadFirstKey(toCompareWith key: ElementKey) {
        var node: TreeNode = self
        while !node.branches.isEmpty { node = node.branches[0].node }
        if node.run?.firstKey.isTooShort(toCompareWith: key, type) == true { node.use() }
    }

    @inline(__always)
    fileprivate var summary: (word: UInt64, extent: Extent, contents: ByteView) {
        guard type.layout != .sequence else { return (0, extent, page) }
        guard !branches.isEmpty else {
            let page: ByteView = run?.firstKey.view ?? page
            return (page.count > 0 ? page[page.run(at: 0)].leadingWord : 0, extent, page)
        }
        guard type.layout != .orderedPairs else {
            return (branches[0].word, extent, branches[0].contents)
        }
        return unsafe (branches[0].word, extent, branches.withUnsafeBytes { unsafe ByteView($0) })
    }
}

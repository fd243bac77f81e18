// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Computes one run of a sorted set's index from the set. It reads the set once, and keeps only that run's members.
///
/// The run's members cannot change while the run is unreadable, so any version of the set gives the same result.
final class IndexRunBuilder {
    /// The hash of the first name in the next run.
    var lastWord: UInt64 = .max
    private let firstWord: UInt64
    private let extent: Extent
    private let root: TreeNode
    /// The number of the set's elements that have been read or requested.
    private var position: Int = 0
    private var loadCount: Int = 0
    private var hasFailed: Bool = false
    private var members: [(word: UInt64, name: [UInt8], element: [UInt8])] = []

    private static var maximumLoads: Int { 8 }

    init(for run: TreeNode, of root: TreeNode) {
        (firstWord, extent) = (TreeNode.Branch(run).word, run.extent)
        self.root = root
    }

    func proceed() -> ValueDescription.Rebuild {
        guard !hasFailed else { return .done(nil) }
        guard loadCount < Self.maximumLoads else { return .waiting }
        guard position < root.extent.count else { return loadCount > 0 ? .waiting : .done(run) }
        var next: TreeNode = root
        Elements(root, secondary: nil).visitRuns(position..<position + 1) { node, _ in
            next = node
            return false
        }
        position += next.extent.count
        guard let run = next.run, run.isCold, let address = run.address else {
            Elements(next, secondary: nil).visitPages(add)
            return .more
        }
        loadCount += 1
        root.allocator.cache?.files.load(address) { [self] bytes in
            loadCount -= 1
            guard let bytes else { return hasFailed = true }
            unsafe bytes.withUnsafeBytes { add(unsafe ByteView($0)) }
        }
        return .more
    }

    private func add(_ page: ByteView) {
        Elements(.sortedSet, page: page).visit { member in
            let key: ElementKey = ElementKey(member.name)
            guard key.word >= firstWord, key.word <= lastWord else { return true }
            let element: [UInt8] = key.withElement(.nameIndex, member.value) { $0.bytes }
            members.append((key.word, member.name.bytes, element))
            return true
        }
    }

    private var run: [UInt8]? {
        let sorted = members.sorted {
            $0.word != $1.word ? $0.word < $1.word : $0.name.lexicographicallyPrecedes($1.name)
        }
        return extent.find(in: sorted.flatMap(\.element), .nameIndex)
    }
}

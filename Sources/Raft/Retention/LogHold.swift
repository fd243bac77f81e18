// SPDX-License-Identifier: Apache-2.0

/// A claim by a receiver of shipped entries, which keeps a member from deleting the log that the receiver still needs.
/// See <doc:LogShipping>.
public struct LogHold: Codable, Hashable, Sendable {
    /// The name of the log-shipping receiver that owns this hold, of at most ``maximumNameBytes`` bytes.
    public let name: String
    /// The last entry that the log-shipping receiver has stored. The member keeps the entries after it.
    public let index: LogIndex
    /// Whether the log-shipping receiver must also be able to rebuild the state at ``index``. The member then also
    /// keeps a snapshot at or before that index, and the log from there.
    public let needsState: Bool

    /// The maximum number of log holds that a member keeps. Beyond that, it drops those with the lowest indexes.
    public static var maximumCount: Int { 16 }
    /// The maximum length of a log hold's ``name``, in bytes. A member ignores a hold with a longer name.
    public static var maximumNameBytes: Int { 255 }

    /// Creates a claim that keeps a member from deleting the entries after `index`.
    /// - Parameters:
    ///   - name: The receiver's name.
    ///   - index: The last entry that the receiver has stored.
    ///   - needsState: Whether the state at that entry has to remain reproducible.
    public init(_ name: String, after index: LogIndex, needsState: Bool = false) {
        (self.name, self.index, self.needsState) = (name, index, needsState)
    }
}

/// What a member keeps on its disk only because of ``LogHold``s.
public struct LogRetentionStatus: Hashable, Sendable {
    /// The member's log holds, with which log-shipping receivers keep it from deleting entries, sorted by name.
    public var holds: [LogHold] = []
    /// The last entry that the member has deleted. A log hold before that entry has no effect until the hold advances.
    public var deletedIndex: LogIndex = .zero
    /// The size of the retained segments and snapshots, in bytes.
    public var byteCount: Int = 0
    /// The current size of the ``LogRetentionBudget`` in bytes, for all nodes that share it. It is 0 without log holds.
    public var budgetBytes: Int = 0
    /// The number of times since its start that the member has deleted entries or a snapshot that a ``LogHold`` needed.
    public var lossCount: Int = 0

    /// Creates the status of a member that has no log holds and retains no files.
    public init() {}

    /// The log holds that have an effect, because the member has not deleted the entries that they need.
    public var activeHolds: [LogHold] { holds.filter { $0.index >= deletedIndex } }
}

package enum LogHoldChange: Sendable {
    /// Adds a log hold, or advances the existing hold with the same name.
    case advance(LogHold)
    case release(String)

    var name: String {
        switch self {
        case .advance(let hold): hold.name
        case .release(let name): name
        }
    }

    func apply(to holds: inout [LogHold]) {
        guard case .advance(let hold) = self else { return holds.removeAll { $0.name == name } }
        guard name.utf8.count <= LogHold.maximumNameBytes,
            !holds.contains(where: { $0.name == name && $0.index > hold.index })
        else { return }
        holds.removeAll { $0.name == name }
        holds.append(hold)
        holds.sort { $0.name < $1.name }
        if holds.count > LogHold.maximumCount, let oldest = holds.min(by: { $0.index < $1.index }) {
            holds.removeAll { $0 == oldest }
        }
    }
}

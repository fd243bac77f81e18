// SPDX-License-Identifier: Apache-2.0

/// A claim by a receiver of shipped entries, which keeps a member from deleting the log that the receiver still needs.
/// See <doc:LogShipping>.
public struct LogHold: Codable, Hashable, Sendable {
    /// The receiver's name, of at most ``maximumNameBytes``.
    public let name: String
    /// The receiver needs the entries after this index.
    public let index: LogIndex
    /// Whether the receiver also needs the state at its index: an earlier snapshot, and the log from there.
    public let needsState: Bool

    /// The maximum number of log holds that a member keeps. Beyond that, it drops those with the lowest indexes.
    public static var maximumCount: Int { 16 }
    /// The maximum length of a receiver's name, in bytes. A member ignores a log hold with a longer name.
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
    /// The receivers' claims on the log, sorted by name.
    public var holds: [LogHold] = []
    /// The last entry that the member has deleted. A log hold before that entry has no effect until the hold advances.
    public var deletedIndex: LogIndex = .zero
    /// The size of the retained segments and snapshots, in bytes.
    public var byteCount: Int = 0
    /// The current size of the ``LogRetentionBudget`` in bytes, for all nodes that share it. It is 0 without log holds.
    public var budgetBytes: Int = 0
    /// How often the member has deleted entries or a snapshot that a receiver had claimed, since it started.
    public var lossCount: Int = 0

    /// Creates the status of a member that retains nothing for receivers.
    public init() {}

    /// The receivers' claims that have an effect, because the member has not deleted the entries that they need.
    public var activeHolds: [LogHold] { holds.filter { $0.index >= deletedIndex } }
}

package enum LogHoldChange: Sendable {
    /// Adds a receiver's claim on the log, or advances the existing claim with the same name.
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

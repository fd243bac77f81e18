// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// What the threads of a member know about its damaged values. It outlives the member's states.
final class DamageRegistry: Sendable {
    /// A value that could not be read.
    struct Finding: Sendable {
        let address: ValueAddress
        let error: RaftError
        /// The entry that has failed on a blocking read of the value, if any.
        var requiredBy: LogIndex?
    }

    /// The reports that the event loop has not taken yet.
    struct News: Sendable {
        var findings: [Finding] = []
        /// Files that probably have more damaged values.
        var files: [UInt32] = []
    }

    private struct State {
        var isEnabled: Bool = false
        var news: News?
        /// Repaired values that have not been read back from their files.
        var patches: [ValueAddress: [UInt8]] = [:]
        var patchBytes: Int = 0
        /// The files in which a repaired value could not be written.
        var unwritableFiles: [UInt32] = []
        /// The latest damaged values that a search did not find in the state, each with the applied
        /// index at the search's start.
        var obsolete: Queue<(address: ValueAddress, index: LogIndex)> = Queue()
    }

    private let state: Locked<State> = Locked(State())

    /// Whether the state machine can describe damaged values. If not, damage makes the member replace its state.
    var isEnabled: Bool {
        get { state.withLock { $0.isEnabled } }
        set { state.withLock { $0.isEnabled = newValue } }
    }

    // MARK: Findings

    func report(_ address: ValueAddress, _ error: RaftError, requiredBy entry: LogIndex? = nil) {
        changeNews { news in
            guard entry != nil || news.findings.count < DamagedValues.capacity else { return }
            news.findings.append(Finding(address: address, error: error, requiredBy: entry))
        }
    }

    /// Asks for a scrub of some files.
    func report(files: [UInt32]) {
        if !files.isEmpty { changeNews { $0.files += files } }
    }

    private func changeNews(_ change: (inout News) -> Void) {
        state.withLock { state in
            guard state.isEnabled else { return }
            var news: News = state.news.take() ?? News()
            change(&news)
            state.news = news
        }
    }

    func takeNews() -> News? { state.withLock { $0.news.take() } }

    /// Records that only snapshots refer to a damaged value, so that nothing waits for its repair.
    func noteObsolete(_ address: ValueAddress, at index: LogIndex) {
        state.withLock { state in
            if state.obsolete.count == DamagedValues.capacity { state.obsolete.removeFirst(1) }
            state.obsolete.append((address, index))
        }
    }

    /// Returns whether a search has found that the state no longer refers to a damaged value.
    /// - Parameter snapshot: The index of a snapshot that refers to the value. A search that began
    ///   before that index does not count, because it may have missed a renamed key.
    func isObsolete(_ address: ValueAddress, in snapshot: LogIndex = .zero) -> Bool {
        state.withLock { state in
            state.obsolete.elements.contains { $0.address == address && $0.index >= snapshot }
        }
    }

    // MARK: Patches

    var patchBytes: Int { state.withLock { $0.patchBytes } }

    /// The files that compaction has to empty, because their patches are only in memory.
    var unwritableFiles: [UInt32] { state.withLock { $0.unwritableFiles } }

    func patch(for address: ValueAddress) -> [UInt8]? { state.withLock { $0.patches[address] } }

    /// - Parameter bytes: nil once the file has the value.
    func setPatch(_ bytes: [UInt8]?, for address: ValueAddress) {
        state.withLock { state in
            state.patchBytes += (bytes?.count ?? 0) - (state.patches[address]?.count ?? 0)
            state.patches[address] = bytes
        }
    }

    func noteUnwritable(_ file: UInt32) {
        state.withLock { if !$0.unwritableFiles.contains(file) { $0.unwritableFiles.append(file) } }
    }

    /// Drops the patches of a deleted file.
    func forget(file: UInt32) {
        state.withLock { state in
            state.unwritableFiles.removeAll { $0 == file }
            state.patches = state.patches.filter { $0.key.file != file }
            state.patchBytes = state.patches.values.reduce(0) { $0 + $1.count }
        }
    }
}

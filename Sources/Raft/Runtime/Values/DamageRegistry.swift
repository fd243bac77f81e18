// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// What the threads of a member know about damaged values in its value files. It is kept when the
/// state machine is replaced.
final class DamageRegistry: Sendable {
    /// A value that could not be read from its value file.
    struct Finding: Sendable {
        let address: ValueAddress
        let error: RaftError
        /// The log entry that could not be applied because its blocking read of the value failed, if any.
        var requiredBy: LogIndex?
    }

    /// The reports of damaged values and files that the event loop has not taken yet.
    struct News: Sendable {
        var findings: [Finding] = []
        /// The numbers of the value files that probably have more damaged values.
        var files: [UInt32] = []
    }

    private struct State {
        var isEnabled: Bool = false
        var news: News?
        /// Repaired values that are kept in memory, because they have not been read back from their files yet.
        var patches: [ValueAddress: [UInt8]] = [:]
        var patchBytes: Int = 0
        /// The value files in which a repaired value could not be written.
        var unwritableFiles: [UInt32] = []
        /// The most recent damaged values that need no repair, because a search of the state found no reference to
        /// them. Each has the applied index at which that search began.
        var obsolete: Queue<(address: ValueAddress, index: LogIndex)> = Queue()
    }

    private let state: Locked<State> = Locked(State())

    /// Whether single damaged values can be repaired, which needs the state machine to describe
    /// them. If not, damage makes the member replace its whole state.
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

    /// Asks for a scrub of some value files, to find their damaged values.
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

    /// The value files that compaction has to empty, because their repaired values could not be
    /// written and are only in memory.
    var unwritableFiles: [UInt32] { state.withLock { $0.unwritableFiles } }

    func patch(for address: ValueAddress) -> [UInt8]? { state.withLock { $0.patches[address] } }

    /// Keeps a repaired value in memory, for reads that find it damaged on disk.
    /// - Parameter bytes: nil once the value file has the repaired value.
    func setPatch(_ bytes: [UInt8]?, for address: ValueAddress) {
        state.withLock { state in
            state.patchBytes += (bytes?.count ?? 0) - (state.patches[address]?.count ?? 0)
            state.patches[address] = bytes
        }
    }

    func noteUnwritable(_ file: UInt32) {
        state.withLock { if !$0.unwritableFiles.contains(file) { $0.unwritableFiles.append(file) } }
    }

    /// Drops the repaired values that are kept in memory for a deleted value file.
    func forget(file: UInt32) {
        state.withLock { state in
            state.unwritableFiles.removeAll { $0 == file }
            state.patches = state.patches.filter { $0.key.file != file }
            state.patchBytes = state.patches.values.reduce(0) { $0 + $1.count }
        }
    }
}

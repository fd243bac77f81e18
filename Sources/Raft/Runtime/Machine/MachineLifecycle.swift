// SPDX-License-Identifier: Apache-2.0

/// Tracks whether a node's state machine is loaded, and what the node must do for it.
///
/// The flags let an iteration avoid calls into the generic ``Applier``, which cost more than the
/// rest of an idle iteration.
struct MachineLifecycle {
    /// The applied index of the discarded state machine, until its replacement starts to load.
    private(set) var discardedIndex: LogIndex?
    /// The index at which the state machine was created or restored; nil while none is loaded.
    private var loadedIndex: LogIndex?
    private(set) var hasValueFiles: Bool = false
    /// False if the state machine is wholly in memory, so that no read of it can fail.
    private(set) var readsDisk: Bool = false
    /// False only if the state machine is known to have no deferred work, such as memory to free.
    var mayHaveDeferredFrees: Bool = true
    /// Whether executed commands are added to the ``CommandHistory``. Once true, it stays true.
    private var recordsCommands: Bool

    init(recordsCommands: Bool) { self.recordsCommands = recordsCommands }

    var isLoaded: Bool { loadedIndex != nil }

    mutating func discard(at index: LogIndex) {
        discardedIndex = index
        loadedIndex = nil
        hasValueFiles = false
        readsDisk = false
    }

    mutating func beginLoading() { discardedIndex = nil }

    mutating func finishLoading(at index: LogIndex, hasValueFiles: Bool, isOnDisk: Bool) {
        loadedIndex = index
        readsDisk = hasValueFiles || isOnDisk
        self.hasValueFiles = hasValueFiles
        mayHaveDeferredFrees = true
    }

    /// Turns on the recording of executed commands in the command history, and returns whether it was off.
    mutating func startRecording() -> Bool { !exchange(&recordsCommands, with: true) }

    /// Returns why a command history that starts after `index` lacks the earlier commands; nil if
    /// recording is off or no state machine is loaded.
    func historyGap(through index: LogIndex) -> AppliedCommandsError.Reason? {
        guard recordsCommands, let loadedIndex else { return nil }
        return index == loadedIndex ? .replacedBySnapshot : .notRecorded
    }
}

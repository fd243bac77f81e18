// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns one member's settings for value files, and the reads and writes of those files in its current incarnation.
struct ValueThreads {
    struct Job {
        let job: ValueJob
        /// The result of the value file job, if it ran as soon as it began and only its completion
        /// is delayed. Otherwise nil.
        let done: ValueJob.Done?
        /// The member's ``ValueThreads/stateNumber`` when the job began, which shows whether the
        /// state machine has been replaced since.
        let stateNumber: Int
        var due: MonotonicTime
    }

    var random: SplitMix64
    /// The member's directory of value files. It is nil while the process is down, and in runs without value files.
    private(set) var directory: ValueDirectory?
    var jobs: [Job] = []
    /// The reads of value files that wait because ``ValueFileProfile/readerCount`` others are already in progress.
    var waitingLoads: LoadQueue = LoadQueue()
    /// True if the member's current state machine keeps values in value files.
    private(set) var isActive: Bool = false
    /// The number of times that the member's state machine has been replaced or discarded.
    private(set) var stateNumber: Int = 0
    /// True if committed entries wait for a read or write of value files, and no event that would
    /// apply them is scheduled.
    var holdsEntries: Bool = false
    /// The time on the member's clock at which the work on value files needs the next event-loop iteration.
    var deadline: MonotonicTime?
    /// True from a failed read of a value file until the member has replaced its state machine with an intact one.
    var isRepairing: Bool = false
    /// The bytes that value file compaction had copied for the current state machine when the last write finished.
    var compactedBytes: UInt64 = 0
    /// How many times new random value file settings have been drawn for the member. The count selects the random
    /// stream for the current settings.
    private var drawCount: UInt64 = 0
    private let settings: SplitMix64

    init(random: SplitMix64) {
        self.random = random
        settings = random.split("settings")
    }

    mutating func startProcess(on disk: SimulatedDisk, _ profile: ValueFileProfile) {
        guard profile.isEnabled else { return }
        if profile.redrawOneIn > 0, random.next(below: profile.redrawOneIn) == 0 { drawCount += 1 }
        directory = makeDirectory(on: disk, profile)
    }

    /// Opens the value directory of a member of an additional (hosted) Raft group, which shares the settings and the
    /// memory budget of its process.
    mutating func start(on disk: SimulatedDisk, sharingBudgetWith primary: ValueThreads) {
        directory = primary.directory.map { ValueDirectory(disk, options: $0.options) }
    }

    /// Returns a value directory on the given disk, with the member's current settings.
    func makeDirectory(on disk: SimulatedDisk, _ profile: ValueFileProfile) -> ValueDirectory {
        ValueDirectory(disk, options: profile.drawOptions(settings.split("draw", drawCount)))
    }

    mutating func replaceState(hasValueFiles: Bool) {
        (isActive, holdsEntries, deadline, compactedBytes) = (hasValueFiles, false, nil, 0)
        stateNumber += 1
    }

    mutating func endProcess() {
        (directory, jobs, waitingLoads) = (nil, [], LoadQueue())
        replaceState(hasValueFiles: false)
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns one member's settings for value files, and the jobs of its current incarnation.
struct ValueThreads {
    struct Job {
        let job: ValueJob
        /// The result, if the job ran as soon as it began and only its completion is delayed. Otherwise nil.
        let done: ValueJob.Done?
        /// The ``ValueThreads/stateNumber`` when it began.
        let stateNumber: Int
        var due: MonotonicTime
    }

    var random: SplitMix64
    /// nil while the process is down, and in runs without value files.
    private(set) var directory: ValueDirectory?
    var jobs: [Job] = []
    /// The reads that wait for one of ``ValueFileProfile/readerCount`` readers.
    var waitingLoads: LoadQueue = LoadQueue()
    /// True if the current state has value files.
    private(set) var isActive: Bool = false
    /// Counts the states that the member has had.
    private(set) var stateNumber: Int = 0
    /// True if entries wait for a job, and no event that would apply them is scheduled.
    var holdsEntries: Bool = false
    /// When the value files need the next iteration, on the member's clock.
    var deadline: MonotonicTime?
    /// True from a failed read of a value until the member has a state again.
    var isRepairing: Bool = false
    /// The bytes that the current state's compaction had copied at the last write.
    var compactedBytes: UInt64 = 0
    /// Counts the draws of the member's settings.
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

    /// Starts a member of a hosted group, which has the settings of its process.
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

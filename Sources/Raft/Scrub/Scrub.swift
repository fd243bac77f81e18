// SPDX-License-Identifier: Apache-2.0

/// Decides when a member verifies its files, and which step comes next. At most one job is in progress.
struct Scrub: Sendable {
    /// The facts about the member's log and snapshots that decide the next step of a scrub.
    struct Files {
        /// The number of the first log segment that holds entries; nil if none does.
        let firstSegment: UInt64?
        let isSnapshotCurrent: Bool
        /// Whether a snapshot is being written, or a damaged one replaced.
        let isTakingSnapshot: Bool
    }

    enum Step {
        case run(ScrubJob)
        case takeSnapshot
    }

    private struct Pass {
        enum Stage {
            case starting
            /// The scrub waits for a new snapshot, whose manifest lists the current addresses of all values to verify.
            case awaitingSnapshot(until: MonotonicTime)
            case snapshots
            /// The scrub is verifying the log, and continues at this position.
            case log(LogPosition)
        }

        /// The value files that this scrub pass verifies; nil for a full pass over all files.
        let files: [UInt32]?
        /// True if the scrub pass was requested or follows suspected damage, so it reads faster than a periodic pass.
        let isUrgent: Bool
        var stage: Stage = .starting
        var percent: Int = 0
        /// True if a damaged manifest has kept values from being verified. The scrub pass then starts again, once, with
        /// the manifest that replaces it.
        var hasMissedValues: Bool = false
        var hasRestarted: Bool = false
    }

    /// When ``next(_:isHeld:at:)`` has something to do; nil while a job is in progress, or if nothing is planned.
    private(set) var deadline: MonotonicTime?
    /// The number of scrub passes that have begun.
    private(set) var passCount: Int = 0
    /// Whether the state has value files.
    var hasValueFiles: Bool = false
    /// The durable end of the log at the last ``FileCheck``. A scrub pass verifies the log up to there.
    var logEnd: LogPosition = LogPosition(segment: 0, offset: 0)
    private let interval: Interval?
    private let rate: ScrubRate
    private var pass: Pass?
    private var isRequested: Bool = false
    private var suspectFiles: [UInt32] = []
    private var isBusy: Bool = false
    /// When the last full scrub ended or, without one, when the member began to wait for it; nil until read from disk.
    private var lastTime: ClusterTime?
    private var nextPeriodic: MonotonicTime?
    /// The log segments whose damage has been reported. Compaction deletes them eventually.
    private var damagedSegments: [UInt64] = []
    private var finishedCount: Int = 0
    private var readBytes: Int = 0

    /// The number of bytes that one step of a scrub reads.
    static var stepBytes: Int { 256 << 10 }
    /// How many times faster than the configured scrub rate an urgent pass reads.
    private static var speedup: Int { 8 }
    /// How long after the member's start an overdue periodic scrub begins.
    private static var startDelay: Interval { .seconds(600) }

    init(_ configuration: NodeConfiguration) {
        (interval, rate) = (configuration.scrubInterval, configuration.scrubRate)
    }

    var isInFullPass: Bool { pass != nil && pass?.files == nil }

    /// Whether value files suspected of damage wait to be verified, or an urgent scrub pass is in progress.
    var verifiesFiles: Bool { !suspectFiles.isEmpty || pass?.isUrgent == true }

    mutating func request() {
        isRequested = true
        if !isBusy { deadline = .zero }
    }

    /// Schedules an urgent scrub pass that verifies the values in these value files.
    mutating func verify(files: [UInt32]) {
        suspectFiles += files.filter { !suspectFiles.contains($0) }
        if !isBusy, pass?.isUrgent != true { deadline = .zero }
    }

    /// Resumes the scrub when the member begins to serve with a newly loaded state. The result of a scrub job that was
    /// in progress has been dropped, so the current pass starts over.
    mutating func resume(at now: MonotonicTime) {
        pass?.stage = .starting
        isBusy = false
        let isWanted: Bool = pass != nil || isRequested || !suspectFiles.isEmpty
        deadline = isWanted ? now : interval.map { now + min($0, .seconds(1)) }
    }

    func describe(in health: inout DiskHealth, at now: Moment) {
        health.scrubPercent = isRequested ? 0 : pass.flatMap { $0.files == nil ? $0.percent : nil }
        (health.scrubCount, health.scrubbedBytes) = (finishedCount, readBytes)
        health.scrubAge = lastTime.map { Self.age(of: $0, at: now) } ?? health.scrubAge
    }

    private static func age(of time: ClusterTime, at now: Moment) -> Interval {
        .milliseconds(UInt64(min(1 << 42, max(0, now.wall.milliseconds - time.milliseconds))))
    }

    // MARK: Steps

    /// Returns the next step of the scrub, and starts a pass if one is due; nil if there is nothing to do now.
    /// - Parameter isHeld: Whether the scrub must pause until the repairs of damaged values have caught up.
    mutating func next(_ files: Files, isHeld: Bool, at now: Moment) -> Step? {
        guard let due = deadline, now.monotonic >= due else { return nil }
        // Ask to be called again in 20 ms, in case the scrub has to wait and no job begins below.
        deadline = now.monotonic + .milliseconds(20)
        if lastTime == nil { return run(.recall(now.wall)) }
        choosePass(at: now.monotonic)
        guard let current = pass else {
            deadline = nextPeriodic
            return nil
        }
        guard !isHeld else { return nil }
        let firstSegment: UInt64 = files.firstSegment ?? max(1, logEnd.segment)
        switch current.stage {
        // Take a snapshot first. Its manifest lists all values to verify, and it makes the entries of log segments that
        // are known to be damaged unnecessary. A scrub pass skips those segments.
        case .starting
        where (hasValueFiles || hasDamagedLog(from: firstSegment)) && !files.isSnapshotCurrent:
            // Wait for the snapshot with a timeout, because no snapshot can begin while applying an entry is blocked on
            // a value from disk.
            pass?.stage = .awaitingSnapshot(until: now.monotonic + .seconds(60))
            return .takeSnapshot
        case .awaitingSnapshot(let end) where files.isTakingSnapshot && now.monotonic < end:
            return nil
        case .starting, .awaitingSnapshot:
            pass?.stage = .snapshots
            return run(.begin(files: current.files))
        case .snapshots: return run(.proceed)
        case .log(let position): return readLog(at: position, from: firstSegment, at: now)
        }
    }

    private func hasDamagedLog(from firstSegment: UInt64) -> Bool {
        damagedSegments.contains { $0 >= firstSegment }
    }

    private mutating func choosePass(at now: MonotonicTime) {
        if exchange(&isRequested, with: false) {
            (pass, suspectFiles) = (Pass(files: nil, isUrgent: true), [])
        } else if !suspectFiles.isEmpty, pass?.isUrgent != true {
            // Verify the value files that are suspected of damage first. If that interrupts a periodic scrub pass, the
            // periodic pass is still due afterwards.
            pass = Pass(files: exchange(&suspectFiles, with: []), isUrgent: true)
        } else if pass == nil, let nextPeriodic, now >= nextPeriodic {
            pass = Pass(files: nil, isUrgent: false)
        } else {
            return
        }
        passCount += 1
    }

    private mutating func readLog(
        at position: LogPosition, from firstSegment: UInt64, at now: Moment
    ) -> Step {
        var next: LogPosition = max(position, .start(of: firstSegment))
        while damagedSegments.contains(next.segment) { next = .start(of: next.segment + 1) }
        if next < logEnd {
            pass?.stage = .log(next)
            pass?.percent =
                90 + Int(9 * (next.segment - firstSegment) / (logEnd.segment + 1 - firstSegment))
            return run(.log(next..<logEnd))
        }
        (pass, lastTime) = (nil, now.wall)
        finishedCount += 1
        nextPeriodic = interval.map { now.monotonic + $0 }
        return run(.record(now.wall))
    }

    private mutating func run(_ job: ScrubJob) -> Step {
        (isBusy, deadline) = (true, nil)
        return .run(job)
    }

    mutating func take(_ report: ScrubReport, at now: Moment) {
        isBusy = false
        readBytes += report.readBytes
        let cost: Int = pass?.isUrgent == true ? report.cost / Self.speedup : report.cost
        deadline = cost == 0 ? now.monotonic : rate.charge(cost, at: now.monotonic)
        switch report.subject {
        case .recalled(let time, let hasFinished):
            lastTime = time
            guard let interval else { break }
            let age: UInt64 = hasFinished ? Self.age(of: time, at: now).nanoseconds : .max
            let rest: Interval = Interval(
                nanoseconds: interval.nanoseconds - min(age, interval.nanoseconds))
            nextPeriodic = now.monotonic + max(rest, min(interval, Self.startDelay))
        case .snapshots(let done, let total, let isFinished):
            pass?.percent = 90 * min(done, total) / max(1, total)
            if report.hidesValues, hasValueFiles { pass?.hasMissedValues = true }
            guard isFinished else { break }
            if pass?.hasMissedValues == true, pass?.hasRestarted == false {
                pass?.hasRestarted = true
                pass?.stage = .awaitingSnapshot(until: now.monotonic + .seconds(60))
                break
            }
            if pass?.files == nil { pass?.stage = .log(.start(of: 0)) } else { pass = nil }
        case .log(let segment, let next):
            guard let next else { return damagedSegments.append(segment) }
            if case .log = pass?.stage { pass?.stage = .log(next) }
        case .recorded: break
        }
    }
}

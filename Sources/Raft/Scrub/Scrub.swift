// SPDX-License-Identifier: Apache-2.0

/// Decides when a member verifies its files, and which step comes next. At most one job is in progress.
struct Scrub: Sendable {
    /// What a step depends on.
    struct Files {
        /// The first segment that holds entries.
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
            /// A manifest is being written, so that the pass finds the addresses of all values.
            case awaitingSnapshot(until: MonotonicTime)
            case snapshots
            /// Where to continue in the log.
            case log(LogPosition)
        }

        /// nil for a full pass.
        let files: [UInt32]?
        /// True unless it is a periodic pass.
        let isUrgent: Bool
        var stage: Stage = .starting
        var percent: Int = 0
        /// A pass that meets a damaged manifest starts again, once, with the manifest that replaces it.
        var hasMissedValues: Bool = false
        var hasRestarted: Bool = false
    }

    /// When ``next(_:isHeld:at:)`` has something to do; nil while a job is in progress, or if nothing is planned.
    private(set) var deadline: MonotonicTime?
    /// The number of passes that have begun.
    private(set) var passCount: Int = 0
    /// Whether the state has value files.
    var hasValueFiles: Bool = false
    /// The durable end of the log at the last ``FileCheck``. A pass verifies the log up to there.
    var logEnd: LogPosition = LogPosition(segment: 0, offset: 0)
    private let interval: Interval?
    private let rate: ScrubRate
    private var pass: Pass?
    private var isRequested: Bool = false
    private var suspectFiles: [UInt32] = []
    private var isBusy: Bool = false
    /// The stored time, or that of the last full pass; nil until it is known.
    private var lastTime: ClusterTime?
    private var nextPeriodic: MonotonicTime?
    /// The log segments whose damage has been reported. Compaction deletes them eventually.
    private var damagedSegments: [UInt64] = []
    private var finishedCount: Int = 0
    private var readBytes: Int = 0

    /// The size of one step.
    static var stepBytes: Int { 256 << 10 }
    /// How much faster than the rate an urgent pass reads.
    private static var speedup: Int { 8 }
    /// The time from a start to a periodic pass that is overdue.
    private static var startDelay: Interval { .seconds(600) }

    init(_ configuration: NodeConfiguration) {
        (interval, rate) = (configuration.scrubInterval, configuration.scrubRate)
    }

    var isInFullPass: Bool { pass != nil && pass?.files == nil }

    /// Whether some files wait to be verified.
    var verifiesFiles: Bool { !suspectFiles.isEmpty || pass?.isUrgent == true }

    mutating func request() {
        isRequested = true
        if !isBusy { deadline = .zero }
    }

    /// Schedules a pass that verifies the values in these files.
    mutating func verify(files: [UInt32]) {
        suspectFiles += files.filter { !suspectFiles.contains($0) }
        if !isBusy, pass?.isUrgent != true { deadline = .zero }
    }

    /// Resumes the scrub when the member begins to serve with a new state. The report of any earlier job was dropped.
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

    /// - Parameter isHeld: Whether repairs have to catch up first.
    mutating func next(_ files: Files, isHeld: Bool, at now: Moment) -> Step? {
        guard let due = deadline, now.monotonic >= due else { return nil }
        // Check again soon, unless a job begins below.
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
        // The pass leaves damaged segments out, so a snapshot has to cover their entries.
        case .starting
        where (hasValueFiles || hasDamagedLog(from: firstSegment)) && !files.isSnapshotCurrent:
            // The wait needs a timeout, because no snapshot can begin while an entry waits for a value.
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
            // A periodic pass that this interrupts is still due afterwards.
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

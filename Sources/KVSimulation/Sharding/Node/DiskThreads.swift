// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the threads of one replica for its log, its snapshots and its value files. A job takes effect when its time is over.
final class DiskThreads {
    var onLog: (LogWriter.Done) -> Void = { _ in }
    var onRead: (LogReader.Done) -> Void = { _ in }
    var onValues: (ValueJob.Done) -> Void = { _ in }
    var reader: LogReader?
    let disk: SimulatedDisk

    private let process: ProcessScheduler
    private var writer: LogWriter
    private var waiting: [LogWriter.Job] = []
    private var writing: [LogWriter.Job] = []
    private var reads: [LogReader.Job] = []
    private var isClosing: Bool = false
    private var onClosed: ((RaftError?) -> Void)?

    init(_ disk: SimulatedDisk, _ writer: consuming LogWriter, _ process: ProcessScheduler) {
        self.disk = disk
        self.writer = writer
        self.process = process
    }

    func submit(_ job: LogWriter.Job) {
        waiting.append(job)
        if writing.isEmpty { startWriting() }
    }

    func submit(_ job: LogReader.Job) {
        reads.append(job)
        if reads.count == 1 { startReading() }
    }

    /// Jobs for value files finish in any order. Half of them take effect at once, and only their reports are late.
    func submit(_ job: ValueJob) {
        for part in job.split(into: process.hardware.random.number(in: 1...8)) {
            let done: ValueJob.Done? = process.hardware.random.isOne(in: 2) ? part.run() : nil
            whenDone { if !$0.isClosing { $0.onValues(done ?? part.run()) } }
        }
    }

    /// Drops the reads and the jobs for value files, finishes the writes, and releases the directory.
    func close(then done: @escaping (RaftError?) -> Void) {
        (reads, reader, onClosed, isClosing) = ([], nil, done, true)
        submit(LogWriter.Job.mark)
    }

    /// Performs some of the disk operations of the current write, as a process does that is about to die.
    func abandon() {
        guard !writing.isEmpty else { return }
        disk.stop(after: disk.operationCount + process.hardware.random.number(in: 0...6))
        writer.run(writing) { _ in }
    }

    private func startWriting() {
        swap(&writing, &waiting)
        whenDone { threads in
            threads.writer.run(threads.writing, threads.onLog)
            threads.writing = []
            guard threads.waiting.isEmpty else { return threads.startWriting() }
            guard let done = threads.onClosed.take() else { return }
            threads.writer.close()
            done(threads.writer.failure)
        }
    }

    private func startReading() {
        whenDone { threads in
            guard !threads.reads.isEmpty else { return }
            if let done = threads.reader?.run(threads.reads[0]) { threads.onRead(done) }
            threads.reads.removeFirst()
            if !threads.reads.isEmpty { threads.startReading() }
        }
    }

    private func whenDone(_ body: @escaping (DiskThreads) -> Void) {
        process.at(process.hardware.diskDone(after: process.world.now)) { [weak self] in
            if let self { body(self) }
        }
    }
}

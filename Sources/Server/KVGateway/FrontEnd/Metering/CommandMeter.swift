// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// A command and the time at which it was parsed, in one word, so that a single comparison covers both.
package struct CallStamp: Equatable {
    /// Microseconds on the monotonic clock in the high 48 bits, then a flag, then a ``CallID``.
    fileprivate let bits: UInt64

    /// Matches no command.
    static var none: CallStamp { CallStamp(bits: .max) }
    /// The flag for a command whose duration says nothing about the server, because the command waits on purpose.
    static var untimed: UInt16 { 1 << 15 }

    var call: CallID { CallID(index: UInt16(truncatingIfNeeded: bits) & ~Self.untimed) }
    fileprivate var isTimed: Bool { bits & UInt64(Self.untimed) == 0 }
}

/// Owns a front end's ``CommandReport``, and measures the time from parsing a command to receiving its reply.
///
/// The start is the time of the event-loop iteration, and the end is read once for each reply batch. So consecutive replies
/// often have the same command and duration. Such a *run* becomes one sample, at the cost of one comparison per reply.
package final class CommandMeter {
    /// See ``ObservationSettings/slowMicroseconds``.
    @safe @exclusivity(unchecked) var slowMicroseconds: Int64 = -1

    @safe @exclusivity(unchecked) private var report = CommandReport()
    @safe @exclusivity(unchecked) private var history = RequestHistory()
    /// The time of the current iteration, and that of the current reply batch, in the format of a ``CallStamp``.
    @safe @exclusivity(unchecked) private var startBits: UInt64 = 0
    @safe @exclusivity(unchecked) private var endBits: UInt64 = 0
    @safe @exclusivity(unchecked) private var run = CallStamp.none
    @safe @exclusivity(unchecked) private var runCount: UInt64 = 0
    private var quota = SlowLogQuota()

    // MARK: Requests

    func beginIteration(now: MonotonicTime) { startBits = (now.nanoseconds / 1000) << 16 }

    /// - Parameter call: The index of a ``CallID``, optionally with ``CallStamp/untimed``.
    @inline(__always)
    package func stamp(_ call: UInt16) -> CallStamp { CallStamp(bits: startBits | UInt64(call)) }

    /// The position in the ``RequestHistory`` of an offset in the payload that is being filled.
    @inline(__always)
    func position(of offset: Int) -> UInt32 { history.end &+ UInt32(truncatingIfNeeded: offset) }

    /// Moves the report into a batch that is about to be sent.
    func complete(_ batch: RequestBatch) {
        swap(&batch.commands, &report)
        history.append(batch.payload.bytes, requestCount: batch.requestCount)
    }

    // MARK: Replies

    /// - Parameter now: nil to use the time of the iteration.
    package func beginReplies(at now: MonotonicTime?) {
        endBits = now.map { ($0.nanoseconds / 1000) << 16 } ?? startBits
    }

    /// Measures a command. Call it before the reply is written.
    @inline(__always)
    func finish(_ number: UInt32, on connection: Connection) {
        guard connection.replies.slot(number).stamp == run else {
            return beginRun(number, on: connection)
        }
        runCount &+= 1
    }

    /// Adds the current run to the report. Call it after the last reply of a batch.
    package func endRun() {
        guard runCount > 0 else { return }
        report.samples.append(
            CommandReport.Sample(
                call: run.call, outcome: run.isTimed ? .timed : .untimed, count: runCount,
                microseconds: runMicroseconds))
        (run, runCount) = (.none, 0)
    }

    private var runMicroseconds: UInt64 {
        UInt64(max(0, Int64(bitPattern: endBits &- (run.bits & ~0xFFFF)) >> 16))
    }

    @inline(never)
    private func beginRun(_ number: UInt32, on connection: Connection) {
        endRun()
        let slot: ReplyQueue.Slot = connection.replies.slot(number)
        (run, runCount) = (slot.stamp, 1)
        let duration: UInt64 = runMicroseconds
        guard slowMicroseconds >= 0, duration >= slowMicroseconds, run.isTimed,
            slowMicroseconds == 0 || quota.admits(run.call, duration, at: endBits >> 16)
        else { return }
        logSlow(words(of: slot, number, on: connection), duration, on: connection)
        // The next reply needs a look of its own.
        endRun()
    }

    private func words(of slot: ReplyQueue.Slot, _ number: UInt32, on connection: Connection)
        -> [[UInt8]]
    {
        if let kept = connection.calls.summary, kept.reply == number { return kept.words }
        let command: CommandID = slot.stamp.call.command
        if slot.kind == .batched,
            let bytes = history.bytes(at: slot.requestPosition, count: slot.requestBytes),
            let words = EncodedArguments.words(in: bytes), !words.isEmpty
        {
            return CommandSummary.slowLog.words(of: words)
        }
        guard command.kind == .read || command.kind == .write, slot.kind != .batched else {
            return slot.stamp.call.name.uppercased().split(separator: "|").map { Array($0.utf8) }
        }
        guard let bytes = history.bytes(at: slot.requestPosition, count: slot.requestBytes),
            !bytes.isEmpty || command.spec.wordCounts.contains(1) && slot.kind == .read
        else { return Self.wordsWithoutArguments(of: command) }
        return Self.words(of: command, bytes, slot.kind)
    }

    private static func wordsWithoutArguments(of command: CommandID) -> [[UInt8]] {
        [command.name.uppercased(), "... (arguments not kept)"].map { Array($0.utf8) }
    }

    /// Summarizes the request of a data command for the slow log.
    static func words(of command: CommandID, _ bytes: ArraySlice<UInt8>, _ kind: ReplyQueue.Kind)
        -> [[UInt8]]
    {
        let header: Int = kind == .read ? 0 : LogCommand.headerBytes
        return unsafe bytes.withUnsafeBytes { bytes in
            let arguments = unsafe UnsafeRawBufferPointer(rebasing: bytes[header...])
            // Positions wrap around after 4 GiB, so the history can return bytes of other requests.
            guard unsafe EncodedArguments.isWellFormed(arguments) else {
                return wordsWithoutArguments(of: command)
            }
            let logged: CommandID? =
                header == 0
                ? nil
                : unsafe CommandID(logged: bytes.loadUnaligned(as: UInt16.self).littleEndian)
            return unsafe CommandSummary.slowLog.words(
                of: command.name, encoded: arguments, endsWithCaller: (logged ?? command).hasCaller)
        }
    }

    // MARK: Other events

    func count(_ call: CallID, as outcome: CommandReport.Outcome) {
        if let last = report.samples.last, last.call == call, last.outcome == outcome {
            report.samples[report.samples.count - 1].count += 1
        } else {
            report.samples.append(CommandReport.Sample(call: call, outcome: outcome))
        }
    }

    /// Counts an error reply under its code. As in Redis, a text without a plausible code counts as `ERR`.
    func count(error text: [UInt8]) {
        let word: ArraySlice<UInt8> = text.prefix(33).prefix { $0 != UInt8(ascii: " ") }
        let isCode: Bool =
            1...32 ~= word.count && word.count < text.count
            && word.allSatisfy { 0x21...0x7E ~= $0 && !":,=#".utf8.contains($0) }
        let code: String = isCode ? String(decoding: word, as: UTF8.self) : "ERR"
        if report.errors.count < CommandReport.maximumErrorCodes || report.errors[code] != nil {
            report.errors[code, default: 0] += 1
        }
    }

    func logSlow(_ words: [[UInt8]], _ microseconds: UInt64, on connection: Connection) {
        report.slowCommands.append(
            SlowCommand(
                microseconds: microseconds, words: words, address: connection.info.address,
                clientName: connection.info.name))
    }
}

/// Limits the entries that a front end makes for the slow log.
///
/// One slow command delays thousands of others. Logging them all would be expensive, and would push the cause out of the log.
private struct SlowLogQuota {
    private var periodStart: UInt64 = 0
    private var calls: [CallID] = []
    private var longest: UInt64 = 0

    private static var periodMicroseconds: UInt64 { 100_000 }
    /// The number of entries per period that any command may take.
    private static var ordinaryEntries: Int { 16 }
    /// The further entries are for commands that have none yet, or that took longer than all before.
    private static var maximumEntries: Int { 64 }

    mutating func admits(_ call: CallID, _ microseconds: UInt64, at now: UInt64) -> Bool {
        if now &- periodStart >= Self.periodMicroseconds {
            self = SlowLogQuota()
            periodStart = now
        }
        guard calls.count < Self.maximumEntries,
            calls.count < Self.ordinaryEntries || microseconds > longest || !calls.contains(call)
        else { return false }
        calls.append(call)
        longest = max(longest, microseconds)
        return true
    }
}

// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

@Suite struct `Lease promises across restarts` {
    private let start = MonotonicTime(nanoseconds: 1_000_000_000)

    @Test func `a promise is recorded before it is made, and a failed write is repeated`() {
        var recorder = PromiseRecorder(length: .seconds(8))
        recorder.recovered(.seconds(1), at: start)
        #expect(recorder.deadline == nil)
        recorder.prepare()
        let writes = [recorder.takeWrite(at: start), recorder.takeWrite(at: start)]
        recorder.written(hasSucceeded: false, at: start)
        #expect(writes == [true, false] && !recorder.mayPromise)
        let isRepeated = recorder.takeWrite(at: start + .seconds(1))
        recorder.written(hasSucceeded: true, at: start + .seconds(1))
        #expect(isRepeated && recorder.mayPromise && recorder.deadline == nil)
    }

    @Test func `a shorter promise is recorded only after the longer one has ended`() {
        var recorder = PromiseRecorder(length: .milliseconds(500))
        recorder.recovered(.seconds(8), at: start)
        recorder.prepare()
        #expect(recorder.mayPromise && recorder.deadline == start + .seconds(8))
    }

    @Test func `the file names the latest length`() throws {
        let disk = StorageDisk()
        var lengths = [try PromiseFile(in: disk).length]
        for seconds: UInt64 in [8, 8, 1] {
            try PromiseFile(in: disk).replace(by: .seconds(seconds))
            lengths.append(try PromiseFile(in: disk).length)
        }
        #expect(lengths == [.seconds(0), .seconds(8), .seconds(8), .seconds(1)])
    }

    @Test(arguments: [true, false])
    func `a heartbeat does not shorten an earlier promise, and its reply needs the record`(
        isRecorded: Bool
    ) throws {
        var options = ReplicaOptions()
        options.core.usesLeases = true
        var member = try HearingReplica.started(isLeader: false, options)
        member.replica.core.restoreLeasePromise(lasting: .seconds(8), at: member.now.monotonic)
        member.replica.core.isPromiseRecorded = isRecorded
        try member.hear(.message(.heartbeat(Heartbeat(term: Term(1), commit: .zero, round: 1))))
        var promises: [Interval] = []
        for frame in member.frames {
            if case .message(.heartbeatReply(let reply)) = try WireMessage.decode(frame.bytes).1 {
                promises.append(reply.promise)
            }
        }
        let left = member.replica.core.promisedUntil - member.now.monotonic
        #expect(left == .seconds(8))
        #expect(promises == [isRecorded ? options.core.electionTimeoutMinimum : .seconds(0)])
    }
}

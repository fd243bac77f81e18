// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A short description of a frame for the timeline.
struct FrameWords {
    let topic: SimulationRecording.Topic
    let text: String
    let term: Term?

    init(_ topic: SimulationRecording.Topic, _ text: String, _ term: Term? = nil) {
        self.topic = topic
        self.text = text
        self.term = term
    }

    init(_ bytes: [UInt8]) {
        do throws(DecodingFailure) {
            self = try WireMessage.decode(bytes).1.words
        } catch {
            self.init(.founding, "not a message: \(error)")
        }
    }
}

extension WireMessage {
    /// A short description of the message, in the terms of the Raft dissertation.
    var words: FrameWords {
        switch self {
        case .message(let message): message.words
        case .promise(let promise): promise.words
        case .entries(let header, let entries):
            if let first = entries.first?.index, let last = entries.last?.index {
                FrameWords(
                    .append,
                    (first == last ? "append \(first)" : "append \(first)..\(last)")
                        + " after \(header.previous.words), commit \(header.commit)", header.term)
            } else {
                FrameWords(
                    .append,
                    "empty append after \(header.previous.words), commit \(header.commit)",
                    header.term)
            }
        case .forward(let forward):
            FrameWords(
                .forward, "forward \(forward.count) commands, message \(forward.position)",
                forward.term)
        case .forwardAdmitted(let admitted):
            FrameWords(.forward, "admitted up to message \(admitted.position)", admitted.term)
        case .bootstrap(let message): FrameWords(.founding, message.words)
        case .versionQuestion(let question):
            FrameWords(.heartbeat, "versions? number \(question.number)", question.term)
        case .versionAnswer(let answer):
            FrameWords(
                .heartbeat, "versions \(answer.abilities.words), number \(answer.number)",
                answer.term)
        case .snapshotPart(let part):
            FrameWords(
                .append,
                "snapshot after \(part.snapshot.last.words), from byte \(part.offset) of "
                    + "\(part.snapshot.byteCount)", part.term)
        case .snapshotReceipt(let receipt):
            FrameWords(
                .append,
                "has \(receipt.byteCount) bytes of the snapshot after \(receipt.snapshot.last.words)",
                receipt.term)
        case .snapshotRequest(let request):
            FrameWords(
                .append, "request a snapshot at entry \(request.needed) or later", request.term)
        case .value(.request(let address, _)):
            FrameWords(.append, "request a value of \(address.length) bytes", nil)
        case .value(.reply(_, _, let bytes)):
            FrameWords(.append, "reply with a value of \(bytes.count) bytes", nil)
        case .health(.report): FrameWords(.heartbeat, "health report", nil)
        case .health(.probe): FrameWords(.append, "link probe", nil)
        case .logRepair: FrameWords(.append, "log repair", nil)
        case .difference(.signature(let page)):
            FrameWords(.append, "signature of \(page.blocks.count) snapshot blocks", page.term)
        case .difference(.delta(let delta)):
            FrameWords(.append, "snapshot delta from byte \(delta.offset)", delta.term)
        case .haltReport(let report):
            FrameWords(.heartbeat, "halt report at entry \(report.applied)", report.term)
        case .stateMark(let mark):
            FrameWords(
                .heartbeat, "state checksum at entry \(mark.index): \(hexadecimal(mark.hash))", nil)
        case .membership(.request(let request)):
            FrameWords(.append, "membership change request: \(request.changes)", request.term)
        case .membership(.reply(let reply)):
            FrameWords(.append, "membership change reply: \(reply.result)", reply.term)
        case .membership(.dismissal(let index)):
            FrameWords(.append, "removed from the cluster at entry \(index)", nil)
        }
    }
}

extension LogReader.Job {
    /// A short description of this job of the reader thread.
    var words: String {
        switch self {
        case .read(let read):
            switch read.purpose {
            case .halt: "read \(read.job.from)..\(read.job.through) while halted"
            case .apply: "read \(read.job.from)..\(read.job.through) to apply"
            case .follower(let id): "read \(read.job.from)..\(read.job.through) for \(id)"
            }
        case .prepareSegment: "prepare a segment"
        case .removeSegments(let first): "remove segments before \(first)"
        case .retainSegments: "retain compacted segments"
        case .reviewRetention, .removeRetained: "trim the retained log"
        case .saveCommand(_, let position): "save command \(position)"
        case .lendEntries: "read entries for a repair"
        case .scrub: "scrub"
        case .comeToRest: "wait for earlier jobs"
        case .digest(let index, _): "hash the state after entry \(index)"
        case .snapshot(let job): job.words
        }
    }
}

extension LogReader.SnapshotJob {
    /// A short description of this job of the reader thread.
    var words: String {
        switch self {
        case .write(.begin(let origin, _)): "begin a snapshot after \(origin.last.words)"
        case .write(.beginManifest(let origin)): "begin a manifest after \(origin.last.words)"
        case .write(.append), .write(.appendToManifest): "write a part of a snapshot"
        case .write(.finish): "finish a snapshot"
        case .write(.abandon): "abandon a snapshot"
        case .read(let snapshot, let offset, _, let member):
            "read the snapshot after \(snapshot.last.words) from byte \(offset) for \(member)"
        case .close(let index): "close the snapshot after entry \(index)"
        case .lend(let index, let offset, _):
            "read the snapshot after entry \(index) from byte \(offset) for a client"
        case .receive(_, let offset): "write a received snapshot from byte \(offset)"
        case .adopt(let snapshot): "adopt the snapshot after \(snapshot.last.words)"
        case .verify(let snapshot): "verify the snapshot after \(snapshot.last.words)"
        case .find(let search): "find a snapshot without value file \(search.file)"
        case .shipping(.entries), .shipping(.retainedEntries): "read entries for a shipment"
        case .shipping(.listSnapshots): "list the snapshots"
        case .shipping(.install): "write the snapshot of a copy"
        case .difference(.sign(_, let first)): "compute a signature from block \(first)"
        case .difference(.encode(_, let part, _, let member)):
            "compute a snapshot delta from byte \(part.lowerBound) for \(member)"
        case .difference(.apply(let delta, _)): "write a received delta from byte \(delta.offset)"
        case .keepOnly(let snapshot): "keep only the snapshot after \(snapshot.last.words)"
        }
    }
}

extension Message {
    var words: FrameWords {
        switch self {
        case .preVoteRequest(let request):
            FrameWords(.vote, "pre-vote request, log \(request.logEnd.words)", term)
        case .preVoteReply(let reply):
            FrameWords(.vote, reply.isGranted ? "pre-vote granted" : "pre-vote refused", term)
        case .voteRefused: FrameWords(.vote, "vote refused", term)
        case .appendRejected(let rejection):
            FrameWords(
                .append, "rejected at \(rejection.rejected), try \(rejection.hint.words)", term)
        case .heartbeat(let heartbeat):
            FrameWords(
                .heartbeat, "heartbeat, commit \(heartbeat.commit), round \(heartbeat.round)", term)
        case .heartbeatReply(let reply):
            FrameWords(
                .heartbeat,
                "heartbeat reply, log \(reply.received), durable \(reply.durable), "
                    + "round \(reply.round)", term)
        case .syncNotice(let notice): FrameWords(.heartbeat, "synced \(notice.index)", term)
        case .commitNotice(let notice): FrameWords(.heartbeat, "commit \(notice.commit)", term)
        case .readIndexRequest(let request):
            FrameWords(.read, "read index? number \(request.id)", term)
        case .readIndexReply(let reply):
            FrameWords(.read, "read index \(reply.index), number \(reply.id)", term)
        case .transferRequest(let request):
            FrameWords(
                .vote,
                "transfer leadership to "
                    + (request.successor.map { "member \($0)" } ?? "any voter"), term)
        case .timeoutNow: FrameWords(.vote, "timeout now", term)
        }
    }
}

extension Promise {
    var words: FrameWords {
        switch self {
        case .voteRequest(let request):
            FrameWords(
                .vote,
                "vote request\(request.isTransfer ? " by transfer" : ""), log "
                    + request.logEnd.words, term)
        case .voteGranted: FrameWords(.vote, "vote granted", term)
        case .appendAccepted(let acceptance):
            FrameWords(.append, "accepted up to \(acceptance.match)", term)
        }
    }
}

extension BootstrapMessage {
    var words: String {
        switch self {
        case .hello: "hello"
        case .offer: "offer of a cluster id"
        case .accepted: "cluster id accepted"
        case .begin: "begin"
        case .established: "cluster established"
        }
    }
}

extension LogEnd {
    /// The index and term of a log's last entry, as text for the timeline.
    var words: String { index == .zero ? "0" : "\(index) of term \(term)" }
}

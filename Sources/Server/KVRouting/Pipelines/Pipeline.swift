// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Takes the replies to the client's requests that a ``Pipeline`` has sent.
protocol PipelineReceiver: AnyObject {
    /// The memory of the replies that it keeps.
    var byteCount: Int { get }

    func receive(_ reply: Reply, _ payload: UnsafeRawBufferPointer, for request: RoutedRequest)
}

/// Consecutive requests of one connection that run together, divided by group.
struct Pipeline {
    struct Part {
        let group: GroupNumber
        var requests: [RoutedRequest] = []
    }

    let operation: GroupOperation
    let owners: SlotOwners
    /// In ascending order of groups. A `PUBLISH` is in no part: it is sent after the pipeline.
    private(set) var parts: [Part] = []

    var router: ConnectionRouter { operation.router }
    var requests: [RoutedRequest] { operation.requests }

    static func start(
        _ requests: [RoutedRequest], _ method: PipelinePlanner.Method, on router: ConnectionRouter,
        _ table: RoutingTable
    ) {
        router.planner.noteStart(isPipeline: true)
        let mayRefuse: Bool = table.hasOutage || requests.contains(where: \.isOverdue)
        let live: [RoutedRequest] =
            mayRefuse ? requests.filter { !router.placer.refuseIfDown($0, table) } : requests
        let pipeline: Pipeline = Pipeline(router.openOperation(for: live), table.map.owners)
        guard !pipeline.parts.isEmpty else { return pipeline.end(after: 0) }
        switch method {
        case .read: ReadPipeline(pipeline).start()
        case .locked: LockedPipeline(pipeline).start()
        case .merged: MergedPipeline(pipeline: pipeline).start()
        }
    }

    private init(_ operation: GroupOperation, _ owners: SlotOwners) {
        (self.operation, self.owners) = (operation, owners)
        for (position, request) in operation.requests.enumerated() {
            request.position = position
            if case .slot(let slot) = request.target {
                add(request, to: owners[slot].group)
            } else if !request.isMessage {
                for group in request.groups(by: owners) { add(request, to: group) }
            }
        }
        parts.sort { $0.group < $1.group }
    }

    private mutating func add(_ request: RoutedRequest, to group: GroupNumber) {
        let index: Int = parts.firstIndex { $0.group == group } ?? parts.count
        if index == parts.count { parts.append(Part(group: group)) }
        parts[index].requests.append(request)
    }

    /// Asks a group how many of the first requests can run together without long replies or long scripts.
    /// - Parameter completion: Gets at least 1.
    func measure(
        _ part: Part, atMost replyBytes: Int = .max, on link: GroupLink?,
        completion: @escaping (Int) -> Void
    ) {
        let (measured, count): ([RoutedRequest], Int) = (
            part.requests.filter(\.mayHaveLongReply), requests.count
        )
        guard !measured.isEmpty else { return completion(count) }
        var writer: ByteWriter = ByteWriter()
        for request in measured {
            unsafe request.withCall { id, arguments in
                writer.write(UInt32(LogCommand.headerBytes + arguments.count))
                writer.write(id.logged)
                unsafe writer.bytes.append(contentsOf: arguments)
            }
        }
        let share: UInt32 = UInt32(min(replyBytes, PipelinePlanner.replyBytes / parts.count))
        operation.send(.other, .other(.measure(replyBytes: share)), writer.bytes, .none, on: link) {
            answer in
            let fitting: Int =
                if case .integer(let number) = answer.value { Int(max(0, number)) } else { 0 }
            completion(max(1, measured.dropFirst(fitting).first?.position ?? count))
        }
    }

    /// Ends a pipeline that has had no effect. The first request for the part that has failed then runs alone.
    func giveUp(at part: Part?) {
        (part?.requests ?? requests).first?.runsAlone = true
        router.planner.shorten(to: requests.count / 2)
        end(resuming: requests)
    }

    /// Ends a pipeline whose first requests have been answered, except for the messages among them.
    func end(after count: Int) {
        count == requests.count
            ? router.planner.noteSuccess(count: count)
            : router.planner.shorten(to: max(256, 2 * count))
        end(resuming: requests[..<count].filter(\.isMessage) + requests[count...])
    }

    func end(resuming unanswered: [RoutedRequest]) {
        operation.discard()
        operation.releaseHolders()
        router.links.contention.noteEnd(of: router.connection.id)
        router.attachments.breakAllChains()
        router.endOperation(resuming: unanswered)
    }
}

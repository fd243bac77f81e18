// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Answers `KV.REGION CHECK`: it tests this node's archive and its link to another cluster, and collects the other nodes' results.
///
/// A test can take longer than a request, so it runs in the background, and only one of each kind at a time.
final class NodeChecker {
    private let member: MemberState
    private unowned let calls: GroupCalls
    private let client: SourceClient
    /// The latest test of each kind, and the request that has started it.
    private var archive: (request: NodeCheckRequest, outcome: NodeCheck.Outcome)?
    private var link: (request: NodeCheckRequest, outcome: NodeCheck.Outcome)?

    /// In milliseconds. A store gives up earlier.
    private static var archiveTimeout: UInt64 { 300_000 }

    init(_ member: MemberState, _ calls: GroupCalls) {
        (self.member, self.calls) = (member, calls)
        client = SourceClient(member, calls, channel: RegionChannel.check)
    }

    /// Replies with a row for each node. That of a node that has not answered has only its id.
    func survey(_ request: NodeCheckRequest, _ answer: @escaping (KVReply) -> Void) {
        let nodes: [MemberID] = member.status?.configuration?.members.map(\.id) ?? []
        var rows: [[KVReply]] = nodes.map { [.text("node"), .number($0.rawValue)] }
        let all: Countdown = Countdown { answer(.array(rows.map { .array($0) })) }
        let asksOthers: Bool = member.view.supports(.release4Commands)
        for (index, node) in nodes.enumerated() where asksOthers || node == member.status?.member {
            calls.ask(.regionCheck(request), of: .directory, on: node, timeout: 1000, in: all) {
                if let check = $0?.decoded(as: NodeCheck.self) { rows[index] += check.fields }
            }
        }
        all.leave()
    }

    /// Starts the tests if the request is new, and returns their state.
    /// - Returns: nil while the node does not know the current users.
    func check(_ request: NodeCheckRequest) -> NodeCheck? {
        guard member.view.isServing else { return nil }
        let options: RegionOptions = member.options.region
        var check: NodeCheck = NodeCheck(
            password: password(saltedWith: request.token), hasTLS: options.hasTLS,
            hasProxyPort: options.hasProxyPort)
        check.hasSentinelPort = (member.locate?() ?? []).contains {
            $0.id == member.status?.member && $0.sentinelAddress != nil
        }
        if let test = options.testArchive {
            if archive?.request != request, archive?.outcome != .pending {
                archive = (request, .pending)
                test(
                    calls.awaitReply(timeout: Self.archiveTimeout) { [weak self] in
                        self?.archive?.outcome = Self.outcome(of: $0)
                    })
            }
            check.archive = archive?.request == request ? archive?.outcome ?? .pending : .pending
        }
        if let peer = request.peer, options.links != nil {
            if link?.request != request, link?.outcome != .pending {
                link = (request, .pending)
                testLink(to: peer, failures: [])
            }
            check.link = link?.request == request ? link?.outcome ?? .pending : .pending
        }
        return check
    }

    private static func outcome(of reply: KVReply?) -> NodeCheck.Outcome {
        guard case .error(let error) = reply else {
            return reply == .ok ? .ok : .failed("the store has not answered")
        }
        return .failed(error.message)
    }

    /// Tries every address, and one more because the connection of an earlier test may have been closed.
    private func testLink(to peer: RegionRecord.Peer, failures: [String]) {
        let addresses: [String] = member.options.region.addresses(of: peer)
        client.pause(until: 0)
        client.describe(peer.cluster, at: addresses) { [weak self] found in
            guard let self else { return }
            let failure: String =
                found.map { "an address leads to cluster \($0.cluster)" } ?? client.problem
                ?? "the cluster is busy"
            if found?.cluster == peer.cluster {
                link?.outcome = .ok
            } else if failures.count < addresses.count {
                testLink(to: peer, failures: failures + [failure])
            } else {
                let reasons: [String] = Set(failures.dropFirst() + [failure]).sorted()
                link?.outcome = .failed(reasons.prefix(3).joined(separator: "; "))
            }
        }
    }

    private func password(saltedWith token: [UInt8]) -> String {
        let (view, rules): (MemberView, UserRules) = (
            member.view, member.view.users.defaultUser.rules
        )
        let usesFile: Bool =
            rules.isOn && rules.acceptsAnything(nil) && !rules.acceptsAnything(PasswordHash(of: []))
        guard usesFile else { return "replicated" }
        guard let own = view.passwordAlias ?? view.password else { return "none" }
        return String(decoding: PasswordHash(of: token + own.digits).digits, as: UTF8.self)
    }
}

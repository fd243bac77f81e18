// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Sends one request at a time to another cluster, and pauses after a failure.
final class SourceClient {
    /// Why the latest request has failed; nil if it has succeeded.
    private(set) var problem: String?
    /// When a request last succeeded or the client was reset, in milliseconds.
    private(set) var lastContact: UInt64

    private let member: MemberState
    private unowned let calls: GroupCalls
    private let channel: GroupNumber
    private var skipsAddress: Bool = false
    /// `.max` while a request is in flight.
    private(set) var readyAt: UInt64 = 0

    /// Longer than the links wait for a silent connection.
    private static var timeout: UInt64 { 60_000 }

    init(_ member: MemberState, _ calls: GroupCalls, channel: GroupNumber) {
        (self.member, self.calls, self.channel, lastContact) = (member, calls, channel, member.now)
    }

    var isReady: Bool { member.now >= readyAt }

    func pause(until time: UInt64) { if readyAt != .max { readyAt = time } }

    func reset() { lastContact = member.now }

    /// Sends the next request to another address, because this one leads to the wrong cluster.
    func skipAddress() { skipsAddress = true }

    /// Asks for a cluster's description, and moves on to the next address if it is not the expected cluster.
    /// - Parameter cluster: nil to expect any primary.
    func describe(
        _ cluster: String?, at addresses: [String],
        completion: @escaping (ClusterDescription?) -> Void
    ) {
        send(.describe, to: addresses) {
            (try? $0.decoded() as ClusterDescription).flatMap { $0.isValid ? $0 : nil }
        } completion: { [weak self] result in
            let found: ClusterDescription? = try? result.get()
            if let found, cluster.map({ $0 != found.cluster }) ?? (found.record.phase != .primary) {
                self?.skipAddress()
            }
            completion(found)
        }
    }

    func send<Value>(
        _ request: ShipRequest, to addresses: [String], decode: @escaping ([UInt8]) -> Value?,
        completion: @escaping (Result<Value, KVError>) -> Void
    ) {
        guard isReady, let links = member.options.region.links else { return }
        readyAt = .max

        let finish: @Sendable (KVReply) -> Void = calls.awaitReply(timeout: Self.timeout) {
            [weak self] reply in
            guard let self else { return }
            if case .bytes(let bytes) = reply, let value = decode(bytes) {
                (readyAt, problem, lastContact) = (0, nil, member.now)
                return completion(.success(value))
            }
            let error: KVError =
                if case .error(let error) = reply { error } else {
                    KVError("ERR the other cluster has sent no valid reply")
                }
            let isBusy: Bool = error.text.starts(with: "BUSY ".utf8)
            if isBusy { lastContact = member.now }
            (readyAt, problem) = (member.now + 100, isBusy ? nil : Self.printable(error.text))
            completion(.failure(error))
        }
        links.send(
            .encoding(request), to: addresses, on: channel,
            skipsAddress: exchange(&skipsAddress, with: false), completion: finish)
    }

    private static func printable(_ text: [UInt8]) -> String {
        let sentence: ArraySlice<UInt8> =
            text.starts(with: "ERR ".utf8) ? text.dropFirst(4) : text[...]
        return String(
            decoding: sentence.prefix(400).map { 32..<127 ~= $0 ? $0 : UInt8(ascii: "?") },
            as: UTF8.self)
    }
}

extension ClusterDescription {
    fileprivate var isValid: Bool {
        RegionCommands.isClusterID(cluster) && record.epoch < Promotion.maximumEpoch
            && layout.groups.first == .directory
            && layout.groups.count <= ClusterMap.maximumGroups + 1
            && zip(layout.groups, layout.groups.dropFirst()).allSatisfy { $0 < $1 }
            && record.formerPrimaries.count <= RegionChannel.notices.count
            && record.formerPrimaries.allSatisfy {
                RegionCommands.isClusterID($0.cluster ?? "")
                    && $0.addresses.count <= RegionCommands.maximumAddresses
            }
            && record.lineage.predecessors.count <= Lineage.maximumCount
            && record.lineage.predecessors.allSatisfy(RegionCommands.isClusterID)
    }
}

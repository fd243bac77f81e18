// SPDX-License-Identifier: Apache-2.0

/// Keeps a member from starting on an old copy of its data directory, which lacks its later votes and acknowledged
/// writes.
///
/// A member announces its ``StartID``, and its peers remember the last one for as long as they run. The guard consults
/// only the peers that answer at once. A starting member cannot wait for the other peers, because they may be starting
/// too, and waiting for it.
package struct CopyGuard: Sendable {
    /// Asks the member at an address what it knows about a starting member. See ``Transport/inquire(at:about:)``.
    package typealias Inquire = @Sendable (_ address: String, _ about: MemberID) -> InquiryAnswer?

    /// The peer addresses to ask about this member's last start, besides those stored in the data directory.
    private let addresses: [String]
    private let tag: UInt32
    private let inquire: Inquire
    private let announce: @Sendable (StartID) -> Void

    /// Creates the guard that keeps a member from starting on a copy of its data directory.
    /// - Parameters:
    ///   - tag: A random number for this start.
    ///   - announce: Called with the id of this start, once it is durable, for the peers to remember.
    package init(
        _ configuration: NodeConfiguration, tag: UInt32, inquire: @escaping Inquire,
        announce: @escaping @Sendable (StartID) -> Void
    ) {
        addresses = configuration.initialMembers.map(\.address) + configuration.inquiryAddresses
        self.tag = tag
        self.inquire = inquire
        self.announce = announce
    }

    /// Checks that a locked data directory is not a copy, then records this start and announces it to the peers.
    /// - Parameter founding: The directory's owner; nil if it is new.
    /// - Throws: `.directoryUnusable` if the directory is a copy, which is then left unchanged. Also `.inputOutput`.
    /// - Returns: The start that was announced.
    @discardableResult
    func admit(_ founding: Founding?, in fileSystem: any FileSystem) throws(RaftError) -> StartID? {
        let record = try reporting { () throws(FileError) in try StartRecord(in: fileSystem) }
        if let names = record.conflict {
            throw Self.refusal(
                "another copy of the data directory was copied over \(fileSystem.location): it holds both "
                    + names.joined(separator: " and "))
        }
        guard let founding, founding.isEstablished else {
            // Record even the first start. If a copy of the directory from this run is later written over the
            // directory, the two start files then reveal that.
            if record.latest == nil { _ = record.advance(tag: tag) }
            return nil
        }
        let members = KnownMembers(of: founding.identity, in: fileSystem)
            .newest(since: founding.origin.step)
        let answers = ask(addresses + members.map(\.address), about: founding.identity)
        try Self.check(answers, founding.identity, record.latest, location: fileSystem.location)
        guard let start = record.advance(tag: tag) else { return nil }
        announce(start)
        return start
    }

    /// Asks each address once what it knows about the starting member, and also the addresses at which those peers have
    /// last seen the member.
    /// - Returns: The answers from the member's own cluster.
    private func ask(
        _ addresses: [String], about identity: Identity
    ) -> [(address: String, answer: InquiryAnswer)] {
        func answers(at addresses: Set<String>) -> [(address: String, answer: InquiryAnswer)] {
            addresses.sorted().compactMap { address in
                guard let answer = inquire(address, identity.member),
                    answer.responder.cluster == identity.cluster
                else { return nil }
                return (address, answer)
            }
        }
        let first = answers(at: Set(addresses))
        return first + answers(at: Set(first.compactMap(\.answer.address)).subtracting(addresses))
    }

    private static func check(
        _ answers: [(address: String, answer: InquiryAnswer)], _ identity: Identity,
        _ latest: StartID?, location: String
    ) throws(RaftError) {
        for (address, answer) in answers where answer.responder.member == identity.member {
            throw RaftError(
                .directoryUnusable,
                "\(identity) is already running at \(address), and \(location) is a copy of its "
                    + "data directory. Running a member twice can lose writes. To move the member, stop it "
                    + "before you copy the directory. " + Self.advice(for: location)
            )
        }
        for (_, answer) in answers.reversed() {
            guard let seen = answer.start, seen != latest, seen.count >= latest?.count ?? 0 else {
                continue
            }
            throw refusal(
                "\(location) is an old copy of the data directory of \(identity): its last start is "
                    + "\(latest?.description ?? "unknown"), but member \(answer.responder.member) has seen \(seen)"
            )
        }
    }

    /// The advice for an operator who has tried to start a member on a copy of its data directory.
    static func advice(for location: String) -> String {
        "To make an independent cluster from a copy, run DisasterRecovery in \(location)"
    }

    private static func refusal(_ finding: String) -> RaftError {
        RaftError(
            .directoryUnusable,
            "\(finding). Starting from it could lose votes and acknowledged writes. Use the directory "
                + "that the member last ran with. If that is lost, start with an empty directory and TCPTransport.join. "
                + "If the other members have no majority, run DisasterRecovery"
        )
    }
}

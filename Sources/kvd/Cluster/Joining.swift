// SPDX-License-Identifier: Apache-2.0

import KVWeb
import RESP
import Raft
import RaftTransport
import SwiftRaftPlatform

/// `kvd --join`: has a cluster take a process in as a member, unless its directory is one's already.
enum Joining {
    private static let patienceNanoseconds: UInt64 = 30_000_000_000
    private static let pauseMilliseconds = 300

    /// Which member the process is. Blocks until the cluster has said so.
    /// - Parameters:
    ///   - contacts: Peer addresses of members, any of which will do.
    ///   - signals: Whatever comes there ends the process.
    static func member(
        _ options: ServerOptions, _ tls: TLSContext?, through contacts: [String],
        unless signals: FileDescriptor
    ) throws(RaftError) -> MemberID {
        let files = POSIXFileSystem(directory: options.dataDirectory)
        let log = Log.shared
        if let stored = try StoredMember.read(from: files) {
            let others = contacts.filter { $0 != options.advertisedPeerAddress }
            try stored.checkCluster(at: others, for: files) {
                // The timeout is short, so that a member that is down does not delay a start.
                try? TCPInquiry.member(
                    at: $0, secret: options.clusterSecret, tls: tls, timeoutMilliseconds: 300
                ).member.cluster
            }
            return stored.member
        }
        // A contact does not check the host. The members check it only when they dial the new member.
        do throws(TLSError) {
            try tls?.checkCertificate(isValidFor: options.advertisedPeerAddress)
        } catch {
            throw RaftError(.invalidConfiguration, "cannot join a cluster: \(error)")
        }
        // Whoever can't have them after all would be a member that never comes.
        let ports = try Ports(options)
        defer { ports.close() }
        let end = SystemClock.monotonicNanoseconds() + patienceNanoseconds
        var problem = ""
        while SystemClock.monotonicNanoseconds() < end {
            for contact in contacts {
                do {
                    let invitation = try invitation(options, tls, from: contact)
                    try invitation.accept(in: files)
                    return invitation.member
                } catch let error as RaftError where error.code != .transport {
                    throw error
                } catch {
                    let isNews = problem != "\(error)"
                    problem = "\(error)"
                    // Trying again makes no password right.
                    if ["NOAUTH", "WRONGPASS", "NOPERM"].contains(where: { problem.hasPrefix($0) })
                    {
                        throw RaftError(
                            .invalidConfiguration,
                            "cannot join as user '\(options.joinUser)'; check --join-user and"
                                + " --password-file: \(problem)")
                    }
                    if isNews {
                        log.write(
                            .warning, "cannot join the cluster yet; will try again",
                            ["error": problem])
                    }
                }
            }
            let signal = try? signals.wait(
                for: .read, timeoutMilliseconds: pauseMilliseconds)
            if signal?.isEmpty == false {
                KVD.fail(.failure, "received a signal before the member had joined the cluster")
            }
        }
        throw RaftError(
            .transport,
            "could not join the cluster within "
                + "\(patienceNanoseconds / 1_000_000_000) s; last error: \(problem)")
    }

    /// Asks as a client, because `KV.MEMBER ADD` is subject to ACL rules and the audit log.
    private static func invitation(
        _ options: ServerOptions, _ tls: TLSContext?, from contact: String
    ) throws -> Invitation {
        let (peer, told) = try TCPInquiry.member(
            at: contact, secret: options.clusterSecret, tls: tls)
        guard let client = MemberAddresses(peer.member, contact: told).client else {
            throw MemberQuery.Failure(
                description: "the member at \(contact) did not report its client address"
                    + (told.isEmpty ? "" : ": \(told)"))
        }
        func ask(password: [UInt8]?) throws -> Value {
            try MemberQuery.ask(
                ["KV.MEMBER", "ADD", options.advertisedPeerAddress], at: client, tls: tls,
                login: password.map { (options.joinUser, $0) }, timeoutMilliseconds: 4000)
        }
        let reply: Value
        do {
            reply = try ask(password: options.password?.literal)
        } catch let error as MemberQuery.Failure
            where error.description.hasPrefix("WRONGPASS") && options.password?.spellings.count == 2
        {
            reply = try ask(password: options.password?.cleaned)
        }
        guard let parts = reply.elements, parts.count == 3, case .bulk(let bytes) = parts[2] else {
            throw MemberQuery.Failure(
                description: "\(client) sent an unexpected reply to KV.MEMBER ADD")
        }
        var reader = ByteReader(bytes)
        return try Invitation(from: &reader)
    }
}

/// The addresses that a member will listen on, kept until it does. Clients who try it are to go on to others meanwhile.
private struct Ports {
    private var reserved: [FileDescriptor] = []

    /// - Throws: `.transport` if somebody else has one.
    init(_ options: ServerOptions) throws(RaftError) {
        let addresses =
            [options.peerAddress, options.clientAddress] + (options.httpAddress.map { [$0] } ?? [])
        for address in addresses {
            do throws(SystemError) {
                reserved.append(try TCP.reserve(address))
            } catch {
                close()
                throw RaftError(.transport, "\(error)")
            }
        }
    }

    func close() { for address in reserved { address.close() } }
}

extension ServerOptions {
    /// Where to check that the data directory is not a copy, besides the addresses of the known members.
    var inquiryAddresses: [String] {
        switch role {
        case .founder: [advertisedPeerAddress]
        case .newcomer(let contacts): contacts + [advertisedPeerAddress]
        }
    }
}

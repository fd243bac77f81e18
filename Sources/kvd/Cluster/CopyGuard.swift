// SPDX-License-Identifier: Apache-2.0

import KVWeb
import Platform
import Raft
import RaftTransport

/// Keeps a copy of a member's directory from passing for the member, whose votes and confirmations it does not know.
///
/// A member tells the others its ``Start``, and they remember the last one for as long as they run. So this goes by who
/// answers: a start can't wait for the others, which may be waiting for it.
struct CopyGuard {
    private let options: ServerOptions
    private let tls: TLSContext?
    private let founding: Founding

    /// Asks the others, and counts this start. Blocks.
    /// - Returns: What to tell the others; nil for a directory that is new, damaged or another member's, which the node
    ///   will say.
    /// - Throws: `.directoryUnusable` for a copy; as `Storage.lock`.
    static func start(
        of member: MemberID, _ options: ServerOptions, _ tls: TLSContext?
    ) throws(RaftError) -> Start? {
        let files = POSIXFileSystem(directory: options.dataDirectory)
        try Storage.lock(files)
        defer { Storage.unlock(files) }
        let log = Log(level: options.logLevel, format: options.logFormat)
        let founding = try? Founding.load(from: files) {
            log.write(.warning, "\(NodeEvent.diskTrouble($0))")
        }
        let starts = Start.all(in: files)
        guard starts.count <= 1 else {
            throw refusal(
                "\(options.dataDirectory) has a copy laid over it, as it holds "
                    + starts.map(\.name).joined(separator: " and "))
        }
        guard let founding, founding.isEstablished, founding.identity.member == member else {
            // Else a copy from the first run would leave no trace where it is laid.
            if starts.isEmpty { _ = try? Start(after: nil, in: files) }
            return nil
        }
        try CopyGuard(options: options, tls: tls, founding: founding).check(starts.first)
        // A disk that can't count must not make the others expect more of it than it has.
        return (try? Start(after: starts.first, in: files)) ?? starts.first
    }

    private func check(_ last: Start?) throws(RaftError) {
        let identity = founding.identity
        let named =
            switch options.role {
            case .founder(_, let members): members.map(\.address)
            case .newcomer(let contacts): contacts
            }
        let others = Set(founding.origin.members.map(\.address) + named)
            .subtracting([options.advertisedPeerAddress])
        var ownAddresses: Set = [options.advertisedPeerAddress]
        var later: (witness: MemberID, start: Start)?
        for address in others.sorted() {
            guard let (witness, heard) = options.inquire(at: address, about: identity.member, tls),
                witness.cluster == identity.cluster
            else { continue }
            if witness.member == identity.member { ownAddresses.insert(address) }
            guard let start = heard.split(separator: " ").compactMap(Start.init(name:)).first else {
                continue
            }
            if let peer = MemberAddresses(identity.member, contact: heard).peer {
                ownAddresses.insert(peer)
            }
            if start != last, start.count >= last?.count ?? 0 { later = (witness.member, start) }
        }
        let own = Introduction(cluster: identity.cluster, member: identity.member)
        for address in ownAddresses.sorted() where options.inquire(at: address, tls)?.member == own
        {
            throw RaftError(
                .directoryUnusable,
                "\(identity) runs already, at \(address): \(options.dataDirectory) is a copy of its "
                    + "directory, and two of one member lose writes. To move the member, stop it and copy "
                    + "the directory then; to try something on its data, use kvcli snapshot save and restore"
            )
        }
        guard let later else { return }
        throw Self.refusal(
            "\(options.dataDirectory) is an old copy: it knows \(last?.name ?? "no start") of "
                + "\(identity), and member \(later.witness) has seen \(later.start.name)")
    }

    private static func refusal(_ finding: String) -> RaftError {
        RaftError(
            .directoryUnusable,
            "\(finding). It would forget votes and writes: start the member with the directory that it "
                + "had last. If that is lost, keep this one, and use an empty one and --join; or, without "
                + "a majority of others, kvd recover")
    }
}

/// The latest start on a directory: the name of an empty file there, which can be neither torn nor damaged.
struct Start: Equatable {
    let count: UInt32
    /// Drawn anew each time: tells apart copies that were started equally often.
    private let tag: String

    var name: String { "start-\(count)-\(tag)" }

    init?(name: Substring) {
        let parts = name.split(separator: "-")
        guard parts.count == 3, parts[0] == "start", let count = UInt32(parts[1]), count < .max
        else { return nil }
        self.count = count
        tag = String(parts[2])
    }

    /// Counts one more, durably.
    init(after last: Start?, in files: POSIXFileSystem) throws(FileError) {
        count = (last?.count ?? 0) + 1
        tag = SystemRandom.hexadecimal(byteCount: 4)
        if let last {
            try files.rename(last.name, to: name)
        } else {
            files.close(try files.open(name, .create))
        }
        try files.syncDirectory("")
    }

    /// Those that a directory names: one, unless it is new or a mixture.
    static func all(in files: POSIXFileSystem) -> [Start] {
        ((try? files.list("")) ?? []).sorted().compactMap { Start(name: $0[...]) }
    }
}

extension ServerOptions {
    /// As ``TCPInquiry``; nil if no answer comes at once: where nobody is, a start is not to take long.
    func inquire(
        at address: String, about subject: MemberID? = nil, _ tls: TLSContext?
    ) -> (member: Introduction, contact: String)? {
        try? TCPInquiry.member(
            at: address, about: subject, secret: clusterSecret, tls: tls, timeoutMilliseconds: 300)
    }
}

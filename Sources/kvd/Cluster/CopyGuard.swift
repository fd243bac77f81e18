// SPDX-License-Identifier: Apache-2.0

import Platform
import Raft
import RaftTransport

/// Keeps a copy of a member's directory from passing for the member, whose votes and confirmations it does not know.
///
/// A directory counts its lives in the name of an empty file, which can be neither torn nor damaged. A member tells the
/// others which one it is in, and they remember that for as long as they run. So this goes by who answers: a start can't
/// wait for the others, which may be waiting for it.
struct CopyGuard {
    private let options: ServerOptions
    private let tls: TLSContext?
    private let files: POSIXFileSystem
    private let founding: Founding

    private static let prefix = "life-"

    /// Asks the others, and counts this start. Blocks.
    /// - Returns: What to tell the others, as a word of the member's contact; nil for a directory that is new, in use or
    ///   not this member's, which the node will say.
    /// - Throws: `.directoryUnusable` for a copy.
    static func beginLife(
        of member: MemberID, _ options: ServerOptions, _ tls: TLSContext?
    ) throws(RaftError) -> String? {
        let files = POSIXFileSystem(directory: options.dataDirectory)
        guard Files.isDirectory(options.dataDirectory), (try? Storage.lock(files)) != nil else {
            return nil
        }
        defer { Storage.unlock(files) }
        let log = Log(level: options.logLevel, format: options.logFormat)
        let founding = try? Founding.load(from: files) {
            log.write(.warning, "\(NodeEvent.diskTrouble($0))")
        }
        guard let founding, founding.isEstablished, founding.identity.member == member,
            let names = try? files.list("")
        else { return nil }
        let last = life(among: names)
        let copyGuard = CopyGuard(options: options, tls: tls, files: files, founding: founding)
        try copyGuard.requireNoTwin()
        try copyGuard.requireNoLife(after: last)
        // A disk that can't count must not make the others expect more of it than it has.
        return name(of: (try? copyGuard.countLife(after: last)) ?? last)
    }

    private func requireNoTwin() throws(RaftError) {
        let identity = founding.identity
        let own = Introduction(cluster: identity.cluster, member: identity.member)
        let addresses = founding.origin.members.filter { $0.id == identity.member }.map(\.address)
        for address in Set(addresses + [options.advertisedPeerAddress]).sorted()
        where options.inquire(at: address, tls)?.member == own {
            throw RaftError(
                .directoryUnusable,
                "\(identity) runs already, at \(address): \(options.dataDirectory) is a copy of its "
                    + "directory, and two of one member lose writes. To move the member, stop it and copy "
                    + "the directory then; to try something on its data, use kvcli snapshot save and restore"
            )
        }
    }

    private func requireNoLife(after last: UInt32) throws(RaftError) {
        let identity = founding.identity
        let named =
            switch options.role {
            case .founder(_, let members): members.map(\.address)
            case .newcomer(let contacts): contacts
            }
        let addresses = Set(founding.origin.members.map(\.address) + named)
        for address in addresses.subtracting([options.advertisedPeerAddress]).sorted() {
            guard let told = options.inquire(at: address, about: identity.member, tls),
                told.member.cluster == identity.cluster,
                Self.life(among: told.contact.split(separator: " ").map(String.init)) > last
            else { continue }
            throw RaftError(
                .directoryUnusable,
                "\(options.dataDirectory) is an old copy: member \(told.member.member) has seen a later "
                    + "start of \(identity), whose votes and writes this one would forget. Start it with the "
                    + "directory that it had last; if that is lost, with an empty one and --join")
        }
    }

    private func countLife(after last: UInt32) throws(FileError) -> UInt32 {
        guard last < .max else { return last }
        if last == 0 {
            files.close(try files.replace(Self.name(of: 1)))
        } else {
            try files.rename(Self.name(of: last), to: Self.name(of: last + 1))
        }
        try files.syncDirectory("")
        return last + 1
    }

    private static func name(of life: UInt32) -> String { "\(prefix)\(life)" }

    /// The latest that is named; zero if none is.
    private static func life(among names: [String]) -> UInt32 {
        names.filter { $0.hasPrefix(prefix) }.compactMap { UInt32($0.dropFirst(prefix.count)) }
            .max() ?? 0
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

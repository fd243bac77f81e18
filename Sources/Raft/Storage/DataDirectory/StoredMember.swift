// SPDX-License-Identifier: Apache-2.0

/// The member that a data directory belongs to.
public struct StoredMember: Hashable, Sendable, CustomStringConvertible {
    let identity: Identity
    /// Whether the directory has an older format, which the next start migrates.
    public let needsMigration: Bool

    /// The member's id.
    public var member: MemberID { identity.member }
    /// The member's cluster.
    public var cluster: ClusterID { identity.cluster }
    /// A phrase such as "member 2 of cluster …".
    public var description: String { identity.description }

    init(_ identity: Identity, needsMigration: Bool = false) {
        self.identity = identity
        self.needsMigration = needsMigration
    }

    /// Reads the owner of a data directory, which may be in use. Blocks, and changes nothing.
    /// - Parameter fileSystem: The data directory.
    /// - Throws: `.logDamaged` if the directory's identity file is damaged or lost,
    ///   `.invalidConfiguration` if this release cannot read it, `.directoryUnusable` or
    ///   `.inputOutput`.
    /// - Returns: The owner, or `nil` if no member has finished bootstrapping or joining there.
    public static func read(from fileSystem: any FileSystem) throws(RaftError) -> StoredMember? {
        guard let founding = try Founding.read(from: fileSystem), founding.isEstablished else {
            return nil
        }
        return StoredMember(founding.identity, needsMigration: founding.isLegacy)
    }

    /// Checks that a node could lock a data directory now. A missing directory is created.
    /// - Parameter fileSystem: The data directory.
    /// - Throws: `.directoryLocked`, `.directoryUnusable`, `.noSpace` or `.inputOutput`.
    public static func checkAccess(to fileSystem: any FileSystem) throws(RaftError) {
        try Storage.lock(fileSystem)
        Storage.unlock(fileSystem)
    }

    /// Checks that the addresses through which this member was told to join are of its own cluster.
    ///
    /// The check fails only if most of the addresses, and all that answer, are of other clusters. So
    /// one member that lost its disk and bootstrapped again cannot keep the others from starting.
    /// - Parameters:
    ///   - addresses: The transport addresses of other members.
    ///   - fileSystem: This member's data directory, for the error message.
    ///   - clusterAt: Returns the cluster of the member at an address, or `nil` if there is no answer.
    /// - Throws: `.foreignCluster`.
    public func checkCluster(
        at addresses: [String], for fileSystem: any FileSystem, clusterAt: (String) -> ClusterID?
    ) throws(RaftError) {
        var foreign: [String] = []
        for address in addresses {
            guard let other = clusterAt(address) else { continue }
            guard other != cluster else { return }
            foreign.append("\(address) belongs to cluster \(other)")
        }
        guard foreign.count > addresses.count / 2 else { return }
        throw RaftError(
            .foreignCluster,
            "\(fileSystem.location) holds the data of \(self), but "
                + foreign.joined(separator: ", ")
                + ". If a member there has lost its disk, stop that member, start this one, and have that "
                + "member join again with an empty directory. To join the other cluster, choose another directory"
        )
    }
}

// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// What a front end knows about the member. The back end sends a new copy whenever it changes.
package struct MemberView {
    /// The users as of the last applied entry.
    package var users = UserTable.empty
    /// The default user's password from the member's settings.
    package var password: PasswordHash?
    /// See ``GatewayOptions/passwordAlias``.
    package var passwordAlias: PasswordHash?
    var maximumClients: Int
    /// The setting `proto-max-bulk-len`. See ``maximumValueBytes``.
    var configuredValueBytes: Int = .max
    /// False while data commands are refused: during startup, and during a ``diversion``.
    package var isServing = false
    /// The error that sends clients to another member, while this one cannot serve them.
    package var diversion: String?
    /// The error for commands that need the current state, while the member is halted.
    var haltError: String?
    /// The store's `ClockSetting.lead`.
    package var clockLead: Int64 = 0
    /// True once the member is shutting down.
    package var isRetiring = false
    /// True while another region has taken over from this one.
    package var isSuperseded: Bool = false
    /// Set while this cluster, a former primary, sends its clients to another.
    package var successor: Successor?
    package var machineVersion: MachineVersion
    package var isLeader = false
    var observation = ObservationSettings()
    /// True once the member has applied all of its own log that it knows to be committed.
    package var hasReplayedLog = false
    /// The commands that `CLIENT PAUSE` suspends; nil if there is no pause.
    var pause: ClientPause?
    /// True while clients track keys and the member cannot confirm that its state is current; see ``ContactMonitor``.
    var isCutOff = false
    /// Both are nil unless the cluster is sharded.
    package var shards: (any ShardLayout)?
    package var definitions: Definitions?
    /// The version of the definitions that ``users`` belong to. A data group may have supplied newer ones than the directory.
    package var usersVersion: UInt64 = 0

    var isSharded: Bool { shards != nil }

    /// The user of connections that have not authenticated; nil if they have to.
    var anonymousUser: User? {
        let user = users.defaultUser
        return user.rules.isOn && user.rules.acceptsAnything(password) ? user : nil
    }

    /// The version of Redis whose commands clients can use. Client libraries choose their features by it.
    var redisVersion: String { supports(StoreFeature.redis8Commands.version) ? "8.8.0" : "7.0.15" }

    /// The error for data commands while the member is not serving.
    package var unavailableError: String { diversion ?? ErrorText.loading }

    /// True if all members support a machine version. Until then, a member without it would stop at its commands.
    package func supports(_ version: MachineVersion) -> Bool { machineVersion >= version }
}

/// What the gateway asks about the groups of a sharded cluster. It is immutable.
package protocol ShardLayout: AnyObject, Sendable {
    /// True once the directory has ``StoreFeature/shardedDatabases``.
    var supportsDatabases: Bool { get }

    func owner(of slot: UInt16) -> GroupNumber

    /// The nodes to send a group's requests to, the best first; nil if there is no such group.
    func replicas(of group: GroupNumber) -> [MemberID]?

    /// The role of this node as cluster clients see it.
    func role(offset: UInt64) -> ReplicationRole
}

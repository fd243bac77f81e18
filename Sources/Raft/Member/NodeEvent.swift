// SPDX-License-Identifier: Apache-2.0

/// Something worth a line in a log.
public enum NodeEvent: Sendable, CustomStringConvertible {
    /// The directory was read; entries up to the index are there.
    case recovered(lastIndex: LogIndex, term: Term)
    /// Waiting for these members to found the cluster with.
    case waitingForMembers([MemberID])
    /// The cluster is founded with a backup, whose state stands for the entries up to the index.
    case beginsWithBackup(through: LogIndex)
    /// The node was told other members or addresses than its group has, which count.
    case initialMembersIgnored([Peer])
    /// These are the members since that entry.
    case membersChanged(Configuration, at: LogIndex)
    /// The others have removed the node's member in that entry: the node ends in a moment.
    case removed(since: LogIndex)
    /// The cluster was founded, or taken part in again.
    case joined(ClusterID)
    /// The node serves: commands and reads are accepted from now on.
    case ready
    /// Role, term or leader changed.
    case roleChanged(RoleState)
    /// A connection to or from a member was refused or ended, and why; each reason is told once.
    case refused(MemberID?, String)
    /// A disk operation failed that the node can do without for now.
    case diskTrouble(String)
    /// The disk has made nothing durable for so long: the node has no part in any write until it does.
    case diskSilent(Interval)
    /// The disk answers again, after so long.
    case diskAnswers(after: Interval)
    /// The disk has no more than so many bytes left: soon it is full.
    case diskFillsUp(Int)
    /// The disk is full: the node goes on, and if it leads, nothing that makes the data grow is to be proposed.
    case diskFull
    /// The disk has room again.
    case diskHasRoom
    /// A snapshot stands for the entries up to the index; it has so many bytes.
    case snapshotTaken(through: LogIndex, Int)
    /// So much has changed while a snapshot was written that the state machine could not keep it all.
    case snapshotGivenUp
    /// The member was so far behind that it has been sent a state: it goes on from there.
    case snapshotInstalled(through: LogIndex)
    /// What the member's state was made of is damaged, and it waits for a state from the leader that stands for the
    /// entries up to the index.
    case stateMissing(after: LogIndex)
    /// Members that have applied the same entries have not the same state: a fault of the state machine, or of a
    /// machine.
    case statesDiffer(Divergence)
    /// Something about clocks.
    case clock(ClockEvent)
    /// This machine version is in force from the entry after this one on; told again when a start comes by it.
    case machineVersionRose(MachineVersion, at: LogIndex)

    /// One line.
    public var description: String {
        switch self {
        case .recovered(let index, let term): "recovered the log up to \(index), term \(term)"
        case .waitingForMembers(let members):
            "waiting for members "
                + members.map(\.description).joined(separator: ", ")
                + " to found the cluster"
        case .beginsWithBackup(let index):
            "to found a new cluster with the backup of the state after entry \(index)"
        case .initialMembersIgnored(let members):
            "the initial members given count no more, as the cluster has members of its own: "
                + members.map { "\($0.id)=\($0.address)" }.joined(separator: ",")
        case .membersChanged(let configuration, let index):
            "the members are \(configuration) since entry \(index)"
        case .removed(let index):
            "removed from the cluster by entry \(index): ends in a moment"
        case .joined(let cluster): "member of cluster \(cluster)"
        case .ready: "ready"
        case .roleChanged(let state):
            "\(state.role) in term \(state.term), "
                + (state.leader.map { "leader \($0)" } ?? "no leader known")
        case .refused(let member, let why):
            (member.map { "member \($0)" } ?? "a peer") + " refused: \(why)"
        case .diskTrouble(let what): "disk trouble: \(what)"
        case .diskSilent(let time):
            "the disk has not answered for \(time.nanoseconds / 1_000_000) ms: nothing is written"
                + " here until it does"
        case .diskAnswers(let time):
            "the disk answers again, after \(time.nanoseconds / 1_000_000) ms"
        case .diskFillsUp(let freeBytes):
            "the disk fills up: \(freeBytes >> 20) MiB are left; once it is full, nothing is taken that"
                + " makes the data grow"
        case .diskFull:
            "the disk is full: until there is room again, nothing is taken that makes the data grow;"
                + " free some space, or delete data"
        case .diskHasRoom: "the disk has room again"
        case .snapshotTaken(let index, let byteCount):
            "snapshot of the state after entry \(index): \(byteCount) bytes"
        case .snapshotGivenUp:
            "a snapshot is given up: too much has changed while it was written; if need be, commands wait"
                + " for the next"
        case .snapshotInstalled(let index):
            "goes on from a snapshot of the state after entry \(index) that another member has sent"
        case .stateMissing(let index):
            "has no whole state of the group: waits for the leader to send one, after entry \(index) or"
                + " later, and takes no part until then"
        case .statesDiffer(let divergence): divergence.description
        case .clock(let event): event.description
        case .machineVersionRose(let version, let index):
            "machine version \(version) is in force since entry \(index)"
        }
    }
}

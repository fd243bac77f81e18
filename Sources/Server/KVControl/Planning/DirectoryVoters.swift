// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Chooses which nodes vote in the directory. It owns nothing.
struct DirectoryVoters {
    /// One step of healing.
    enum Step: Equatable {
        case record(DirectoryChange)
        case change([MembershipChange])
    }

    /// Two voters survive no more failures than three of which one is dead.
    private static var minimumCount: Int { 3 }
    /// Further nodes join as learners. More voters would only slow the directory down.
    static var maximumCount: Int { 7 }

    let voters: [MemberID]
    private let map: ClusterMap
    private let absent: Set<MemberID>

    init(_ voters: [MemberID], in map: ClusterMap, absent: Set<MemberID>) {
        (self.voters, self.map, self.absent) = (voters, map, absent)
    }

    /// The learner that should get the vote of a voter: one from the zone with the fewest other voters.
    func successor(of voter: MemberID) -> MemberID? {
        map.nodes.filter { !voters.contains($0.id) && !absent.contains($0.id) && !$0.isDraining }
            .map(\.id)
            .min { neighbors(of: $0, except: voter) < neighbors(of: $1, except: voter) }
    }

    /// A dead voter that no learner can replace loses its vote until it returns, so that the others can survive another failure.
    /// - Parameter mayShrink: False until the map can record who is owed a vote.
    func nextStep(dead: [MemberID], mayShrink: Bool) -> Step? {
        if let node = map.nodes.first(where: { $0.isOwedVote == true && !absent.contains($0.id) }) {
            return voters.contains(node.id) || voters.count >= Self.maximumCount
                ? .record(.nodeOwedVote(node.id, false)) : .change([.promote(node.id)])
        }
        if let (voter, learner) = exchange(dead: dead) {
            return .change([.demote(voter), .promote(learner)])
        }
        guard mayShrink, voters.count > Self.minimumCount,
            let node = map.nodes.first(where: { dead.contains($0.id) && voters.contains($0.id) })
        else { return nil }
        return node.isOwedVote == true
            ? .change([.demote(node.id)]) : .record(.nodeOwedVote(node.id, true))
    }

    /// One exchange that replaces a dead voter, or spreads the voters better over the zones.
    func exchange(dead: [MemberID]) -> (voter: MemberID, learner: MemberID)? {
        let crowded: [MemberID] = voters.sorted {
            neighbors(of: $0, except: $0) > neighbors(of: $1, except: $1)
        }
        for voter in voters.filter(dead.contains) + crowded {
            guard let learner = successor(of: voter) else { return nil }
            if dead.contains(voter)
                || neighbors(of: learner, except: voter) < neighbors(of: voter, except: voter)
            {
                return (voter, learner)
            }
        }
        return nil
    }

    /// The number of voters in a node's zone, without one of them.
    private func neighbors(of node: MemberID, except voter: MemberID) -> Int {
        guard let zone = map.node(node)?.zone, !zone.isEmpty else { return 0 }
        return voters.count { $0 != voter && map.node($0)?.zone == zone }
    }
}

extension Configuration {
    /// The voters once all changes in progress are complete.
    var futureVoters: [MemberID] { (change?.voters ?? voters) + joining }
}

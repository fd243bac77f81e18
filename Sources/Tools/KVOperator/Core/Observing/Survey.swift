// SPDX-License-Identifier: Apache-2.0

/// What the running kvd processes have reported in one reconciliation.
struct Survey {
    struct Answer {
        let ordinal: Int
        var report: NodeReport
    }

    struct Failure: Error {
        /// Continues a sentence about the pod.
        let text: String
        /// True if the pod has refused the operator's login, or the TLS handshake has failed.
        var isDenial: Bool = false
    }

    var answers: [Answer] = []
    /// Why a pod has not answered, by ordinal.
    var failures: [Int: Failure] = [:]
    /// The leader's map; nil for an unsharded cluster.
    var map: GroupMap?
    /// Whether each member may stop, by ordinal.
    var verdicts: [Int: StopVerdict] = [:]
    /// True if a pod runs release 0.3.0 or an earlier one, which lack that route.
    var hasPodWithoutCanStop: Bool = false
    /// Each group's highest commit index when the survey began.
    private var targets: [Int: Int] = [:]

    /// The leader of the directory, or of the only group.
    var leader: Answer? {
        answers.filter(\.report.isLeader).max { $0.report.term < $1.report.term }
    }

    /// The pods that have not applied everything that was committed when the survey began.
    var lagging: [Int] {
        answers.filter { !$0.report.replicas.allSatisfy(hasCaughtUp) }.map(\.ordinal)
    }

    func report(of ordinal: Int) -> NodeReport? { answers.first { $0.ordinal == ordinal }?.report }

    func hasCaughtUp(_ replica: NodeReport.Replica) -> Bool {
        replica.appliedIndex >= targets[replica.group, default: 0]
    }

    /// Fixes the indexes that replicas must reach. Under load, a follower is always a little behind the current ones.
    mutating func fixTargets() {
        for replica in answers.flatMap(\.report.replicas) {
            targets[replica.group] = max(targets[replica.group, default: 0], replica.commitIndex)
        }
    }
}

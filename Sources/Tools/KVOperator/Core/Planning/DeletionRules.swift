// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Carries out `deletionPolicy: Delete`. With `Retain` there is no finalizer, so deleting needs no operator.
struct DeletionRules {
    let seen: Observation

    private var finalizer: JSON { .string(KvdCluster.finalizer) }
    private var hasFinalizer: Bool { seen.cluster.finalizers.contains(finalizer) }

    func updateFinalizer() -> [Progress] { setFinalizer(seen.cluster.deletesVolumes) }

    /// The next step for a resource that is being deleted.
    func cleanUp() -> [Progress] {
        // A resource may have been created by mistake over the volumes of another cluster.
        let own: Claim? = seen.claims.first {
            !$0.object.isBeingDeleted && seen.cluster.clusterID != nil
                && ($0.clusterID == nil || $0.clusterID == seen.cluster.clusterID)
        }
        // `--cascade=orphan` keeps the pods. The garbage collector removes its finalizer after the references.
        let keepsPods: Bool =
            seen.cluster.finalizers.contains("orphan")
            || seen.statefulSet.isPresent && !seen.ownsStatefulSet
        guard hasFinalizer, seen.cluster.deletesVolumes, !keepsPods, let own else {
            return setFinalizer(false)
        }
        return [.step(.deleting, "deleting claim \(own.name)", .delete(.claim, object: own.object))]
    }

    private func setFinalizer(_ isWanted: Bool) -> [Progress] {
        guard isWanted != hasFinalizer else { return [] }
        let others: [JSON] = seen.cluster.finalizers.filter { $0 != finalizer }
        let patch: JSON = [
            "metadata": ["finalizers": .array(others + (isWanted ? [finalizer] : []))]
        ]
        return [
            .step(
                .configuring, "\(isWanted ? "adding" : "removing") the finalizer",
                .patch(.cluster, object: seen.cluster.object, patch))
        ]
    }
}

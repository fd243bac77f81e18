// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Creates and updates the objects that a `KvdCluster` owns.
///
/// The API server and its webhooks add fields, so an object never equals its manifest. The applier
/// remembers what each write has produced, and writes again only if the manifest or the object changes.
struct ManifestApplier {
    private var results: [String: (manifest: Manifest, result: JSON)] = [:]
    private var mayHavePodMonitor: Bool = true

    /// - Returns: True if the StatefulSet has changed, so that the observation is out of date.
    /// - Throws: A ``Progress`` if an object belongs to something else, or a ``RequestFailure``.
    mutating func apply(_ manifests: Manifests, _ seen: Observation, _ writer: APIWriter) throws
        -> Bool
    {
        var hasChanged: Bool = false
        for manifest in manifests.all {
            let observed: [Kind: JSON] = [
                .statefulSet: seen.statefulSet, .configMap: seen.configMap,
            ]
            let isNew: Bool = try apply(manifest, to: observed[manifest.kind], writer)
            if manifest.kind == .statefulSet { hasChanged = isNew }
        }
        return hasChanged
    }

    /// Creates, updates or deletes the PodMonitor. A cluster runs without it, so a refusal stops nothing else.
    /// - Returns: What the user has to do about a refusal.
    mutating func applyPodMonitor(_ manifests: Manifests, _ seen: Observation, _ writer: APIWriter)
        throws -> [Progress]
    {
        let name: String = seen.cluster.name
        do {
            if let manifest = manifests.podMonitor {
                mayHavePodMonitor = true
                _ = try apply(manifest, to: nil, writer)
            } else if mayHavePodMonitor {
                let old: JSON = try writer.api.get(Kind.podMonitor.path(in: writer.namespace, name))
                if old.controller["uid"] == seen.cluster.object.uid {
                    try writer.delete(.podMonitor, old)
                }
                mayHavePodMonitor = false
            }
            return []
        } catch let obstacle as Progress {
            return [obstacle]
        } catch let failure as RequestFailure where [.notFound, .refused].contains(failure.cause) {
            guard manifests.podMonitor != nil else { return [] }
            let advice: String =
                failure.cause == .notFound
                ? "install the Prometheus Operator, or remove spec.podMonitor" : failure.description
            return [.stalled(.refused, "cannot create PodMonitor \(name): \(advice)")]
        }
    }

    /// - Parameter observed: The object, if this reconciliation has read it already.
    /// - Returns: True if the object has changed.
    private mutating func apply(_ manifest: Manifest, to observed: JSON?, _ writer: APIWriter)
        throws -> Bool
    {
        let path: String = manifest.kind.path(in: writer.namespace, manifest.name)
        let current: JSON = try observed ?? writer.api.get(path)
        let before: JSON = manifest.managedPart(of: current)
        if let known = results[path], known == (manifest, before) { return false }
        let object: JSON = try manifest.applied(to: current)
        let after: JSON = manifest.managedPart(
            of: try current.isPresent
                ? writer.update(manifest.kind, object) : writer.create(manifest.kind, object))
        results[path] = (manifest, after)
        return after != before
    }
}

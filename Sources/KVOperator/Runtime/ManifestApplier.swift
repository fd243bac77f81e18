// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Creates and updates the objects that a `KvdCluster` owns.
///
/// The API server and its webhooks add fields, so an object never equals its manifest. The applier
/// remembers what each write has produced, and writes again only if the manifest or the object changes.
struct ManifestApplier {
    private var results: [String: (manifest: Manifest, result: JSON)] = [:]

    /// - Returns: True if the StatefulSet has changed, so that the observation is out of date.
    /// - Throws: A ``Progress`` if an object belongs to something else, or a ``RequestFailure``.
    mutating func apply(_ manifests: Manifests, _ seen: Observation, _ writer: APIWriter) throws
        -> Bool
    {
        var hasChanged: Bool = false
        for manifest in manifests.all {
            let (kind, name): (Kind, String) = (manifest.kind, manifest.name)
            let path: String = kind.path(in: writer.namespace, name)
            let observed: [Kind: JSON] = [
                .statefulSet: seen.statefulSet, .configMap: seen.configMap,
            ]
            let current: JSON = try observed[kind] ?? writer.api.get(path)
            let before: JSON = manifest.managedPart(of: current)
            if let known = results[path], known == (manifest, before) { continue }
            let object: JSON = try manifest.applied(to: current)
            let after: JSON = manifest.managedPart(
                of: try current.isPresent
                    ? writer.update(kind, object) : writer.create(kind, object))
            results[path] = (manifest, after)
            if kind == .statefulSet { hasChanged = after != before }
        }
        return hasChanged
    }
}

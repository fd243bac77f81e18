// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The fields that the operator sets in one object.
struct Manifest: Equatable {
    let kind: Kind
    let name: String
    let labels: JSON
    let owner: JSON
    /// Fields of the object's `spec`, or of a ConfigMap's `data`. A null field is removed.
    let content: JSON
    /// The user's `annotations`, `labels` and `spec` fields. They are removed when the user removes them.
    var extras: JSON = .null

    /// The annotation that lists the extras of the last update.
    private static let extrasKey: String = "\(Kind.group)/managed-fields"

    private var section: String { kind == .configMap ? "data" : "spec" }

    /// The parts of an object that a manifest can change.
    func managedPart(of object: JSON) -> JSON {
        [object.uid, object.labels, object.annotations, object.controller, object[section]]
    }

    /// Sets the fields in an object, and keeps its other fields.
    /// - Parameter current: The object with this name, or null.
    /// - Throws: If the object belongs to something else.
    func applied(to current: JSON) throws(Progress) -> JSON {
        var object: JSON = current
        if current.controller["uid"] != owner["uid"] {
            let isOfThisCluster: Bool = ["name", "instance"].allSatisfy {
                current.labels["app.kubernetes.io/\($0)"] == labels["app.kubernetes.io/\($0)"]
            }
            guard !current.isPresent || isOfThisCluster && !current.controller.isPresent else {
                throw .stalled(.nameInUse, "\(kind.rawValue) \(name) belongs to something else")
            }
            let owners: [JSON] = current["metadata"]["ownerReferences"].elements
            object["metadata"]["ownerReferences"] = .array(owners + [owner])
        }
        let previous: JSON =
            current.annotations[Self.extrasKey].asString.flatMap { JSON(parsing: $0.utf8) } ?? .null
        var record: JSON = .null
        func withExtras(_ part: String, _ fields: JSON) -> JSON {
            var result: JSON = fields
            for name in previous[part].elements { result[name.plainText] = .null }
            let names: [JSON] = extras[part].normalized.fields.map { .string($0.name) }
            if !names.isEmpty { record[part] = .array(names) }
            return result.merging(extras[part].normalized)
        }
        object["metadata"]["name"] = "\(name)"
        object["metadata"]["labels"] = withExtras("labels", current.labels).merging(labels)
        object[section] = withExtras("spec", current[section]).merging(content)
        var annotations: JSON = withExtras("annotations", current.annotations)
        annotations[Self.extrasKey] = .when(record.isPresent, .string(record.text()))
        object["metadata"]["annotations"] = annotations
        return kind.object(object)
    }
}

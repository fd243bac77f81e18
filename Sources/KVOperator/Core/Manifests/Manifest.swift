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

    private var section: String { kind == .configMap ? "data" : "spec" }

    /// The parts of an object that a manifest can change.
    func managedPart(of object: JSON) -> JSON {
        [object.uid, object.labels, object.controller, object[section]]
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
        object["metadata"]["name"] = "\(name)"
        object["metadata"]["labels"] = current.labels.merging(labels)
        object[section] = current[section].merging(content)
        return kind.object(object)
    }
}

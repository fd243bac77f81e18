// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The volume claim of one node.
struct Claim {
    /// These annotations record whose data the volume holds. They outlive the `KvdCluster`.
    static let clusterKey: String = "\(Kind.group)/cluster-id"
    static let memberKey: String = "\(Kind.group)/member-id"

    let ordinal: Int
    var object: JSON

    var name: String { object.name }
    var clusterID: String? { object.annotations[Self.clusterKey].asString }
    var memberID: Int? { object.annotations[Self.memberKey].asString.flatMap { Int($0) } }
    var isBound: Bool { object["status"]["phase"] == "Bound" }
    /// True if the PersistentVolume no longer exists.
    var isLost: Bool { object["status"]["phase"] == "Lost" }
    var size: JSON { object["spec"]["resources"]["requests"]["storage"] }
    var request: Double { Quantity.bytes(size) }
    var capacity: Double { Quantity.bytes(object["status"]["capacity"]["storage"]) }
}

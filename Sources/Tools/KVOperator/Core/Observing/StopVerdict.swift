// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The answer to "may this node stop now?".
enum StopVerdict: Equatable {
    case allowed
    case notYet(reason: String)
    /// A group has only one or two voters, so waiting does not help.
    case never(reason: String)

    /// Reads the body of `GET /v1/cluster/members/{id}/can-stop`.
    init(_ json: JSON) {
        let reason: String = json["reason"].asString ?? "kvd gives no reason"
        if json["canStop"] == true {
            self = .allowed
        } else {
            self = json["permanent"] == true ? .never(reason: reason) : .notYet(reason: reason)
        }
    }

    /// nil if the node may stop.
    var objection: String? {
        switch self {
        case .allowed: nil
        case .notYet(let reason), .never(let reason): reason
        }
    }
}

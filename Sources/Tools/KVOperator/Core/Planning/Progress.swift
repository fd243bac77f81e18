// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// One difference between the spec and the cluster, and what the operator does about it.
struct Progress: Error, Equatable {
    enum Response: Equatable {
        case perform(Action)
        /// Kubernetes or kvd has to act first.
        case wait
        /// The user has to act first.
        case stall
    }

    let reason: Reason
    let message: String
    let response: Response

    static func step(_ reason: Reason, _ message: String, _ action: Action) -> Progress {
        Progress(reason: reason, message: message, response: .perform(action))
    }

    static func waiting(_ reason: Reason, _ message: String) -> Progress {
        Progress(reason: reason, message: message, response: .wait)
    }

    static func stalled(_ reason: Reason, _ message: String) -> Progress {
        Progress(reason: reason, message: message, response: .stall)
    }

    var action: Action? { if case .perform(let action) = response { action } else { nil } }
}

/// One request to the API server or to kvd. A request for an object fails if the object has changed.
enum Action: Equatable {
    /// Applies a merge patch.
    case patch(Kind, object: JSON, JSON)
    case delete(Kind, object: JSON)
    /// Deletes a pod if its disruption budget allows that.
    case evict(pod: JSON)
    /// Sends a command to the pod with this ordinal.
    case command([String], to: Int)
    /// Rebalances, and records in the status that this layout needs no further rebalance.
    case rebalance(layout: String, on: Int)
}

/// The reason of a condition or an event.
enum Reason: String {
    case ready = "Ready"
    case creating = "Creating"
    case adopting = "Adopting"
    case configuring = "Configuring"
    case growing = "Growing"
    case shrinking = "Shrinking"
    case rebalancing = "Rebalancing"
    case restarting = "Restarting"
    case rolloutStalled = "RolloutStalled"
    case replacingVolume = "ReplacingVolume"
    case resizingVolume = "ResizingVolume"
    case degraded = "Degraded"
    case unavailable = "Unavailable"
    case paused = "Paused"
    case deleting = "Deleting"
    case invalidSpec = "InvalidSpec"
    case invalidSecret = "InvalidSecret"
    case nameInUse = "NameInUse"
    case foreignData = "ForeignData"
    case foreignMember = "ForeignMember"
    case refused = "Refused"
}

// SPDX-License-Identifier: Apache-2.0

/// The keyspace notifications of a command.
struct EventRule: Sendable {
    /// What is published when the command removes a key.
    enum Removal { case event, del, eventAndDel }

    /// What the command does to a key that exists.
    enum Replacement {
        case updates
        /// `overwritten` and `type_changed` precede the command's event.
        case overwrites
        /// The key counts as new. `overwritten` and `type_changed` follow the command's event.
        case recreates
    }

    /// nil for the command's own name.
    var name: String?
    /// The name for a key other than the first, such as a destination.
    var nameForLaterKeys: String?
    /// The name if the key has a TTL afterwards.
    var nameWithTTL: String?
    /// The events that replace those names if the command reports a variant.
    var variants: [EventVariant: [String]] = [:]
    /// Empty if the command has no notifications.
    var type: KeyEvents
    var removal: Removal
    var replacement: Replacement = .updates
}

extension Change {
    package typealias Event = (name: String, type: KeyEvents)

    /// The keyspace events for this change, under their Redis names.
    package var events: [Event] {
        let del: [Event] = kind == .deleted || kind == .expired ? [("del", .generic)] : []
        if cause == .fieldExpiry { return [("hexpired", .hashes)] + del }
        guard let command = cause.command else {
            return kind == .expired ? [("expired", .expired)] : []
        }
        let rule: EventRule = command.spec.events
        guard kind != .replaced, !rule.type.isEmpty else { return [] }
        let own: [Event] = names(by: rule, of: command).map {
            ($0, $0 == "expire" || $0 == "persist" ? .generic : rule.type)
        }
        guard kind == .deleted else { return addingKeyEvents(to: own, rule.replacement) }
        return switch rule.removal {
        case .event: own
        case .del: del
        case .eventAndDel: own + del
        }
    }

    private func names(by rule: EventRule, of command: CommandID) -> [String] {
        if let names = rule.variants[cause.variant] { return names }
        let special: String? =
            cause.isOfLaterKey ? rule.nameForLaterKeys : deadline != nil ? rule.nameWithTTL : nil
        let name: String = special ?? rule.name ?? command.name
        return deadline != nil && name == "set" ? [name, "expire"] : [name]
    }

    /// Adds the events that say whether the key is new or has been replaced.
    private func addingKeyEvents(to own: [Event], _ replacement: EventRule.Replacement) -> [Event] {
        let new: [Event] = [("new", .new)]
        var replaced: [Event] = [("overwritten", .overwritten)]
        switch cause.oldKey {
        case .unknown: return own
        case .missing: return new + own
        case .sameType: break
        case .otherType: replaced.append(("type_changed", .typeChanged))
        }
        return switch replacement {
        case .updates: own
        case .overwrites: replaced + own
        case .recreates: new + own + replaced
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// A kind of Pub/Sub subscription.
enum Topic: CaseIterable {
    case channel
    /// All channels whose names match a glob pattern.
    case pattern

    /// The words that confirm a subscription and its end.
    var words: (begin: String, end: String) {
        switch self {
        case .channel: ("subscribe", "unsubscribe")
        case .pattern: ("psubscribe", "punsubscribe")
        }
    }
}

/// One value for each ``Topic``.
struct Topics<Element> {
    var channels: Element
    var patterns: Element

    subscript(topic: Topic) -> Element {
        get {
            switch topic {
            case .channel: channels
            case .pattern: patterns
            }
        }
        _modify {
            switch topic {
            case .channel: yield &channels
            case .pattern: yield &patterns
            }
        }
    }
}

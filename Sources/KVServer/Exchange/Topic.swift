// SPDX-License-Identifier: Apache-2.0

/// A kind of Pub/Sub subscription.
enum Topic: CaseIterable {
    case channel
    /// All channels whose names match a glob pattern.
    case pattern
    /// A channel of `SPUBLISH`. Patterns do not match it, and it is separate from the ordinary channel of the same name.
    case shardChannel

    /// The words that confirm a subscription and its end.
    var words: (begin: String, end: String) {
        switch self {
        case .channel: ("subscribe", "unsubscribe")
        case .pattern: ("psubscribe", "punsubscribe")
        case .shardChannel: ("ssubscribe", "sunsubscribe")
        }
    }
}

/// One value for each ``Topic``.
struct Topics<Element> {
    var channels: Element
    var patterns: Element
    var shardChannels: Element

    subscript(topic: Topic) -> Element {
        get {
            switch topic {
            case .channel: channels
            case .pattern: patterns
            case .shardChannel: shardChannels
            }
        }
        _modify {
            switch topic {
            case .channel: yield &channels
            case .pattern: yield &patterns
            case .shardChannel: yield &shardChannels
            }
        }
    }
}

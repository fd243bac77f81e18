// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

extension Topic {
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

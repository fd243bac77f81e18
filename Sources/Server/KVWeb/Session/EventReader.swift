// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftJSON

/// Understands what `KV.WATCH` tells.
struct EventReader {
    /// What of the event has come: `change`, what, revision, key, value, when it expires.
    private var words: [[UInt8]?] = []

    /// How many there are in one.
    private static let wordCount = 6

    /// Takes a part of a reply, but for the bytes of values.
    /// - Returns: An event, if that was its end.
    mutating func take(_ part: ReplyReader.Part) -> KeyEvent? {
        switch part {
        case .list: words = []
        case .value: words.append([])
        case .null: words.append(nil)
        case .integer(let number): words.append(Array(String(number).utf8))
        case .status, .error, .bytes, .valueEnd: break
        }
        guard words.count == Self.wordCount else { return nil }
        if case .value = part { return nil }
        defer { words = [] }
        return event
    }

    /// Takes bytes of the value that has begun last.
    mutating func take(_ bytes: UnsafeRawBufferPointer) {
        guard !words.isEmpty else { return }
        unsafe words[words.count - 1]?.append(contentsOf: bytes)
    }

    private var event: KeyEvent {
        var event = KeyEvent(name: text(1) ?? "", revision: text(2))
        if let key = words[3] {
            event.members = KeyListing.members(of: key)
            // What is no text, or too long, is there to be fetched.
            if event.name == "set" || event.name == "key" {
                event.members.append(
                    ("value", .string(words[4].flatMap { String(validating: $0, as: UTF8.self) })))
            }
            if let deadline = text(5) { event.members.append(("expires", .verbatim(deadline))) }
        }
        return event
    }

    private func text(_ index: Int) -> String? {
        words[index].map { String(decoding: $0, as: UTF8.self) }
    }
}

/// What has become of a key, or what stands around the keys as they are.
struct KeyEvent {
    let name: String
    /// What to go on from. An event without one keeps that of the one before, but for the first of a picture: who loses its
    /// connection in the middle of one has to begin anew.
    let revision: String?
    /// What is told of the key.
    var members: [(name: String, value: JSON)] = []

    private var isFirst: Bool { name == "begin" }

    /// As an `EventSource` reads it.
    var serverSent: String {
        (revision.map { "id: \($0)\n" } ?? (isFirst ? "id\n" : ""))
            + "event: \(name)\ndata: \(JSON.object(members).text())\n\n"
    }

    /// As a message of a WebSocket.
    var json: JSON {
        var told: [(name: String, value: JSON)] = [("event", .string(name))]
        if revision != nil || isFirst { told.append(("revision", .string(revision))) }
        return .object(told + members)
    }
}

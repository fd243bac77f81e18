// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli watch`: what becomes of keys, as it happens, each change once and in order.
struct WatchCommand: Equatable {
    var prefix: String
    /// Behind which change to begin; nil for what happens from now on.
    var since: String?
    /// A program that is started for each change, with its arguments.
    var program: [String] = []

    /// Runs until the task is cancelled.
    func run(_ arguments: Arguments) async throws(Complaint) {
        // How far it has come, whichever member told it; nil while only all keys as they are help on.
        let place = Locked<String?>(since ?? "NOW")
        let prefix = prefix
        try await Listener(arguments: arguments) { client throws(ClientError) in
            var request = ["KV.WATCH", "PREFIX", prefix]
            if let revision = place.withLock({ $0 }) { request += ["SINCE", revision] }
            _ = try await client.call(request.map { Array($0.utf8) })
        } take: { message in
            guard let change = KeyChange(message) else { return }
            if let revision = change.revision {
                place.withLock { $0 = revision }
            } else if change.event == "begin" {
                place.withLock { $0 = nil }
                Console.complain(
                    "the revision is no longer in the history; listing all current keys")
            }
            if change.key != nil { tell(change, arguments.format) }
        }.run()
    }

    private func tell(_ change: KeyChange, _ format: Arguments.Format) {
        guard !program.isEmpty else {
            Console.show(format == .json ? change.json.outputLine : change.line)
            return
        }
        do throws(SystemError) {
            // Finds the program as a shell would.
            let child = try Process.spawn(
                "/usr/bin/env", arguments: program,
                environment: Process.environment.merging(change.environment) { $1 })
            let status = try child.wait(timeoutMilliseconds: -1)
            if let status, !status.isSuccess { complain("\(status)") }
        } catch {
            complain("\(error)")
        }
    }

    private func complain(_ problem: String) {
        Console.complain("--exec \(program[0]): \(problem)")
    }
}

/// What `KV.WATCH` tells of a key.
struct KeyChange {
    let event: String
    let revision: String?
    let key: [UInt8]?
    let value: [UInt8]?
    /// When it expires, in milliseconds since 1970.
    let deadline: Int64?

    /// Nil if the message is another one.
    init?(_ message: Value) {
        guard let parts = message.elements, parts.count == 6, parts[0].text == "change" else {
            return nil
        }
        event = parts[1].text ?? ""
        revision = parts[2].text
        key = parts[3].bytes
        value = parts[4].bytes
        deadline = parts[5].integer
    }

    /// For people.
    var line: String {
        let words = [key, value].compactMap { $0 }.map { ReplyFormatter.quoted($0) }
        let start = "\(revision ?? "-") ".padded(to: 18) + event.padded(to: 9)
        return start + words.joined(separator: " ") + "\n"
    }

    var json: JSON {
        [
            "event": .string(event), "revision": .string(revision), "key": .bytes(key),
            "value": .bytes(value), "expires": .integer(deadline),
        ]
    }

    /// For a program that is started for it.
    var environment: [String: String] {
        [
            "KVCLI_EVENT": event, "KVCLI_REVISION": revision ?? "",
            "KVCLI_KEY": String(decoding: key ?? [], as: UTF8.self),
            "KVCLI_VALUE": String(decoding: value ?? [], as: UTF8.self),
        ]
    }
}

extension Value {
    fileprivate var bytes: [UInt8]? {
        if case .bulk(let bytes) = self { bytes } else { nil }
    }
}

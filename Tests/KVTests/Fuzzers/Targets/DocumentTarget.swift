// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Parses JSON texts and paths, and uses them in a ``StorePair``.
struct DocumentTarget: FuzzTarget {
    let name = "json"

    private static let document =
        #"{"a":2,"b":[{"a":1.5,"b":["x",true]},[],"Xy",{"c":"x"}],"c":{"a":"x","b":[0]}}"#

    func run(_ input: [UInt8]) throws -> Bool {
        let (entryPoint, bytes) = input.entryPoint
        let stores = try StorePair()
        func apply(_ start: String, _ rest: [UInt8]...) throws -> KVReply {
            try stores.apply(try KVCommand(start.words + rest))
        }
        switch entryPoint {
        case "text":
            guard try apply("JSON.SET k $", bytes) == .ok else {
                try FuzzFinding.unless(
                    try apply("DBSIZE") == .integer(0), "a refused text left a key")
                return false
            }
            try checkRoundTrip(stores)
            _ = try apply("JSON.MERGE k $", Array(Self.document.utf8))
            _ = try apply("JSON.MERGE k $", bytes)
            try checkRoundTrip(stores)
            return true
        case "path":
            var isAccepted = true
            for (command, value) in [
                ("GET", ""), ("SET", "[1]"), ("DEL", ""), ("MERGE", "{\"a\":null}"), ("ARRPOP", ""),
            ] {
                _ = try apply("JSON.SET k $", Array(Self.document.utf8))
                let words = "JSON.\(command) k".words + [bytes] + value.words
                if case .error = try stores.apply(try KVCommand(words)) {
                    if command == "GET" { isAccepted = false }
                    try FuzzFinding.unless(
                        try apply("JSON.GET k") == .bytes(Array(Self.document.utf8)),
                        "a refused path changed the document")
                }
                try checkRoundTrip(stores)
            }
            return isAccepted
        default: return false
        }
    }

    /// A document's text gives the same text and the same counts again.
    private func checkRoundTrip(_ stores: StorePair) throws {
        guard case .bytes(let text) = try stores.apply(try KVCommand("JSON.GET", "k")) else {
            return
        }
        try stores.apply(try KVCommand("JSON.SET copy $".words + [text]))
        for command in ["JSON.GET", "JSON.ARRLEN", "JSON.OBJLEN"] {
            for path in ["$", "$..*"] {
                let replies = try ["k", "copy"].map {
                    try stores.apply(try KVCommand(command, $0, path))
                }
                try FuzzFinding.unless(
                    replies[0] == replies[1], "\(command) \(path) differs for a copy")
            }
        }
        try stores.restart()
    }
}

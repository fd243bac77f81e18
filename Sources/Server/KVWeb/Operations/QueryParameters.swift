// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftHTTP

/// The parameters of a request that its route has not used yet.
struct QueryParameters {
    private(set) var remaining: [(name: String, value: [UInt8])]

    init(_ target: HTTPTarget) throws(WebError) {
        guard let parameters = target.parameters else {
            throw .badRequest("invalid percent-encoding in the query")
        }
        remaining = parameters
    }

    /// Removes a parameter that may be repeated, and returns its values in order.
    mutating func all(_ name: String) -> [[UInt8]] {
        defer { remaining.removeAll { $0.name == name } }
        return remaining.filter { $0.name == name }.map(\.value)
    }

    mutating func bytes(_ name: String) throws(WebError) -> [UInt8]? {
        let values: [[UInt8]] = all(name)
        guard values.count <= 1 else { throw .badRequest("repeated query parameter '\(name)'") }
        return values.first
    }

    mutating func required(_ name: String) throws(WebError) -> [UInt8] {
        guard let value = try bytes(name) else { throw .missingParameter(name) }
        return value
    }

    mutating func text(_ name: String) throws(WebError) -> String? {
        try bytes(name).map { String(decoding: $0, as: UTF8.self) }
    }

    mutating func integer(_ name: String, in range: ClosedRange<Int>) throws(WebError) -> Int? {
        guard let text = try text(name) else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw .invalid(name, text, expected: "\(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    mutating func choice(_ name: String, of choices: [String]) throws(WebError) -> String? {
        guard let text = try text(name) else { return nil }
        guard choices.contains(text) else {
            throw .invalid(name, text, expected: choices.joined(separator: " or "))
        }
        return text
    }

    mutating func flag(_ name: String) throws(WebError) -> Bool {
        guard let text = try text(name) else { return false }
        try Self.checkFlag(name, text)
        return true
    }

    /// Refuses a value that does not turn a flag on.
    static func checkFlag(_ name: String, _ text: String) throws(WebError) {
        guard ["", "1", "true"].contains(text) else {
            throw .badRequest("invalid \(name) '\(text)': write ?\(name), or leave it out")
        }
    }

    /// Removes `db`, and returns its value or 0.
    mutating func database() throws(WebError) -> Int {
        guard !remaining.isEmpty else { return 0 }
        return try integer("db", in: 0...KVStore.databaseCount - 1) ?? 0
    }

    /// Removes `consistency`, and returns whether it asks for a stale read.
    mutating func isStale() throws(WebError) -> Bool {
        try choice("consistency", of: ["linearizable", "stale"]) == "stale"
    }

    /// Refuses the request if a parameter is left, because that parameter may be a condition.
    func finish() throws(WebError) {
        if let name = remaining.first?.name { throw .unknownParameter(name) }
    }
}

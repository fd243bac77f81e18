// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// A type whose values can be written to and read from the JSON file of a stored simulation case.
protocol JSONConvertible: SendableMetatype {
    /// Decodes a value from its JSON form.
    init(json: JSON) throws(JSONError)
    /// The value's JSON form, which `init(json:)` decodes.
    var json: JSON { get }
}

/// A type with a fixed set of values, each of which is stored as its name.
protocol JSONNamed: JSONConvertible {
    /// All values of the type.
    static var named: [Self] { get }
}

extension JSONNamed {
    init(json: JSON) throws(JSONError) {
        let name = try String(json: json)
        guard let found = Self.named.first(where: { "\($0)" == name }) else {
            let known = Self.named.map { "\($0)" }.joined(separator: ", ")
            throw json.error("unknown value \"\(name)\": expected one of \(known)")
        }
        self = found
    }

    var json: JSON { "\(self)".json }
}

extension JSONNamed where Self: CaseIterable {
    static var named: [Self] { Array(allCases) }
}

extension Bool: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        guard case .bool(let value) = json.content else {
            throw json.error("expected true or false, got \(json.kind)")
        }
        self = value
    }

    var json: JSON { .bool(self) }
}

extension String: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        guard case .string(let value) = json.content else {
            throw json.error("expected a string, got \(json.kind)")
        }
        self = value
    }

    var json: JSON { .string(self) }
}

extension JSONConvertible where Self: FixedWidthInteger {
    init(json: JSON) throws(JSONError) {
        guard case .integer(let magnitude, let isNegative) = json.content else {
            throw json.error("expected an integer, got \(json.kind)")
        }
        let value: Self? =
            if isNegative, Self.isSigned {
                magnitude <= UInt64(Self.max.magnitude)
                    ? 0 - (Self(exactly: magnitude) ?? 0)
                    : magnitude == UInt64(Self.min.magnitude) ? Self.min : nil
            } else {
                isNegative ? nil : Self(exactly: magnitude)
            }
        guard let value else {
            throw json.error(
                "expected an integer from \(Self.min) to \(Self.max), got \(json.kind)")
        }
        self = value
    }

    var json: JSON { .integer(self) }
}

extension Int: JSONConvertible {}
extension Int32: JSONConvertible {}
extension Int64: JSONConvertible {}
extension UInt64: JSONConvertible {}

extension Array: JSONConvertible where Element: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        guard case .array(let values) = json.content else {
            throw json.error("expected a list, got \(json.kind)")
        }
        self = []
        for value in values { append(try Element(json: value)) }
    }

    var json: JSON { .array(map(\.json)) }
}

/// Reads the fields of a JSON object by name. `finish()` throws if a field was never read.
struct JSONObject {
    private let value: JSON
    private var unread: [JSON.Member]

    init(_ json: JSON) throws(JSONError) {
        guard case .object(let members) = json.content else {
            throw json.error("expected an object, got \(json.kind)")
        }
        value = json
        unread = members
    }

    /// Reads a required field.
    mutating func read<Value: JSONConvertible>(_ name: String) throws(JSONError) -> Value {
        guard let found = take(name) else { throw value.error("missing field \"\(name)\"") }
        return try Value(json: found)
    }

    /// Reads an optional field.
    mutating func readIfPresent<Value: JSONConvertible>(
        _ name: String
    ) throws(JSONError) -> Value? {
        guard let found = take(name) else { return nil }
        return try Value(json: found)
    }

    mutating func take(_ name: String) -> JSON? {
        guard let position = unread.firstIndex(where: { $0.name == name }) else { return nil }
        return unread.remove(at: position).value
    }

    /// Throws if the object has a field that was not read.
    func finish() throws(JSONError) {
        guard let member = unread.first else { return }
        throw JSONError("unknown field \"\(member.name)\"", at: member.position)
    }
}

/// Returns a JSON object with the given fields, omitting those whose value is nil.
func jsonObject(_ members: [(String, (any JSONConvertible)?)]) -> JSON {
    .object(members.compactMap { name, value in value.map { (name, $0.json) } })
}

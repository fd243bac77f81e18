// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftJSON

extension JSON: ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral,
    ExpressibleByBooleanLiteral, ExpressibleByArrayLiteral
{
    package init(stringLiteral text: String) { self = .string(text) }
    package init(integerLiteral number: Int) { self = .integer(number) }
    package init(booleanLiteral value: Bool) { self = .bool(value) }
    package init(arrayLiteral elements: JSON...) { self = .array(elements) }
}

// Kubernetes omits empty fields, so a missing field reads as null, and null as empty.
extension JSON {
    init?(parsing bytes: some Sequence<UInt8>) {
        try? self.init(text: Array(bytes), maximumDepth: 128, integersOnly: false)
    }

    /// Assigning null removes the field.
    subscript(name: String) -> JSON {
        get { fields.first { $0.name == name }?.value ?? .null }
        set {
            let others: [Member] = fields.filter { $0.name != name }
            self = JSON(.object(newValue == .null ? others : others + [Member(name, newValue)]))
        }
    }

    var fields: [Member] { if case .object(let members) = content { members } else { [] } }
    var elements: [JSON] { if case .array(let values) = content { values } else { [] } }
    var asString: String? { if case .string(let text) = content { text } else { nil } }
    var isPresent: Bool { self != .null }

    /// The value if it is an integer of at least 0.
    var asCount: Int? {
        if case .integer(let magnitude, false) = content { Int(exactly: magnitude) } else { nil }
    }

    /// A string without its quotes, or the text of another value.
    var plainText: String { asString ?? text() }

    /// The value with sorted fields and without nulls, which makes it comparable.
    var normalized: JSON {
        switch content {
        case .array(let values): .array(values.filter(\.isPresent).map(\.normalized))
        case .object(let members):
            .object(
                members.filter(\.value.isPresent).sorted { $0.name < $1.name }
                    .map { ($0.name, $0.value.normalized) })
        case .null, .bool, .integer, .string, .verbatim: self
        }
    }

    /// Replaces the top-level fields that `other` has.
    func merging(_ other: JSON) -> JSON {
        other.fields.reduce(into: self) { $0[$1.name] = $1.value }
    }

    /// The first element whose field has the given value, or null.
    func element(where field: String, is value: String) -> JSON {
        elements.first { $0[field].asString == value } ?? .null
    }

    /// The value, or null if the condition is false.
    static func when(_ condition: Bool, _ value: JSON) -> JSON { condition ? value : .null }
}

// The metadata of a Kubernetes object.
extension JSON {
    var name: String { self["metadata"]["name"].asString ?? "" }
    var uid: JSON { self["metadata"]["uid"] }
    var resourceVersion: JSON { self["metadata"]["resourceVersion"] }
    var labels: JSON { self["metadata"]["labels"] }
    var annotations: JSON { self["metadata"]["annotations"] }
    var isBeingDeleted: Bool { self["metadata"]["deletionTimestamp"].isPresent }

    /// The reference to the owner that controls the object, or null.
    var controller: JSON {
        self["metadata"]["ownerReferences"].elements.first { $0["controller"] == true } ?? .null
    }
}

// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftJSON

/// An error in JSON text or in a JSON value, with its location.
public struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A short description of the problem.
    public let message: String
    package let position: JSON.Position?

    init(_ message: String, at position: JSON.Position?) {
        self.message = message
        self.position = position
    }

    /// The location, if known, followed by the message.
    public var description: String { position.map { "\($0): \(message)" } ?? message }
}

extension JSON {
    /// Returns an error with the given message at this JSON value's position in the text.
    func error(_ message: String) -> JSONError { JSONError(message, at: position) }

    /// Describes the JSON value for an error message: a scalar's own text, or a type such as "a string".
    var kind: String {
        switch content {
        case .null, .bool, .integer, .verbatim: text()
        case .string: "a string"
        case .array: "a list"
        case .object: "an object"
        }
    }
}

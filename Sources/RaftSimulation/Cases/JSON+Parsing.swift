// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftJSON

extension JSON {
    /// The maximum nesting depth of lists and objects, which keeps malformed input from overflowing the stack.
    package static let maximumDepth = 32
    /// The maximum size in bytes of a JSON text that the simulator parses.
    package static let maximumBytes = 16 << 20

    /// Parses a JSON text that holds one value and nothing else. All numbers must be integers.
    package init(parsing text: [UInt8]) throws(JSONError) {
        guard text.count <= Self.maximumBytes else {
            throw JSONError(
                "input of \(text.count) bytes exceeds the limit of \(Self.maximumBytes)",
                at: Position(line: 1, column: 1))
        }
        do throws(JSONSyntaxError) {
            self = try JSON(text: text, maximumDepth: Self.maximumDepth, integersOnly: true)
        } catch {
            throw JSONError(error.message, at: error.position)
        }
    }
}

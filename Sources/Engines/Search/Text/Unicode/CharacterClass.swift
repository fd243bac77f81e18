// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// What a code point means for the boundaries of words.
enum CharacterClass: UInt8 {
    /// Also digits, connectors such as `_`, unassigned code points and invalid bytes.
    case letter
    /// It forms words only with its own class.
    case katakana
    /// A word by itself: an emoji, a number such as `½`, or a character of a script without spaces.
    case standalone
    /// It belongs to the character before it.
    case mark
    /// An invisible character, such as a soft hyphen. Words continue across it.
    case ignorable
    case separator
    case space

    /// The classes of the Basic Multilingual Plane.
    private static let basic: [CharacterClass] = {
        var classes: [CharacterClass] = []
        for end in CharacterTable.classes.codes where classes.count < 0x10000 {
            let start: Int = classes.count
            classes += [CharacterClass](repeating: find(UInt32(start)), count: Int(end) - start)
        }
        return classes
    }()

    init(_ code: UInt32) { self = code < 0x10000 ? Self.basic[Int(code)] : Self.find(code) }

    private static func find(_ code: UInt32) -> CharacterClass {
        CharacterClass(rawValue: UInt8(CharacterTable.classes.value(upTo: code))) ?? .letter
    }
}

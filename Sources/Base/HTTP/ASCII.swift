// SPDX-License-Identifier: Apache-2.0

/// What may stand where (RFC 9110 §5.6).
enum ASCII {
    static let lineFeed: UInt8 = 10
    static let carriageReturn: UInt8 = 13
    static let space: UInt8 = 32
    static let tab: UInt8 = 9
    static let colon = UInt8(ascii: ":")

    /// Whether a byte may stand in a method or the name of a field.
    static func isTokenCharacter(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        case UInt8(ascii: "!"), UInt8(ascii: "#"), UInt8(ascii: "$"), UInt8(ascii: "%"),
            UInt8(ascii: "&"), UInt8(ascii: "'"), UInt8(ascii: "*"), UInt8(ascii: "+"),
            UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "^"), UInt8(ascii: "_"),
            UInt8(ascii: "`"), UInt8(ascii: "|"), UInt8(ascii: "~"):
            true
        default: false
        }
    }

    /// Whether a byte may stand in the value of a field.
    static func isFieldCharacter(_ byte: UInt8) -> Bool {
        byte >= space && byte != 127 || byte == tab
    }

    /// Whether text is a host with an optional port (RFC 3986 §3.2). The host may be empty.
    static func isAuthority(_ text: ArraySlice<UInt8>) -> Bool {
        var host: ArraySlice<UInt8> = text.prefix { $0 != colon }
        var port: ArraySlice<UInt8> = text[host.endIndex...]
        if text.first == UInt8(ascii: "["), let end = text.firstIndex(of: UInt8(ascii: "]")) {
            (host, port) = (text[..<end].dropFirst(), text[end...].dropFirst())
        }
        return host.allSatisfy(isHostCharacter) && port.first ?? colon == colon
            && port.dropFirst().allSatisfy { decimalDigit($0) != nil }
    }

    private static func isHostCharacter(_ byte: UInt8) -> Bool {
        decimalDigit(byte) != nil || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
            || ".-:_~%!$&'()*+,;=".utf8.contains(byte)
    }

    /// The elements of a comma-separated list of tokens.
    static func tokens(of list: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        list.split { $0 == UInt8(ascii: ",") || $0 == space || $0 == tab }
    }

    static func decimalDigit(_ byte: UInt8) -> Int? {
        byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9") ? Int(byte) - 48 : nil
    }

    static func hexadecimalDigit(_ byte: UInt8) -> Int? {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): Int(byte) - 48
        case UInt8(ascii: "a")...UInt8(ascii: "f"): Int(byte) - 87
        case UInt8(ascii: "A")...UInt8(ascii: "F"): Int(byte) - 55
        default: nil
        }
    }
}

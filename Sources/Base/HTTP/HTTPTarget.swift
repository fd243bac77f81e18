// SPDX-License-Identifier: Apache-2.0

/// The path and the query of a request, as they were sent.
public struct HTTPTarget: Sendable, Equatable {
    /// The path, percent-encoded; begins with `/`, except in `OPTIONS *`.
    public let path: ArraySlice<UInt8>
    /// What follows the first `?`; empty if nothing does.
    public let query: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) {
        let mark = bytes.firstIndex(of: UInt8(ascii: "?")) ?? bytes.endIndex
        path = mark == bytes.startIndex ? [UInt8(ascii: "/")] : bytes[..<mark]
        query = bytes[mark...].dropFirst()
    }

    /// The bytes of the path behind `prefix`, decoded; nil if it does not begin so, or a `%` is not followed by two
    /// hexadecimal digits.
    public func path(after prefix: String) -> [UInt8]? {
        guard path.starts(with: prefix.utf8) else { return nil }
        return Self.decode(path.dropFirst(prefix.utf8.count), plusIsSpace: false)
    }

    /// The parameters of the query in their order, decoded; nil if one of them can't be.
    public var parameters: [(name: String, value: [UInt8])]? {
        if query.isEmpty { return [] }
        var parameters: [(name: String, value: [UInt8])] = []
        for part in query.split(separator: UInt8(ascii: "&")) {
            let equals = part.firstIndex(of: UInt8(ascii: "=")) ?? part.endIndex
            guard let name = Self.decode(part[..<equals], plusIsSpace: true),
                let value = Self.decode(part[equals...].dropFirst(), plusIsSpace: true)
            else { return nil }
            parameters.append((String(decoding: name, as: UTF8.self), value))
        }
        return parameters
    }

    /// - Parameter plusIsSpace: As forms have it, in queries.
    private static func decode(_ text: ArraySlice<UInt8>, plusIsSpace: Bool) -> [UInt8]? {
        guard text.contains(where: { $0 == UInt8(ascii: "%") || $0 == UInt8(ascii: "+") }) else {
            return Array(text)
        }
        var decoded: [UInt8] = []
        decoded.reserveCapacity(text.count)
        var rest = text
        while let byte = rest.popFirst() {
            switch byte {
            case UInt8(ascii: "%"):
                guard let high = rest.popFirst().flatMap(ASCII.hexadecimalDigit),
                    let low = rest.popFirst().flatMap(ASCII.hexadecimalDigit)
                else { return nil }
                decoded.append(UInt8(high << 4 | low))
            case UInt8(ascii: "+") where plusIsSpace: decoded.append(UInt8(ascii: " "))
            default: decoded.append(byte)
            }
        }
        return decoded
    }
}

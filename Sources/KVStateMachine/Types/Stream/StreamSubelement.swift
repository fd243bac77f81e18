// SPDX-License-Identifier: Apache-2.0

/// The kinds of stream elements that exist from machine version 11 on.
///
/// Their names start with the byte of ``StreamElement/stream``, followed by one of these bytes. So they come right after the
/// stream's head, and the entries stay last.
///
/// | Kind | Rest of the name | Value |
/// | --- | --- | --- |
/// | settings | | ``IdempotencySettings`` |
/// | producer | its name | its number, the highest id of its records |
/// | token | the producer's number, the token | the entry's id, the record's number |
/// | record | the producer's number, the entry's id, the record's number | the token |
/// | recordExpiry | the entry's id, the record's number | |
/// | producerExpiry | the highest id of its records, its number | its name |
/// | idleIndex | the group's number | |
/// | idleEntry | the group's number, the delivery time, the entry's id | |
enum StreamSubelement: UInt8 {
    case settings = 1
    case producer, token, record, recordExpiry, producerExpiry
    case idleIndex, idleEntry

    /// The length of the two bytes that every such name starts with.
    static let prefixBytes: Int = 2

    /// The name of such an element. Numbers are big-endian, so that names sort by them.
    @inline(__always)
    func name(
        _ first: UInt64? = nil, _ second: UInt64? = nil, _ third: UInt64? = nil,
        _ fourth: UInt64? = nil, text: ByteView = .empty
    ) -> ElementName {
        var name: ElementName = ElementName()
        name.append(UInt64(StreamElement.stream.rawValue), width: 1)
        name.append(UInt64(rawValue), width: 1)
        name.append(ifPresent: first)
        name.append(ifPresent: second)
        name.append(ifPresent: third)
        name.append(ifPresent: fourth)
        name.append(text: text)
        return name
    }

    /// Whether an element of this kind has the right lengths.
    func isSound(_ element: Element) -> Bool {
        let (name, value): (Int, Int) = (element.name.count - Self.prefixBytes, element.value.count)
        return switch self {
        case .settings: name == 0 && value == 32
        case .producer: value == 24
        case .token: name >= 8 && value == 24
        case .record: name == 32
        case .recordExpiry: name == 24 && value == 0
        case .producerExpiry: name == 24
        case .idleIndex: name == 8 && value == 0
        case .idleEntry: name == 32 && value == 0
        }
    }
}

extension Element {
    /// One of the numbers in the name of a ``StreamSubelement``.
    func nameNumber(_ index: Int) -> UInt64 {
        name.load(UInt64.self, at: StreamSubelement.prefixBytes + 8 * index).byteSwapped
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Tracks the retries of one `init(from:)` with JSON-like type conversions, for a value that has
/// failed to decode strictly.
///
/// Each failed attempt allows conversions for one more item: the last one that was refused. If the type handles an
/// item's error itself, that item stays strict. A converted item is decoded only once, so the attempts do not multiply
/// with nesting.
final class CBORRepair {
    /// Identifies one attempt to decode the CBOR item at an offset as a certain type.
    struct Read: Hashable {
        let offset: Int
        let type: Any.Type

        init(_ type: Any.Type, at offset: Int) { (self.type, self.offset) = (type, offset) }

        static func == (a: Read, b: Read) -> Bool { a.offset == b.offset && a.type == b.type }
        func hash(into hasher: inout Hasher) { hasher.combine(offset) }
    }

    /// After type conversions were allowed for this many items one by one, they are allowed for all items.
    /// Otherwise decoding a collection would take quadratic time.
    private static let maximumItems: Int = 16

    private var allowsAll: Bool
    private var allowed: [Int] = []
    private var lastRefused: Int?
    private var results: [Read: Any] = [:]

    init(allowsAll: Bool = false) { self.allowsAll = allowsAll }

    /// Returns whether an item that has failed to decode strictly may be converted to the expected type in this attempt.
    func requestConversion(at offset: Int) -> Bool {
        if allowsAll || allowed.contains(offset) { return true }
        lastRefused = offset
        return false
    }

    /// Prepares the next decoding attempt, by allowing a type conversion for the item that was refused one last.
    /// - Returns: False if the attempt would fail in the same way.
    func widen() -> Bool {
        guard let offset = lastRefused.take() else { return false }
        allowsAll = allowed.count == Self.maximumItems
        allowed.append(offset)
        return true
    }

    func result<Value>(of read: Read) -> Result<Value, any Error>? {
        results[read].flatMap { $0 as? Result<Value, any Error> }
    }

    /// Caches an item's result of decoding with type conversions, if there can be another attempt that needs it.
    func keep<Value>(_ result: Result<Value, any Error>, of read: Read) {
        if !allowsAll { results[read] = result }
    }
}

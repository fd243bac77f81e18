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

    /// Each retry of decoding allows a type conversion for one more CBOR item. After this many items, conversions are
    /// allowed for all, because decoding a collection would otherwise take quadratic time.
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

    /// Prepares the next decoding attempt: allows a type conversion for the last item whose request for one was
    /// refused.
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

    /// Caches the result of decoding an item with type conversions, so that later attempts on the enclosing value reuse
    /// it. Once all conversions are allowed there is no later attempt, so nothing is cached.
    func keep<Value>(_ result: Result<Value, any Error>, of read: Read) {
        if !allowsAll { results[read] = result }
    }
}

// SPDX-License-Identifier: Apache-2.0

/// Tracks the attempts to run one `init(from:)` for a value that has failed to decode strictly.
///
/// Each failed attempt allows conversions for one more item: the last one that was refused. If the type handles an
/// item's error itself, that item stays strict. A converted item is decoded only once, so the attempts do not multiply
/// with nesting.
final class CBORRepair {
    /// One item, read as one type.
    struct Read: Hashable {
        let offset: Int
        let type: Any.Type

        init(_ type: Any.Type, at offset: Int) { (self.type, self.offset) = (type, offset) }

        static func == (a: Read, b: Read) -> Bool { a.offset == b.offset && a.type == b.type }
        func hash(into hasher: inout Hasher) { hasher.combine(offset) }
    }

    /// After this many items were allowed one by one, all items may convert. Otherwise a collection would take
    /// quadratic time.
    private static let maximumItems: Int = 16

    private var allowsAll: Bool
    private var allowed: [Int] = []
    private var lastRefused: Int?
    private var results: [Read: Any] = [:]

    init(allowsAll: Bool = false) { self.allowsAll = allowsAll }

    /// Returns whether an item that has failed to decode strictly may convert in this attempt.
    func requestConversion(at offset: Int) -> Bool {
        if allowsAll || allowed.contains(offset) { return true }
        lastRefused = offset
        return false
    }

    /// Prepares the next attempt.
    /// - Returns: False if it would fail in the same way.
    func widen() -> Bool {
        guard let offset = lastRefused.take() else { return false }
        allowsAll = allowed.count == Self.maximumItems
        allowed.append(offset)
        return true
    }

    func result<Value>(of read: Read) -> Result<Value, any Error>? {
        results[read].flatMap { $0 as? Result<Value, any Error> }
    }

    /// Keeps the result of a conversion, if there can be another attempt.
    func keep<Value>(_ result: Result<Value, any Error>, of read: Read) {
        if !allowsAll { results[read] = result }
    }
}

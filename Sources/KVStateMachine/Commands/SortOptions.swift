// SPDX-License-Identifier: Apache-2.0

/// `[BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA] [STORE destination]`
struct SortOptions {
    private(set) var weight: SortPattern?
    private(set) var results: [SortPattern] = []
    private(set) var isReversed = false
    private(set) var isAlphabetic = false
    private(set) var target: [UInt8]?
    private var offset: Int64 = 0
    private var limit: Int64 = -1

    /// - Parameter storing: Whether `STORE` is one of the options.
    init(_ call: inout CommandCall, storing: Bool) throws(KVError) {
        while !call.isEmpty {
            if call.take("ASC") {
                isReversed = false
            } else if call.take("DESC") {
                isReversed = true
            } else if call.take("ALPHA") {
                isAlphabetic = true
            } else if call.take("LIMIT") {
                guard call.has(2) else { throw .syntax }
                (offset, limit) = (try call.integer(), try call.integer())
            } else if call.take("BY"), !call.isEmpty {
                weight = SortPattern(call.next())
            } else if call.take("GET"), !call.isEmpty {
                results.append(SortPattern(call.next()))
            } else if storing, call.take("STORE"), !call.isEmpty {
                let key = call.next()
                guard key.count <= KVStore.maximumKeyBytes else {
                    throw .tooLarge(limit: KVStore.maximumKeyBytes)
                }
                target = key.bytes
            } else {
                throw .syntax
            }
        }
        if results.isEmpty { results = [SortPattern.element] }
    }

    var namesKeys: Bool {
        weight?.namesKeys == true || results.contains { $0.namesKeys }
    }

    /// The range that `LIMIT` selects from `count` elements.
    func places(of count: Int) -> Range<Int> {
        let start = Int(max(0, min(offset, Int64(count))))
        return start..<(limit < 0 ? count : start + min(Int(limit), count - start))
    }
}

/// A `BY` or `GET` pattern of `SORT`: `#` is the element itself, `weight_*` a key, and `object_*->weight` a hash field.
enum SortPattern {
    case element
    /// A pattern without a `*`, which yields no value for any element.
    case constant
    case key(before: [UInt8], after: [UInt8], field: [UInt8]?)

    init(_ text: ByteView) {
        let bytes = text.bytes
        guard let star = bytes.firstIndex(of: UInt8(ascii: "*")) else {
            self = bytes == [UInt8(ascii: "#")] ? .element : .constant
            return
        }
        let (before, rest) = (Array(bytes[..<star]), bytes[(star + 1)...])
        let arrow = rest.indices.dropLast(2).first {
            rest[$0] == UInt8(ascii: "-") && rest[$0 + 1] == UInt8(ascii: ">")
        }
        self = .key(
            before: before, after: Array(rest[..<(arrow ?? rest.endIndex)]),
            field: arrow.map { Array(rest[($0 + 2)...]) })
    }

    var namesKeys: Bool { if case .key = self { true } else { false } }

    /// How many bytes are copied and hashed to find the value of an element.
    func byteCount(for element: ByteView) -> Int {
        guard case .key(let before, let after, let field) = self else { return 0 }
        return before.count + element.count + after.count + (field?.count ?? 0)
    }

    func value(for element: ByteView, in keyspace: borrowing Keyspace) -> ByteView? {
        switch self {
        case .element: return element
        case .constant: return nil
        case .key(let before, let after, let field):
            let count: Int = before.count + element.count + after.count
            let entry: Entry? = unsafe withUnsafeTemporaryAllocation(byteCount: count, alignment: 1)
            { key in
                var end: Int = before.withView { unsafe ElementKey.write($0, to: key, at: 0) }
                end = unsafe ElementKey.write(element, to: key, at: end)
                _ = after.withView { unsafe ElementKey.write($0, to: key, at: end) }
                return keyspace.entry(of: Key(unsafe ByteView(UnsafeRawBufferPointer(key))))
            }
            guard let entry else { return nil }
            guard let field else { return entry.isString ? entry.value : nil }
            guard entry.type == .hash else { return nil }
            return unsafe field.withUnsafeBytes {
                unsafe entry.fields(at: keyspace.now).find(ByteView($0))?.value
            }
        }
    }
}

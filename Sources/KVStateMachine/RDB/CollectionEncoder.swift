// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Writes one collection in the RDB format. The caller supplies the elements that it asks for, from a tree or from a snapshot file.
///
/// RDB puts counts before elements. So an encoder that lacks them first asks for all elements in order, and then for those that it writes.
protocol CollectionEncoder: AnyObject {
    var need: EncoderNeed { get }

    /// Takes the element that ``need`` names.
    func take(_ element: Element, to output: inout RDBOutput)

    /// Does a slice of the work that the encoder has requested with ``EncoderNeed/steps``.
    func proceed(_ steps: inout Int, to output: inout RDBOutput)
}

/// What a ``CollectionEncoder`` needs next.
enum EncoderNeed: Equatable {
    case element(ElementPosition)
    /// The encoder has work that needs no element, so call `proceed`.
    case steps
    /// The collection has been written.
    case nothing
}

/// The type of a collection and the size of its elements, as a snapshot stores them one after the other.
struct CollectionLayout {
    let type: DataType
    let mainBytes: Int
    /// The bytes of a hash's ``ExpiringFields``, which come last.
    let expiringBytes: Int
    /// The number of elements in the main part, if it is known.
    var count: Int?

    var byteCount: Int { mainBytes + expiringBytes }

    func isExpiring(_ position: ElementPosition) -> Bool {
        expiringBytes > 0 && position.offset >= mainBytes
    }

    /// - Parameter key: nil for the payload of `DUMP`, which has no key.
    func encoder(of key: RDBKey?, at now: Int64) throws(KVError) -> any CollectionEncoder {
        guard let codec = type.descriptor.rdb else { throw .noRDBFormat(type) }
        return codec.encoder(key, self, now)
    }
}

/// The position of an element in its collection.
struct ElementPosition: Equatable {
    /// The number of elements before it.
    private(set) var index: Int = 0
    /// The bytes of those elements.
    private(set) var offset: Int = 0

    mutating func move(past element: Element) {
        index += 1
        offset += element.bytes.count
    }

    fileprivate mutating func move(past elements: ByteView, count: Int) {
        index += count
        offset += elements.count
    }
}

/// Consecutive elements of a collection.
struct ElementRun {
    var start: ElementPosition = ElementPosition()
    var count: Int = 0

    /// Extends the run by one element.
    ///
    /// An element that does not directly follow the run is ignored. That happens only with a damaged snapshot.
    mutating func append(at position: ElementPosition) {
        if count == 0 { start = position }
        if position.index == start.index + count { count += 1 }
    }

    func droppingFirst(_ element: Element) -> ElementRun {
        var rest: ElementRun = ElementRun(start: start, count: count - 1)
        rest.start.move(past: element)
        return rest
    }
}

/// Encodes a list, a set, a sorted set, or a hash without field TTLs.
final class SequenceEncoder: CollectionEncoder {
    private let type: RDBType
    private let key: RDBKey?
    private let layout: CollectionLayout
    private var position: ElementPosition = ElementPosition()
    /// nil during the pass that counts the elements.
    private var count: Int?

    init(_ type: RDBType, of key: RDBKey?, _ layout: CollectionLayout) {
        (self.type, self.key) = (type, key)
        (self.layout, count) = (layout, layout.count)
    }

    var need: EncoderNeed { position.offset < layout.mainBytes ? .element(position) : .nothing }

    func take(_ element: Element, to output: inout RDBOutput) {
        take(element.bytes, count: 1, to: &output)
    }

    /// Takes consecutive elements, from the one that ``need`` names on.
    func take(_ elements: ByteView, count taken: Int, to output: inout RDBOutput) {
        position.move(past: elements, count: taken)
        guard let count else {
            if position.offset >= layout.mainBytes {
                (self.count, position) = (position.index, ElementPosition())
            }
            return
        }
        if position.index == taken {
            output.beginValue(type, of: key)
            output.write(count: count)
        }
        var offset: Int = type == .list ? copyShortItems(of: elements, to: &output) : 0
        while offset < elements.count {
            let element: Element = elements.element(at: offset, layout.type)
            output.write(string: element.name)
            if type == .sortedSet2 { output.write(score: element.score) }
            if type == .hash { output.write(string: element.value) }
            offset += element.bytes.count
        }
    }

    func proceed(_: inout Int, to _: inout RDBOutput) {}

    /// Copies the items up to the first long one, because a page stores them as the RDB format does.
    /// - Returns: The number of bytes that were copied.
    private func copyShortItems(of items: ByteView, to output: inout RDBOutput) -> Int {
        var end: Int = 0
        while end < items.count, items[end] < RDBOutput.shortLimit { end += 1 + Int(items[end]) }
        assert(WorkProbe.note(bytes: end))
        unsafe output.write(raw: items[0..<end].buffer)
        return end
    }
}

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

/// Encodes a list, a set or a sorted set.
final class SequenceEncoder: CollectionEncoder {
    private let type: RDBType
    private let key: RDBKey?
    private let byteCount: Int
    private var position: ElementPosition = ElementPosition()
    /// nil during the pass that counts the elements.
    private var count: Int?

    init(_ type: RDBType, of key: RDBKey?, _ layout: CollectionLayout) {
        (self.type, self.key) = (type, key)
        (byteCount, count) = (layout.byteCount, layout.count)
    }

    var need: EncoderNeed { position.offset < byteCount ? .element(position) : .nothing }

    func take(_ element: Element, to output: inout RDBOutput) {
        position.move(past: element)
        guard let count else {
            if position.offset >= byteCount {
                (self.count, position) = (position.index, ElementPosition())
            }
            return
        }
        if position.index == 1 {
            output.beginValue(type, of: key)
            output.write(count: count)
        }
        output.write(string: element.name)
        if type == .sortedSet2 { output.write(score: element.score) }
    }

    func proceed(_: inout Int, to _: inout RDBOutput) {}
}

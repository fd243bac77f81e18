// SPDX-License-Identifier: Apache-2.0

/// What elements amount to that follow each other.
struct Extent: BitwiseCopyable, Equatable {
    var count = 0
    var bytes = 0
    /// The sum of the elements' digests, in a list each times ``factor`` to the power of how many follow it.
    ///
    /// So it says which elements there are in which order, and nothing of how they are cut into pages or came there.
    var digest: UInt64 = 0
    /// ``factor`` to the power of the count; 1 where what the elements are says in which order.
    var power: UInt64 = 1

    private static let factor: UInt64 = 0xD134_2543_DE82_EF95
    /// factor · inverse = 1, modulo 2⁶⁴.
    private static let inverse: UInt64 = 0x572B_5EE7_7A54_E3BD

    init() {}

    /// One element.
    init(_ element: ByteView, _ type: DataType) {
        count = 1
        bytes = element.count
        digest = ValueDigest.folded(
            ValueDigest(element).rawValue ^ 0x1D8E_4E27_C47D_124F,
            UInt64(element.count) ^ 0xEB44_ACCA_B455_D165)
        power = type.layout == .sequence ? Self.factor : 1
    }

    /// A page.
    /// - Complexity: O(bytes).
    init(page: ByteView, _ type: DataType) {
        self.init()
        var offset = 0
        while offset < page.count {
            let end = page.endOfElement(at: offset, type)
            self = self + Extent(page[offset..<end], type)
            offset = end
        }
    }

    /// A page whose digest is known: see ``digest(_:)``.
    /// - Complexity: O(elements).
    init(page: ByteView, _ type: DataType, digest: ValueDigest) {
        self.init()
        bytes = page.count
        self.digest = digest.rawValue &- Self.mark(of: type)
        count = page.elementCount(type)
        guard type.layout == .sequence else { return }
        var (square, exponent): (UInt64, Int) = (Self.factor, count)
        while exponent > 0 {
            if exponent & 1 == 1 { power &*= square }
            square &*= square
            exponent >>= 1
        }
    }

    /// The digest of a whole collection, which says of what type it is, too.
    func digest(_ type: DataType) -> ValueDigest {
        ValueDigest(rawValue: digest &+ Self.mark(of: type))
    }

    private static func mark(of type: DataType) -> UInt64 {
        UInt64(type.number) &* 0xA24B_AED4_963E_E407
    }

    /// Both, one after the other.
    static func + (a: Extent, b: Extent) -> Extent {
        var sum = a
        sum.count += b.count
        sum.bytes += b.bytes
        sum.digest = a.digest &* b.power &+ b.digest
        sum.power = a.power &* b.power
        return sum
    }

    /// The same with another element before the one at a place; nil in the middle of a list, where that takes adding up anew.
    func adding(_ element: Extent, at place: Int) -> Extent? {
        if place == 0 { return element + self }
        return place == count || !element.isOfList ? self + element : nil
    }

    /// The same without the element at a place; nil in the middle of a list.
    func removing(_ element: Extent, at place: Int) -> Extent? {
        if place == 0 || !element.isOfList { return without(first: element) }
        return place == count - 1 ? without(last: element) : nil
    }

    /// The same after the digest of one element has changed by `difference`; nil in a list.
    func addingToDigest(_ difference: UInt64, _ type: DataType) -> Extent? {
        guard type.layout != .sequence else { return nil }
        var changed: Extent = self
        changed.digest &+= difference
        return changed
    }

    /// Whether a single element is one of a list.
    private var isOfList: Bool { power != 1 }

    /// The same without its first element; outside of lists, any.
    private func without(first: Extent) -> Extent {
        var rest = without(first)
        rest.digest = digest &- first.digest &* rest.power
        return rest
    }

    /// The same without the last element of a list.
    private func without(last: Extent) -> Extent {
        var rest = without(last)
        rest.digest = (digest &- last.digest) &* Self.inverse
        return rest
    }

    private func without(_ element: Extent) -> Extent {
        var rest = self
        rest.count -= 1
        rest.bytes -= element.bytes
        if element.isOfList { rest.power &*= Self.inverse }
        return rest
    }
}

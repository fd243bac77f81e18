// SPDX-License-Identifier: Apache-2.0

/// A summary of consecutive elements: their count, their size in bytes and their digest.
struct Extent: BitwiseCopyable, Equatable {
    var count = 0
    var bytes = 0
    /// The sum of the elements' digests.
    ///
    /// In a list, each digest is first multiplied by ``factor`` to the power of the number of elements that follow it.
    /// So the sum depends on the elements and their order, but not on page boundaries or on the history of writes.
    var digest: UInt64 = 0
    /// ``factor`` to the power of the count in a list. Otherwise 1, because the elements imply their order.
    var power: UInt64 = 1

    private static let factor: UInt64 = 0xD134_2543_DE82_EF95
    /// factor · inverse = 1, modulo 2⁶⁴.
    private static let inverse: UInt64 = 0x572B_5EE7_7A54_E3BD

    init() {}

    /// Creates the extent of one element.
    init(_ element: ByteView, _ type: DataType) {
        count = 1
        bytes = element.count
        digest = ValueDigest.folded(
            ValueDigest(element).rawValue ^ 0x1D8E_4E27_C47D_124F,
            UInt64(element.count) ^ 0xEB44_ACCA_B455_D165)
        power = type.layout == .sequence ? Self.factor : 1
    }

    /// Computes the extent of a page.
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

    /// Computes the extent of a page whose digest is already known from ``digest(_:)``.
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

    /// Returns the digest of a whole collection, which also covers its type.
    func digest(_ type: DataType) -> ValueDigest {
        ValueDigest(rawValue: digest &+ Self.mark(of: type))
    }

    private static func mark(of type: DataType) -> UInt64 {
        UInt64(type.number) &* 0xA24B_AED4_963E_E407
    }

    /// Returns the extent of the elements of `a` followed by those of `b`.
    static func + (a: Extent, b: Extent) -> Extent {
        var sum = a
        sum.count += b.count
        sum.bytes += b.bytes
        sum.digest = a.digest &* b.power &+ b.digest
        sum.power = a.power &* b.power
        return sum
    }

    /// Returns the extent after an element is inserted at index `place`.
    /// - Returns: nil for the middle of a list, where the caller must recompute the extent.
    @inline(__always)
    func adding(_ element: Extent, at place: Int) -> Extent? {
        if place == 0 { return element + self }
        return place == count || !element.isOfList ? self + element : nil
    }

    /// Returns the extent after the element at index `place` is removed.
    /// - Returns: nil for the middle of a list, where the caller must recompute the extent.
    @inline(__always)
    func removing(_ element: Extent, at place: Int) -> Extent? {
        if place == 0 || !element.isOfList { return without(first: element) }
        return place == count - 1 ? without(last: element) : nil
    }

    /// Returns the extent after the digest of one element has changed by `difference`; nil in a list.
    func addingToDigest(_ difference: UInt64, _ type: DataType) -> Extent? {
        guard type.layout != .sequence else { return nil }
        var changed: Extent = self
        changed.digest &+= difference
        return changed
    }

    /// For the extent of a single element, whether that element belongs to a list.
    private var isOfList: Bool { power != 1 }

    /// Returns the extent without its first element. Outside lists, this works for any element.
    private func without(first: Extent) -> Extent {
        var rest = without(first)
        rest.digest = digest &- first.digest &* rest.power
        return rest
    }

    /// Returns the extent of a list without its last element.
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

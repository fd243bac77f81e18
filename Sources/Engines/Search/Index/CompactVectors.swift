// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// A copy of a field's vectors with one byte for each element. It gives lower bounds of distances, so that `KNN` has to read only
/// a few vectors in full.
///
/// A row has the document's id, the ``Rounding``, and the elements.
final class CompactVectors {
    /// How a vector relates to its integers.
    struct Rounding: BitwiseCopyable {
        /// The value of the integer 1.
        var scale: Float = 0
        var length: Float = 0
        /// The length of the difference between the vector and its rounded form; infinite if there is no bound.
        var error: Float = .infinity

        init() {}

        /// Rounds the elements to integers of at most a magnitude.
        init(
            _ vector: RawBytes, magnitude: Float, _ store: (_ index: Int, _ integer: Int32) -> Void
        ) {
            var largest: Float = 0
            for index in 0..<vector.count / 4 {
                largest = max(largest, abs(vector.load(Float.self, at: 4 &* index)))
            }
            // Beyond these, the exact distance may overflow or lose bits in ways that the bound does not cover.
            guard largest > 1e-12, largest < 1e12 else { return }
            scale = largest / magnitude
            var (squares, errors): (Double, Double) = (0, 0)
            for index in 0..<vector.count / 4 {
                let element: Float = vector.load(Float.self, at: 4 &* index)
                let integer: Int32 = Int32(
                    element / scale + Float(signOf: element, magnitudeOf: 0.5))
                let difference: Double = Double(element) - Double(integer) * Double(scale)
                squares += Double(element) * Double(element)
                errors += difference * difference
                store(index, integer)
            }
            (length, error) = (Float(squares.squareRoot()), Float(errors.squareRoot()).nextUp)
        }
    }

    /// The vector of a query, with 16 bits for each element.
    struct Probe {
        fileprivate let integers: [Int16]
        fileprivate let rounding: Rounding

        init(_ vector: RawBytes) {
            var elements: [Int16] = Array(repeating: 0, count: vector.count / 4)
            // The inner product has to fit 32 bits.
            let magnitude: Int = min(1 << 14, (1 << 24) / elements.count)
            rounding = Rounding(vector, magnitude: Float(magnitude)) { elements[$0] = Int16($1) }
            integers = elements
        }
    }

    /// It includes unused rows.
    private(set) var rowCount: Int = 0
    private var pages: [RawBytes] = []
    private var unusedRows: [UInt32] = []
    private let (dimensions, rowBytes, rowsPerPage): (Int, Int, Int)
    private let isEuclidean: Bool

    static var headerBytes: Int { 16 }

    init(_ format: VectorFormat) {
        (dimensions, isEuclidean) = (format.dimensions, format.metric == .euclidean)
        rowBytes = Self.headerBytes + dimensions
        rowsPerPage = (96 << 10) / rowBytes
    }

    deinit { for page in pages { page.free() } }

    /// A document with several vectors gets a row without a bound.
    func add(_ vectors: RawBytes, of document: Int) -> UInt32 {
        let number: UInt32 = unusedRows.popLast() ?? appendRow()
        let row: RawBytes = row(Int(number))
        let rounding: Rounding =
            vectors.count > 4 * dimensions
            ? Rounding()
            : Rounding(vectors, magnitude: 127) { row.store(Int8($1), at: Self.headerBytes &+ $0) }
        row.store(UInt32(document), at: 0)
        row.store(rounding, at: 4)
        return number
    }

    func remove(row number: Int) {
        row(number).store(UInt32.max, at: 0)
        unusedRows.append(UInt32(number))
    }

    /// Goes through some rows, and stops after the first whose document may be within a distance.
    func next(
        from number: inout Int, within limit: Double, of probe: Probe, among documents: DocumentSet,
        _ meter: SearchMeter
    ) -> Int? {
        let (page, first): (RawBytes, Int) = (pages[number / rowsPerPage], number)
        var offset: Int = number % rowsPerPage * rowBytes
        defer { meter.pass(uncharged: (number - first) * (1 + dimensions / 256)) }
        let end: Int = min(rowCount, number + 64)
        while number < end, offset < page.count {
            let row: RawBytes = page[offset..<offset &+ rowBytes]
            (number, offset) = (number &+ 1, offset &+ rowBytes)
            let document: Int = Int(row.load(UInt32.self, at: 0))
            guard documents.contains(document) else { continue }
            if lowerBound(from: probe, to: row) <= limit { return document }
        }
        return nil
    }

    func dismantle(_ steps: inout Int) -> Bool {
        while steps > 0, let page = pages.popLast() {
            page.free()
            steps -= 4
        }
        return pages.isEmpty
    }

    /// By the Cauchy-Schwarz inequality, each rounding changes the inner product by at most its error times the other's length.
    @inline(__always)
    private func lowerBound(from probe: Probe, to row: RawBytes) -> Double {
        let (a, b): (Rounding, Rounding) = (probe.rounding, row.load(Rounding.self, at: 4))
        guard a.error + b.error < .infinity else { return -.infinity }
        let integers: Int32 = unsafe cchecksum_inner_product(
            probe.integers, row.start + Self.headerBytes, dimensions)
        let (x, y): (Double, Double) = (Double(a.length), Double(b.length))
        let slack: Double = x * Double(b.error) + Double(a.error) * (y + Double(b.error))
        let product: Double = Double(integers) * Double(a.scale) * Double(b.scale) + slack
        // The exact distance adds 32-bit floats in 16 lanes, and has their rounding errors.
        let tolerance: Double = Double(dimensions / 16 + 16) * 0x1p-23
        return isEuclidean
            ? x * x + y * y - 2 * product - tolerance * (x + y) * (x + y)
            : 1 - product - tolerance * (1 + x * y)
    }

    private func row(_ number: Int) -> RawBytes {
        let offset: Int = number % rowsPerPage * rowBytes
        return pages[number / rowsPerPage][offset..<offset + rowBytes]
    }

    /// The first page grows, so that a field with few vectors takes little memory.
    private func appendRow() -> UInt32 {
        if rowCount % rowsPerPage == 0 {
            pages.append(RawBytes(allocating: rowBytes * (pages.isEmpty ? 1 : rowsPerPage)))
        } else if rowCount * rowBytes == pages[0].count {
            let larger: RawBytes = RawBytes(allocating: rowBytes * min(rowsPerPage, 2 * rowCount))
            larger.copy(pages[0], to: 0)
            exchange(&pages[0], with: larger).free()
        }
        rowCount += 1
        return UInt32(rowCount - 1)
    }
}

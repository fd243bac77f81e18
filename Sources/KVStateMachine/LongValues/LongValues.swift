// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Passes the arrays of long values to the entries and pages that store them, so that they need not be copied.
///
/// Commands hand values around as views. A view of a whole array that is known here leads back to that array.
/// Any other view is copied, so nothing in this class can affect a result.
final class LongValues {
    /// An array with the same bytes as the view at an address.
    struct Offer {
        let address: UInt
        let bytes: [UInt8]
        /// The digest of a string, if it is known.
        let digest: ValueDigest?
    }

    /// A string or element is *long* above this size. It then has an array of its own, which its copies share.
    @inline(__always)
    static var threshold: Int { 32 << 20 }

    private var offers: [Offer] = []
    /// Empty arrays whose memory has been touched. Touching new memory takes far longer than copying into it.
    private var spares: [[UInt8]] = []
    /// The arrays of pages by their address, each with the number of pages that use it. Never iterated.
    private var pages: [UInt: (bytes: [UInt8], useCount: Int)] = [:]

    /// Makes an empty array.
    static func array(capacity: Int) -> [UInt8] {
        unsafe [UInt8](unsafeUninitializedCapacity: capacity) { buffer, _ in
            if let start = buffer.baseAddress { unsafe SystemPages.preferHuge(start, capacity) }
        }
    }

    /// The number of bytes to handle in a slice. It is a multiple of ``ValueDigest/blockBytes``.
    static func byteCount(forSteps steps: Int) -> Int {
        min(steps, 1 << 20) * Semantics.bytesPerStep
    }

    // MARK: Preparing for a command

    func add(_ offer: Offer) { offers.append(offer) }

    func add(spare: [UInt8]) { spares.append(spare) }

    /// Frees what the command has not used.
    func endCommand() { (offers, spares) = ([], []) }

    var offerCount: Int { offers.count }

    /// Frees what a part of the command, such as a script's call, has not used.
    /// - Parameter count: The ``offerCount`` before that part was prepared.
    func endPart(keepingOffers count: Int) { (offers, spares) = (Array(offers.prefix(count)), []) }

    /// Calls `body` with a view of the array, which an entry or page can store without copying it.
    func offering<Result>(
        _ bytes: [UInt8], digest: ValueDigest? = nil, _ body: (ByteView) -> Result
    ) -> Result {
        bytes.withView { view in
            offers.append(Offer(address: view.address, bytes: bytes, digest: digest))
            defer { offers.removeLast() }
            return body(view)
        }
    }

    // MARK: Storing

    /// Returns an empty array with at least this capacity.
    func takeSpare(capacity: Int) -> [UInt8] {
        let fitting: Range<Int> = capacity..<capacity + capacity / 8
        guard let index = spares.firstIndex(where: { fitting.contains($0.capacity) }) else {
            return Self.array(capacity: capacity)
        }
        return spares.remove(at: index)
    }

    /// Returns an array with the bytes of a view.
    func array(of view: ByteView) -> (bytes: [UInt8], digest: ValueDigest?) {
        if let offer = offers.last(where: { $0.address == view.address }),
            offer.bytes.count == view.count
        {
            return (offer.bytes, offer.digest)
        }
        if let page = pages[view.address], page.bytes.count == view.count {
            return (page.bytes, nil)
        }
        var bytes: [UInt8] = takeSpare(capacity: view.count)
        bytes.append(view)
        return (bytes, nil)
    }

    /// Returns the bytes of a view, without a copy if it is long and its array is known.
    @inline(__always)
    func bytes(of view: ByteView) -> [UInt8] { view.isLong ? array(of: view).bytes : view.bytes }

    /// Keeps the bytes of a page until ``release(_:)``. They must not be changed.
    func retain(_ view: ByteView) -> ByteView {
        let bytes: [UInt8] = array(of: view).bytes
        let kept: ByteView = bytes.withView { $0 }
        pages[kept.address, default: (bytes, 0)].useCount += 1
        return kept
    }

    func release(_ page: ByteView) {
        pages[page.address]?.useCount -= 1
        if pages[page.address]?.useCount == 0 { pages[page.address] = nil }
    }
}

extension ByteView {
    var address: UInt { unsafe UInt(bitPattern: buffer.baseAddress) }

    var isLong: Bool { count > LongValues.threshold }
}

extension [UInt8] {
    mutating func append(_ view: ByteView) {
        unsafe append(count: view.count) { unsafe $0.copyMemory(from: view.buffer) }
    }

    mutating func append(zeros count: Int) {
        unsafe append(count: count) { _ = unsafe $0.initializeMemory(as: UInt8.self, repeating: 0) }
    }

    /// Appends bytes that `fill` writes.
    mutating func append(count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        var writer: ByteWriter = ByteWriter(exchange(&self, with: []))
        unsafe writer.write(upTo: count) { free in
            unsafe fill(UnsafeMutableRawBufferPointer(rebasing: free[..<count]))
            return count
        }
        self = writer.bytes
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Owns the bytes that are ready to be sent on one connection.
///
/// Long values are not copied. They are sent straight from the store, and only the bytes around them are here. So such a
/// reply takes no memory, however slowly the client reads it.
struct ReplyOutput {
    /// The output without the lent values.
    var bytes: [UInt8] = []
    /// The bytes at the start that have been sent.
    private var sentBytes = 0
    private var loans: [Loan] = []
    /// The unsent bytes of all lent values.
    private var lentBytes = 0
    private var returnedLoans: [UInt64] = []

    /// A value that is sent directly from the store, with its position in the output and the number of bytes sent.
    private struct Loan {
        let value: LentBytes
        /// The offset in ``bytes`` at which the value belongs.
        var offset: Int
        var sentBytes = 0
    }

    /// The most bytes that one connection sends in one iteration, so that others are served in between.
    private static let bytesPerIteration = 256 << 10

    var isEmpty: Bool { bytes.count == sentBytes }

    /// The unsent bytes.
    var count: Int { ownCount + lentBytes }

    /// The unsent bytes without lent values.
    var ownCount: Int { bytes.count - sentBytes }

    /// The memory in use. It is not the capacity, which depends on the allocator and would make simulations differ.
    var heldBytes: Int { bytes.count }

    /// Appends a bulk string whose contents stay in the store.
    mutating func append(_ value: LentBytes) {
        let offset = ReplyWriter().bulk(ofCount: value.count, to: &bytes)
        loans.append(Loan(value: value, offset: offset))
        lentBytes += value.count
    }

    /// Offers the output to `body`, which returns how much it took, or nil if the connection is broken.
    /// - Returns: The total taken, or nil.
    mutating func send(_ body: (UnsafeRawBufferPointer) -> Int?) -> Int? {
        var total = 0
        while !isEmpty, total < Self.bytesPerIteration {
            let most = Self.bytesPerIteration - total
            let (offered, taken) = unsafe withNext { next in
                let part = unsafe UnsafeRawBufferPointer(rebasing: next.prefix(most))
                return unsafe (part.count, body(part))
            }
            guard let taken else { return nil }
            precondition(taken >= 0 && taken <= offered, "\(taken) bytes taken of \(offered)")
            drop(taken)
            total += taken
            if taken < offered { break }
        }
        if isEmpty {
            sentBytes = 0
            bytes.removeAll(keepingCapacity: true)
        } else if sentBytes > bytes.count / 2 {
            bytes.removeSubrange(..<sentBytes)
            for index in loans.indices { loans[index].offset -= sentBytes }
            sentBytes = 0
        }
        return total
    }

    @inline(__always)
    mutating func takeReturnedLoans() -> [UInt64] {
        defer { if !returnedLoans.isEmpty { returnedLoans = [] } }
        return returnedLoans
    }

    /// Calls `body` with the next contiguous bytes.
    private func withNext<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        if let next = loans.first, next.offset == sentBytes {
            return unsafe body(
                UnsafeRawBufferPointer(rebasing: next.value.bytes[next.sentBytes...]))
        }
        let end = loans.first?.offset ?? bytes.count
        return unsafe bytes.withUnsafeBytes {
            unsafe body(UnsafeRawBufferPointer(rebasing: $0[sentBytes..<end]))
        }
    }

    private mutating func drop(_ count: Int) {
        guard let next = loans.first, next.offset == sentBytes else { return sentBytes += count }
        lentBytes -= count
        loans[0].sentBytes += count
        if loans[0].sentBytes == next.value.count {
            returnedLoans.append(loans.removeFirst().value.id)
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

extension ReplyWriter {
    /// Appends a bulk string.
    public func bulk(_ bytes: [UInt8], to out: inout [UInt8]) {
        unsafe bytes.withUnsafeBytes { unsafe bulk($0, to: &out) }
    }

    /// Appends a bulk string.
    public func bulk(_ bytes: ArraySlice<UInt8>, to out: inout [UInt8]) {
        head(ASCII.dollar, Int64(bytes.count), to: &out)
        out.append(contentsOf: bytes)
        lineBreak(to: &out)
    }

    /// Appends a bulk string.
    public func bulk(_ bytes: UnsafeRawBufferPointer, to out: inout [UInt8]) {
        guard bytes.count >= 32 else { return unsafe shortBulk(bytes, to: &out) }
        // Reserving space once costs less than doing so for each part.
        out.append(addingCapacity: bytes.count + DecimalInteger.longest + 5) { free in
            free.append(ASCII.dollar)
            DecimalInteger.append(Int64(bytes.count), to: &free)
            free.endLine()
            unsafe free.withUnsafeMutableBufferPointer { buffer, count in
                unsafe UnsafeMutableRawBufferPointer(
                    rebasing: UnsafeMutableRawBufferPointer(buffer)[count...]
                ).copyMemory(from: bytes)
                count += bytes.count
            }
            free.endLine()
        }
    }

    /// Most elements of collections: to ask for room seven times would be most of their cost.
    private func shortBulk(_ bytes: UnsafeRawBufferPointer, to out: inout [UInt8]) {
        let count = UInt8(bytes.count)
        out.append(addingCapacity: bytes.count + 7) { free in
            free.append(ASCII.dollar)
            if count >= 10 { free.append(ASCII.zero + count / 10) }
            free.append(ASCII.zero + count % 10)
            free.endLine()
            for index in 0..<bytes.count { unsafe free.append(bytes[index]) }
            free.endLine()
        }
    }

    /// Appends a bulk string.
    public func bulk(_ bytes: RawSpan, to out: inout [UInt8]) {
        unsafe bytes.withUnsafeBytes { buffer in unsafe bulk(buffer, to: &out) }
    }

    /// Appends the digits of a number as a bulk string.
    package func bulk(decimal value: Int64, to out: inout [UInt8]) {
        unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: DecimalInteger.longest) {
            var digits: OutputSpan<UInt8> = unsafe OutputSpan(buffer: $0, initializedCount: 0)
            DecimalInteger.append(value, to: &digits)
            unsafe bulk(digits.span.bytes, to: &out)
        }
    }

    /// Appends what stands around a bulk string that somebody else sends.
    /// - Returns: Where in `out` the string belongs.
    public func bulk(ofCount count: Int, to out: inout [UInt8]) -> Int {
        head(ASCII.dollar, Int64(count), to: &out)
        lineBreak(to: &out)
        return out.count - 2
    }

    /// Appends `text` in UTF-8 as a bulk string.
    public func bulk(_ text: String, to out: inout [UInt8]) {
        head(ASCII.dollar, Int64(text.utf8.count), to: &out)
        out.append(contentsOf: text.utf8)
        lineBreak(to: &out)
    }

    /// Appends a text for people to read: verbatim in RESP3, a bulk string in RESP2.
    ///
    /// - Parameters:
    ///   - text: the text.
    ///   - format: three ASCII letters, `txt` or `mkd`.
    ///   - out: gets the reply.
    public func verbatim(_ text: String, format: String = "txt", to out: inout [UInt8]) {
        guard version == .resp3 else { return bulk(text, to: &out) }
        precondition(format.utf8.count == 3, "a verbatim format has 3 letters, not \"\(format)\"")
        head(UInt8(ascii: "="), Int64(text.utf8.count + 4), to: &out)
        out.append(contentsOf: format.utf8)
        out.append(UInt8(ascii: ":"))
        out.append(contentsOf: text.utf8)
        lineBreak(to: &out)
    }

    /// Appends a text behind three letters that say its format, and a colon: without these in RESP2.
    public func verbatim(withFormat text: [UInt8], to out: inout [UInt8]) {
        guard version == .resp3 else { return bulk(text.dropFirst(4), to: &out) }
        head(UInt8(ascii: "="), Int64(text.count), to: &out)
        out.append(contentsOf: text)
        lineBreak(to: &out)
    }

    /// Appends a number of any size by its digits: a big number in RESP3, a bulk string in RESP2.
    public func bigNumber(_ digits: [UInt8], to out: inout [UInt8]) {
        switch version {
        case .resp2: bulk(digits, to: &out)
        case .resp3: line(UInt8(ascii: "("), digits, to: &out)
        }
    }

    /// Appends a number: a double in RESP3, a bulk string in RESP2.
    ///
    /// The digits are the fewest that read back as `value`.
    public func double(_ value: Double, to out: inout [UInt8]) {
        let text = DoubleText.text(of: value)
        switch version {
        case .resp2: bulk(text, to: &out)
        case .resp3: line(UInt8(ascii: ","), text.utf8, to: &out)
        }
    }

    /// Appends a truth value: `#t` or `#f` in RESP3, 1 or 0 in RESP2.
    public func boolean(_ value: Bool, to out: inout [UInt8]) {
        switch version {
        case .resp2: integer(value ? 1 : 0, to: &out)
        case .resp3: line(UInt8(ascii: "#"), (value ? "t" : "f").utf8, to: &out)
        }
    }
}

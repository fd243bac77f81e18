// SPDX-License-Identifier: Apache-2.0

enum BitFunction: UInt8, CaseIterable {
    case tobit, tohex, bnot, band, bor, bxor, lshift, rshift, arshift, rol, ror, bswap
}

extension LuaMachine {
    /// Operations on 32 bits; results have a sign.
    mutating func bit(_ function: BitFunction, _ call: Call) throws(Fault) -> Outcome {
        let x = try bitsArgument(call, 1)
        let result: UInt32
        switch function {
        case .tobit: result = x
        case .tohex:
            stepsLeft -= 20
            let digits = call.count < 2 ? 8 : Int(Int32(bitPattern: try bitsArgument(call, 2)))
            let text = String(x, radix: 16, uppercase: digits < 0)
            let padded = String(repeating: "0", count: 8 - text.utf8.count) + text
            return try one(heap.string(String(padded.suffix(min(abs(digits), 8)))))
        case .bnot: result = ~x
        case .band, .bor, .bxor:
            var all = x
            for index in stride(from: 2, through: call.count, by: 1) {
                let other = try bitsArgument(call, index)
                all = function == .band ? all & other : function == .bor ? all | other : all ^ other
            }
            result = all
        case .bswap: result = x.byteSwapped
        case .lshift, .rshift, .arshift, .rol, .ror:
            let count = try bitsArgument(call, 2) & 31
            let back = (32 - count) & 31
            result =
                switch function {
                case .lshift: x << count
                case .rshift: x >> count
                case .arshift: UInt32(bitPattern: Int32(bitPattern: x) >> Int32(count))
                case .rol: x << count | x >> back
                case _: x >> count | x << back
                }
        }
        return try one(Value(Int(Int32(bitPattern: result))))
    }

    /// The lowest 32 bits of a number, which is rounded.
    private mutating func bitsArgument(_ call: Call, _ index: Int) throws(Fault) -> UInt32 {
        // The sum has no bits left for a fraction.
        let sum = try numberArgument(call, index) + 6_755_399_441_055_744
        return UInt32(truncatingIfNeeded: sum.bitPattern)
    }
}

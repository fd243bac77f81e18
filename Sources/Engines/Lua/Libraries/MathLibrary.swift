// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

enum MathFunction: UInt8, CaseIterable {
    case abs, acos, asin, atan, atan2, ceil, cos, cosh, deg, exp, floor, fmod, frexp, ldexp, log,
        log10, max, min, modf, pow, rad, random, randomseed, sin, sinh, sqrt, tan, tanh

    /// How many instructions take as long.
    fileprivate var steps: Int {
        switch self {
        case .abs, .ceil, .deg, .floor, .fmod, .frexp, .ldexp, .max, .min, .modf, .rad, .random,
            .randomseed, .sqrt:
            0
        case .atan, .atan2, .cos, .exp, .log, .log10, .sin, .tan: 100
        case .acos, .asin, .cosh, .pow, .sinh, .tanh: 300
        }
    }
}

extension LuaMachine {
    mutating func math(_ function: MathFunction, _ call: Call) throws(Fault) -> Outcome {
        if function == .random { return try one(Value(randomNumber(call))) }
        let x = try numberArgument(call, 1)
        stepsLeft -= function.steps
        let result: Double
        switch function {
        case .abs: result = Swift.abs(x)
        case .acos: result = Maths.acos(x)
        case .asin: result = Maths.asin(x)
        case .atan: result = Maths.atan(x)
        case .atan2: result = Maths.atan2(x, try numberArgument(call, 2))
        case .ceil: result = x.rounded(.up)
        case .cos: result = Maths.cos(x)
        case .cosh: result = Maths.cosh(x)
        case .deg: result = x / (Double.pi / 180)
        case .exp: result = Maths.exp(x)
        case .floor: result = x.rounded(.down)
        case .fmod:
            let divisor = try numberArgument(call, 2)
            // The remainder is computed one bit at a time.
            try surcharge(
                Swift.max(0, Int(x.exponentBitPattern) - Int(divisor.exponentBitPattern)) / 2)
            result = x.truncatingRemainder(dividingBy: divisor)
        case .frexp:
            guard x.isFinite, x != 0 else {
                try push(Value(x))
                try push(Value(0))
                return .results(2)
            }
            try push(Value(Double(sign: x.sign, exponent: -1, significand: x.significand)))
            try push(Value(Int(x.exponent) + 1))
            return .results(2)
        case .ldexp:
            let exponent = Swift.min(Swift.max(try integerArgument(call, 2), -5000), 5000)
            result = Double(sign: .plus, exponent: exponent, significand: x)
        case .log: result = Maths.log(x)
        case .log10: result = Maths.log10(x)
        case .max, .min:
            var best = x
            for index in stride(from: 2, through: call.count, by: 1) {
                let other = try numberArgument(call, index)
                if function == .max ? other > best : other < best { best = other }
            }
            result = best
        case .modf:
            let whole = x.rounded(.towardZero)
            try push(Value(whole))
            try push(Value(x.isInfinite ? 0 : x - whole))
            return .results(2)
        case .pow: result = Maths.power(x, try numberArgument(call, 2))
        case .rad: result = x * (Double.pi / 180)
        case .random: result = 0
        case .randomseed:
            random = Random(seed: UInt64(UInt32(truncatingIfNeeded: Self.integer(x))))
            return .results(0)
        case .sin: result = Maths.sin(x)
        case .sinh: result = Maths.sinh(x)
        case .sqrt: result = x.squareRoot()
        case .tan: result = Maths.tan(x)
        case .tanh: result = Maths.tanh(x)
        }
        return try one(Value(result))
    }

    private mutating func randomNumber(_ call: Call) throws(Fault) -> Double {
        let part = random.next()
        switch call.count {
        case 0: return part
        case 1, 2:
            let low = call.count == 1 ? 1 : Double(try integerArgument(call, 1))
            let high = Double(try integerArgument(call, call.count))
            guard low <= high else {
                throw argumentFault(call, call.count, "interval is empty")
            }
            return (part * (high - low + 1)).rounded(.down) + low
        case _: throw fault("wrong number of arguments")
        }
    }
}

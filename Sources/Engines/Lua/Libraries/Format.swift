// SPDX-License-Identifier: Apache-2.0

/// One `%…` of `string.format`.
private struct Directive {
    var isLeft = false
    var hasPlus = false
    var hasSpace = false
    var hasZeros = false
    var isAlternate = false
    var width = 0
    var precision: Int?
}

extension LuaMachine {
    mutating func format(_ call: Call) throws(Fault) -> Outcome {
        let text = try stringArgument(call, 1)
        try beginOutput(text.count)
        try surcharge(text.count / 8)
        var index = 0
        var next = 1
        while index < text.count {
            let byte = text[index]
            index += 1
            guard byte == UInt8(ascii: "%") else {
                output.append(byte)
                continue
            }
            if index < text.count, text[index] == byte {
                output.append(byte)
                index += 1
                continue
            }
            next += 1
            try prepay(80)
            guard next <= call.count else { throw argumentFault(call, next, "no value") }
            let directive = try directive(text, &index)
            let conversion = index < text.count ? text[index] : 0
            index += 1
            try append(call, next, directive, conversion)
        }
        return try finishOutput()
    }

    private mutating func directive(
        _ text: ByteView, _ index: inout Int
    ) throws(Fault) -> Directive {
        var directive = Directive()
        var flags = 0
        flags: while index < text.count {
            switch text[index] {
            case ASCII.minus: directive.isLeft = true
            case UInt8(ascii: "+"): directive.hasPlus = true
            case UInt8(ascii: " "): directive.hasSpace = true
            case UInt8(ascii: "#"): directive.isAlternate = true
            case ASCII.zero: directive.hasZeros = true
            case _: break flags
            }
            index += 1
            flags += 1
        }
        if flags > 5 { throw fault("invalid format (repeated flags)") }
        directive.width = try number(text, &index) ?? 0
        if index < text.count, text[index] == UInt8(ascii: ".") {
            index += 1
            directive.precision = try number(text, &index) ?? 0
        }
        return directive
    }

    private mutating func number(_ text: ByteView, _ index: inout Int) throws(Fault) -> Int? {
        var number: Int?
        let start = index
        while index < text.count, ASCII.isDigit(text[index]) {
            guard index - start < 2 else {
                throw fault("invalid format (width or precision too long)")
            }
            number = (number ?? 0) * 10 + Int(text[index] - ASCII.zero)
            index += 1
        }
        return number
    }

    private mutating func append(
        _ call: Call, _ index: Int, _ directive: Directive, _ conversion: UInt8
    ) throws(Fault) {
        switch conversion {
        case UInt8(ascii: "c"):
            let byte = UInt8(truncatingIfNeeded: try integerArgument(call, index))
            pad(directive, [byte])
        case UInt8(ascii: "d"), UInt8(ascii: "i"):
            let integer = try wholeArgument(call, index)
            appendNumber(
                directive, isNegative: integer < 0, String(integer.magnitude), isInteger: true)
        case UInt8(ascii: "u"), UInt8(ascii: "o"), UInt8(ascii: "x"), UInt8(ascii: "X"):
            var directive = directive
            (directive.hasPlus, directive.hasSpace) = (false, false)
            let bits = UInt64(bitPattern: try wholeArgument(call, index))
            let radix =
                conversion == UInt8(ascii: "u") ? 10 : conversion == UInt8(ascii: "o") ? 8 : 16
            let isUpper = conversion == UInt8(ascii: "X")
            var digits = String(bits, radix: radix, uppercase: isUpper)
            if directive.isAlternate, bits > 0, radix != 10 {
                digits = (radix == 8 ? "0" : isUpper ? "0X" : "0x") + digits
            }
            appendNumber(directive, isNegative: false, digits, isInteger: true)
        case UInt8(ascii: "e"), UInt8(ascii: "E"), UInt8(ascii: "f"), UInt8(ascii: "g"),
            UInt8(ascii: "G"):
            try appendFloat(directive, conversion, numberArgument(call, index))
        case UInt8(ascii: "q"): try appendQuoted(stringArgument(call, index))
        case UInt8(ascii: "s"):
            let text = try stringArgument(call, index)
            try reserveOutput(text.count + directive.width)
            stepsLeft -= text.count / 16
            let count = min(directive.precision ?? text.count, text.count)
            guard directive.width > count else { return output.append(text[0..<count]) }
            pad(directive, text[0..<count].array)
        case _:
            let name = conversion == 0 ? "" : String(decoding: [conversion], as: UTF8.self)
            throw fault("invalid option '%\(name)' to 'format'")
        }
    }

    /// A number cut to 64 bits as most processors do it.
    private mutating func wholeArgument(_ call: Call, _ index: Int) throws(Fault) -> Int64 {
        let number = try numberArgument(call, index)
        return Int64(exactly: number.rounded(.towardZero)) ?? .min
    }

    private mutating func pad(_ directive: Directive, _ bytes: [UInt8]) {
        let missing = max(0, directive.width - bytes.count)
        if !directive.isLeft { for _ in 0..<missing { output.append(UInt8(ascii: " ")) } }
        output.append(bytes)
        if directive.isLeft { for _ in 0..<missing { output.append(UInt8(ascii: " ")) } }
    }

    private mutating func appendNumber(
        _ directive: Directive, isNegative: Bool, _ digits: String, isInteger: Bool
    ) {
        let sign = isNegative ? "-" : directive.hasPlus ? "+" : directive.hasSpace ? " " : ""
        var digits = digits
        if isInteger, let precision = directive.precision {
            if precision == 0, digits == "0" { digits = "" }
            digits = String(repeating: "0", count: max(0, precision - digits.utf8.count)) + digits
        } else if directive.hasZeros, !directive.isLeft {
            let missing = directive.width - sign.utf8.count - digits.utf8.count
            digits = String(repeating: "0", count: max(0, missing)) + digits
        }
        pad(directive, Array((sign + digits).utf8))
    }

    private mutating func appendFloat(
        _ directive: Directive, _ conversion: UInt8, _ number: Double
    ) throws(Fault) {
        var text = Block<UInt8>(capacity: 64)
        var directive = directive
        let magnitude = abs(number)
        try prepay(Self.steps(forDigitsOf: number))
        let precision = directive.precision ?? 6
        if !number.isFinite {
            directive.hasZeros = false
            text.append(number.isNaN ? "nan" : "inf")
        } else if conversion | 0x20 == UInt8(ascii: "g") {
            NumberText.appendGeneral(
                magnitude, precision: precision, keepsZeros: directive.isAlternate, to: &text)
        } else {
            let decimal = NumberText.Decimal(magnitude)
            if conversion == UInt8(ascii: "f") {
                NumberText.appendFixed(
                    decimal, precision: precision, keepsPoint: directive.isAlternate, to: &text)
            } else {
                NumberText.appendExponential(
                    decimal, precision: precision, keepsPoint: directive.isAlternate, to: &text)
            }
        }
        let digits = text.view.text
        appendNumber(
            directive, isNegative: number.isNaN || number.sign == .minus,
            ASCII.isUpper(conversion) ? digits.uppercased() : digits, isInteger: false)
    }

    /// Appends a text so that Lua reads the same from it.
    private mutating func appendQuoted(_ text: ByteView) throws(Fault) {
        try reserveOutput(text.count * 2)
        try prepay(text.count / 4)
        output.append(UInt8(ascii: "\""))
        for index in 0..<text.count {
            switch text[index] {
            case UInt8(ascii: "\""), ASCII.backslash, ASCII.lineFeed:
                output.append(ASCII.backslash)
                output.append(text[index])
            case ASCII.carriageReturn: output.append("\\r")
            case 0: output.append("\\000")
            case let byte: output.append(byte)
            }
        }
        output.append(UInt8(ascii: "\""))
    }
}

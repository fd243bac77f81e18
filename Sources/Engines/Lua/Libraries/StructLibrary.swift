// SPDX-License-Identifier: Apache-2.0

enum StructFunction: UInt8, CaseIterable {
    case pack, unpack, size
}

/// The format of `struct.pack`, read from left to right.
private struct Layout {
    let text: ByteView
    var index = 0
    var isBig = false
    var alignment = 1

    struct Field {
        let letter: UInt8
        var size: Int
    }

    var isAtEnd: Bool { index >= text.count }

    mutating func number(_ otherwise: Int) -> Int {
        guard index < text.count, ASCII.isDigit(text[index]) else { return otherwise }
        var number = 0
        while index < text.count, ASCII.isDigit(text[index]) {
            number = min(number * 10 + Int(text[index] - ASCII.zero), 1 << 31)
            index += 1
        }
        return number
    }

    /// How many bytes come before a field that begins at an offset.
    func padding(_ offset: Int, _ field: Field) -> Int {
        guard field.size > 0, field.letter != UInt8(ascii: "c") else { return 0 }
        let size = min(field.size, alignment)
        return (size - offset & (size - 1)) & (size - 1)
    }
}

extension LuaMachine {
    mutating func structure(_ function: StructFunction, _ call: Call) throws(Fault) -> Outcome {
        let layout = Layout(text: try stringArgument(call, 1))
        try spend(100 + layout.text.count / 4)
        switch function {
        case .pack: return try pack(call, layout)
        case .unpack: return try unpack(call, layout)
        case .size:
            var layout = layout
            var size = 0
            while let field = try field(&layout, call) {
                let isString = field.letter == UInt8(ascii: "s")
                if isString || field.letter == UInt8(ascii: "c") && field.size == 0 {
                    let option = isString ? "s" : "c0"
                    throw argumentFault(call, 1, "option '\(option)' has no fixed size")
                }
                size += layout.padding(size, field) + field.size
            }
            return try one(Value(size))
        }
    }

    /// The next field; options on the way take effect.
    private mutating func field(
        _ layout: inout Layout, _ call: Call
    ) throws(Fault) -> Layout.Field? {
        while !layout.isAtEnd {
            try surcharge(2)
            let letter = layout.text[layout.index]
            layout.index += 1
            switch letter {
            case UInt8(ascii: " "): continue
            case UInt8(ascii: ">"): layout.isBig = true
            case UInt8(ascii: "<"): layout.isBig = false
            case UInt8(ascii: "!"):
                let alignment = layout.number(8)
                guard alignment.nonzeroBitCount == 1 else {
                    throw fault("alignment \(alignment) is not a power of 2")
                }
                layout.alignment = alignment
            case UInt8(ascii: "b"), UInt8(ascii: "B"), UInt8(ascii: "x"):
                return Layout.Field(letter: letter, size: 1)
            case UInt8(ascii: "h"), UInt8(ascii: "H"): return Layout.Field(letter: letter, size: 2)
            case UInt8(ascii: "f"): return Layout.Field(letter: letter, size: 4)
            case UInt8(ascii: "l"), UInt8(ascii: "L"), UInt8(ascii: "T"), UInt8(ascii: "d"):
                return Layout.Field(letter: letter, size: 8)
            case UInt8(ascii: "s"): return Layout.Field(letter: letter, size: 0)
            case UInt8(ascii: "c"): return Layout.Field(letter: letter, size: layout.number(1))
            case UInt8(ascii: "i"), UInt8(ascii: "I"):
                let size = layout.number(4)
                guard size <= 32 else {
                    throw fault("integral size \(size) is larger than limit of 32")
                }
                return Layout.Field(letter: letter, size: size)
            case _:
                let shown = String(decoding: [letter], as: UTF8.self)
                throw argumentFault(call, 1, "invalid format option '\(shown)'")
            }
        }
        return nil
    }

    private mutating func pack(_ call: Call, _ layout: Layout) throws(Fault) -> Outcome {
        var layout = layout
        var next = 1
        try beginOutput(0)
        while let field = try field(&layout, call) {
            for _ in 0..<layout.padding(output.count, field) { output.append(0) }
            if field.letter == UInt8(ascii: "x") {
                output.append(0)
                continue
            }
            next += 1
            switch field.letter {
            case UInt8(ascii: "f"):
                let number = try numberArgument(call, next)
                let bits = heap.budget.revision.portableFloat(number).bitPattern
                appendBytes(UInt64(bits), 4, isBig: layout.isBig)
            case UInt8(ascii: "d"):
                let number = try numberArgument(call, next)
                appendBytes(
                    heap.budget.revision.portable(number).bitPattern, 8, isBig: layout.isBig)
            case UInt8(ascii: "c"), UInt8(ascii: "s"):
                let text = try stringArgument(call, next)
                let count = field.size == 0 ? text.count : field.size
                guard text.count >= count else {
                    throw argumentFault(call, next + 1, "string too short")
                }
                try reserveOutput(count + 1)
                output.append(text[0..<count])
                if field.letter == UInt8(ascii: "s") { output.append(0) }
            case _:
                let number = try numberArgument(call, next).rounded(.towardZero)
                let bits =
                    Int64(exactly: number).map { UInt64(bitPattern: $0) }
                    ?? UInt64(exactly: number) ?? 1 << 63
                appendBytes(bits, field.size, isBig: layout.isBig)
            }
        }
        return try finishOutput()
    }

    /// Appends the lowest bytes of a number.
    mutating func appendBytes(_ bits: UInt64, _ size: Int, isBig: Bool) {
        for place in 0..<size {
            let index = isBig ? size - 1 - place : place
            output.append(index < 8 ? UInt8(truncatingIfNeeded: bits >> UInt64(index * 8)) : 0)
        }
    }

    private mutating func unpack(_ call: Call, _ layout: Layout) throws(Fault) -> Outcome {
        var layout = layout
        let data = try stringArgument(call, 2)
        var place = try integerArgument(call, 3, default: 1) - 1
        guard place != -1 else { throw argumentFault(call, 3, "offset must be 1 or greater") }
        let base = top
        guard place >= 0 else { throw argumentFault(call, 2, "data string too short") }
        while var field = try field(&layout, call) {
            place += layout.padding(place, field)
            if field.letter == UInt8(ascii: "c"), field.size == 0 {
                guard top > base, let size = stack[top - 1].number else {
                    throw fault("format 'c0' needs a previous size")
                }
                field.size = max(0, Self.integer(size))
                top -= 1
            }
            guard place <= data.count, field.size <= data.count - place else {
                throw argumentFault(call, 2, "data string too short")
            }
            let bytes = data[place..<place + field.size]
            place += field.size
            switch field.letter {
            case UInt8(ascii: "x"): continue
            case UInt8(ascii: "f"):
                let bits = UInt32(truncatingIfNeeded: Self.bits(bytes, isBig: layout.isBig))
                try push(Value(foreign: Double(Float(bitPattern: bits))))
            case UInt8(ascii: "d"):
                let bits = Self.bits(bytes, isBig: layout.isBig)
                try push(Value(foreign: Double(bitPattern: bits)))
            case UInt8(ascii: "c"): try push(heap.string(bytes))
            case UInt8(ascii: "s"):
                var end = place
                while end < data.count, data[end] != 0 { end += 1 }
                try surcharge((end - place) / 4)
                guard end < data.count else { throw fault("unfinished string in data") }
                try push(heap.string(data[place..<end]))
                place = end + 1
            case let letter:
                let bits = Self.bits(bytes, isBig: layout.isBig)
                guard ASCII.isLower(letter) else {
                    try push(Value(Double(bits)))
                    continue
                }
                let unused = UInt64(64 - min(field.size, 8) * 8)
                try push(Value(Double(Int64(bitPattern: bits << unused) >> Int64(unused))))
            }
        }
        try push(Value(place + 1))
        return .results(top - base)
    }

    /// A number made of bytes, of which the lowest eight count.
    static func bits(_ bytes: ByteView, isBig: Bool) -> UInt64 {
        var bits: UInt64 = 0
        for place in 0..<min(bytes.count, 8) {
            let byte = bytes[isBig ? bytes.count - 1 - place : place]
            bits |= UInt64(byte) << UInt64(place * 8)
        }
        return bits
    }
}

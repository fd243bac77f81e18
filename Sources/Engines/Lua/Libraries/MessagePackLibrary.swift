// SPDX-License-Identifier: Apache-2.0

enum MessagePackFunction: UInt8, CaseIterable {
    case pack, unpack, unpackOne, unpackLimit
}

extension LuaMachine {
    mutating func messagePack(
        _ function: MessagePackFunction, _ call: Call
    ) throws(Fault) -> Outcome {
        switch function {
        case .pack:
            guard call.count > 0 else {
                throw argumentFault(call, 0, "MessagePack pack needs input.")
            }
            try beginOutput(0)
            for index in 1...call.count { try pack(argument(call, index), depth: 0) }
            return try finishOutput()
        case .unpack: return try unpack(call, limit: nil, offset: 0)
        case .unpackOne:
            return try unpack(call, limit: 1, offset: integerArgument(call, 2, default: 0))
        case .unpackLimit:
            let limit = try integerArgument(call, 2)
            return try unpack(call, limit: limit, offset: integerArgument(call, 3, default: 0))
        }
    }

    // MARK: Packing

    /// What lies deeper is left out.
    private static let deepest = 16

    private mutating func pack(_ value: Value, depth: Int) throws(Fault) {
        try spend(10)
        try reserveOutput(16)
        switch value.kind {
        case .string:
            let text = heap.bytes(of: value)
            try reserveOutput(text.count + 5)
            stepsLeft -= text.count / 16
            if (32..<256).contains(text.count) {
                output.append(0xD9)
                output.append(UInt8(text.count))
            } else {
                appendHeader(text.count, short: 0xA0, 32, long: 0xDA)
            }
            output.append(text)
        case .boolean: output.append(value.isTrue ? 0xC3 : 0xC2)
        case .number: packNumber(value.double)
        case .table where depth < Self.deepest: try packTable(value, depth: depth + 1)
        case .table, .nil, .null, .closure, .native, .coroutine, .cell: output.append(0xC0)
        }
    }

    /// Appends how many there are: in the first byte if they are few, or in two or four more.
    private mutating func appendHeader(_ count: Int, short: UInt8, _ fewer: Int, long: UInt8) {
        if count < fewer {
            output.append(short | UInt8(count))
        } else {
            output.append(count <= 0xFFFF ? long : long + 1)
            appendBytes(UInt64(count), count <= 0xFFFF ? 2 : 4, isBig: true)
        }
    }

    private mutating func packTable(_ table: Value, depth: Int) throws(Fault) {
        try surcharge(heap.tables[table.index].slots / 4)
        if let (count, largest) = heap.tables[table.index].positions(), count == largest {
            try spend(count)
            appendHeader(count, short: 0x90, 16, long: 0xDC)
            for position in 0..<count {
                try pack(heap.get(table, Value(position + 1)), depth: depth)
            }
            return
        }
        let count = heap.tables[table.index].count
        try spend(count)
        appendHeader(count, short: 0x80, 16, long: 0xDE)
        var key = Value.nil
        while let entry = try next(table, key) {
            key = entry.key
            try pack(key, depth: depth)
            try pack(entry.value, depth: depth)
        }
    }

    private mutating func packNumber(_ number: Double) {
        guard let integer = Int64(exactly: number) else {
            let short = Float(number)
            if Double(short) == number {
                output.append(0xCA)
                return appendBytes(UInt64(short.bitPattern), 4, isBig: true)
            }
            output.append(0xCB)
            return appendBytes((number.isNaN ? .nan : number).bitPattern, 8, isBig: true)
        }
        if integer >= -32, integer < 128 {
            return output.append(UInt8(truncatingIfNeeded: integer))
        }
        // The size is two to the power of what the first byte says more than this.
        let first: UInt8 = integer < 0 ? 0xD0 : 0xCC
        var power: UInt8 = 0
        let bits = integer < 0 ? UInt64(~integer) << 1 : UInt64(integer)
        while power < 3, bits >> (8 << UInt64(power)) != 0 { power += 1 }
        output.append(first + power)
        appendBytes(UInt64(bitPattern: integer), 1 << Int(power), isBig: true)
    }

    // MARK: Unpacking

    private mutating func unpack(
        _ call: Call, limit: Int?, offset: Int
    ) throws(Fault) -> Outcome {
        let data = try stringArgument(call, 1)
        guard offset >= 0, limit ?? 0 >= 0 else {
            throw fault(
                "Invalid request to unpack with offset of \(offset) and limit of \(data.count).")
        }
        guard offset <= data.count else {
            throw fault("Start offset \(offset) greater than input length \(data.count).")
        }
        try prepay(data.count - offset)
        let isAll = limit == nil || limit == 0 && offset == 0
        let base = top
        if !isAll { try push(.nil) }
        var index = offset
        var count = 0
        while index < data.count, isAll || count < limit ?? 0 {
            try push(unpack(data, &index, depth: 0))
            count += 1
        }
        if !isAll { stack[base] = Value(index == data.count ? -1 : index) }
        return .results(top - base)
    }

    private mutating func take(
        _ count: Int, _ data: ByteView, _ index: inout Int
    ) throws(Fault) -> ByteView {
        guard data.count - index >= count else { throw fault("Missing bytes in input.") }
        defer { index += count }
        return data[index..<index + count]
    }

    private mutating func takeNumber(
        _ size: Int, _ data: ByteView, _ index: inout Int
    ) throws(Fault) -> UInt64 {
        Self.bits(try take(size, data, &index), isBig: true)
    }

    private mutating func unpack(
        _ data: ByteView, _ index: inout Int, depth: Int
    ) throws(Fault) -> Value {
        try surcharge(3)
        let first = try take(1, data, &index)[0]
        switch first {
        case 0x00...0x7F: return Value(Int(first))
        case 0xE0...0xFF: return Value(Int(Int8(bitPattern: first)))
        case 0x80...0x8F: return try unpackMap(Int(first & 15), data, &index, depth: depth)
        case 0x90...0x9F: return try unpackArray(Int(first & 15), data, &index, depth: depth)
        case 0xA0...0xBF: return try heap.string(take(Int(first & 31), data, &index))
        case 0xC0: return .nil
        case 0xC2: return .false
        case 0xC3: return .true
        case 0xCA:
            let bits = UInt32(truncatingIfNeeded: try takeNumber(4, data, &index))
            return Value(foreign: Double(Float(bitPattern: bits)))
        case 0xCB:
            return Value(foreign: Double(bitPattern: try takeNumber(8, data, &index)))
        case 0xCC...0xCF:
            return Value(Double(try takeNumber(1 << Int(first - 0xCC), data, &index)))
        case 0xD0...0xD3:
            let size = 1 << Int(first - 0xD0)
            let unused = UInt64(64 - size * 8)
            let bits = try takeNumber(size, data, &index) << unused
            return Value(Double(Int64(bitPattern: bits) >> Int64(unused)))
        case 0xD9...0xDB:
            let count = Int(try takeNumber(1 << Int(first - 0xD9), data, &index))
            return try heap.string(take(count, data, &index))
        case 0xDC, 0xDD:
            let count = Int(try takeNumber(first == 0xDC ? 2 : 4, data, &index))
            return try unpackArray(count, data, &index, depth: depth)
        case 0xDE, 0xDF:
            let count = Int(try takeNumber(first == 0xDE ? 2 : 4, data, &index))
            return try unpackMap(count, data, &index, depth: depth)
        case _: throw fault("Bad data format in input.")
        }
    }

    private mutating func table(depth: Int) throws(Fault) -> Value {
        guard depth < 1000 else { throw limitFault("stack overflow") }
        return try heap.table()
    }

    private mutating func unpackArray(
        _ count: Int, _ data: ByteView, _ index: inout Int, depth: Int
    ) throws(Fault) -> Value {
        let table = try table(depth: depth)
        for position in 0..<count {
            try heap.set(table, at: position + 1, unpack(data, &index, depth: depth + 1))
        }
        return table
    }

    private mutating func unpackMap(
        _ count: Int, _ data: ByteView, _ index: inout Int, depth: Int
    ) throws(Fault) -> Value {
        let table = try table(depth: depth)
        for _ in 0..<count {
            let key = try unpack(data, &index, depth: depth + 1)
            try store(table, key, unpack(data, &index, depth: depth + 1))
        }
        return table
    }
}

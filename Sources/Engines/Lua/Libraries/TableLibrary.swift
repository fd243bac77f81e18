// SPDX-License-Identifier: Apache-2.0

enum TableFunction: UInt8, CaseIterable {
    case concat, foreach, foreachi, getn, insert, maxn, remove, setn, sort
}

extension LuaMachine {
    mutating func table(_ function: TableFunction, _ call: Call) throws(Fault) -> Outcome {
        let list = try tableArgument(call, 1)
        let length = heap.tables[list.index].length
        switch function {
        case .concat: return try concatenate(call, list)
        case .foreach, .foreachi:
            let body = try functionArgument(call, 2)
            return try builtIn(
                function == .foreach ? .foreach : .foreachi, [list, body], call.then)
        case .getn: return try one(Value(length))
        case .setn: throw fault("'setn' is obsolete")
        case .insert:
            switch call.count {
            case 2: try store(list, Value(length + 1), argument(call, 2))
            case 3:
                let position = try integerArgument(call, 2)
                try checkWritable(list)
                try spend(4 * max(0, length - position))
                for index in stride(from: max(length, position - 1), to: position - 1, by: -1) {
                    try heap.set(list, at: index + 1, heap.get(list, Value(index)))
                }
                try heap.set(list, at: position, argument(call, 3))
            case _: throw fault("wrong number of arguments to 'insert'")
            }
            return .results(0)
        case .remove:
            let position = try integerArgument(call, 2, default: length)
            guard position >= 1, position <= length else { return .results(0) }
            try checkWritable(list)
            let removed = heap.get(list, Value(position))
            for index in position..<max(position, length) {
                try heap.set(list, at: index, heap.get(list, Value(index + 1)))
            }
            try heap.set(list, at: length, .nil)
            stepsLeft -= 4 * (length - position)
            return try one(removed)
        case .maxn:
            var largest = 0.0
            heap.tables[list.index].visit { key, _ in
                if let number = key.number, number > largest { largest = number }
            }
            stepsLeft -= heap.tables[list.index].slots
            return try one(Value(max(largest, Double(length))))
        case .sort: return try sort(call, list)
        }
    }

    private mutating func concatenate(_ call: Call, _ list: Value) throws(Fault) -> Outcome {
        let separator = argument(call, 2).isNil ? nil : try stringArgument(call, 2)
        let first = try integerArgument(call, 3, default: 1)
        let last = try integerArgument(call, 4, default: heap.tables[list.index].length)
        try beginOutput(0)
        var position = first
        // The charge below the loop is not reached if an element is refused.
        defer { if position <= last { heap.budget.surchargeUnchecked(4 * (position - first)) } }
        while position <= last {
            let value = heap.get(list, Value(position))
            if value.isNumber {
                try write(value.double)
            } else {
                guard value.isString else {
                    throw fault(
                        "invalid value (\(value.typeName)) at index \(position) in table for 'concat'"
                    )
                }
                let bytes = heap.bytes(of: value)
                try reserveOutput(bytes.count)
                output.append(bytes)
            }
            if position < last, let separator {
                try reserveOutput(separator.count)
                output.append(separator)
            }
            position += 1
        }
        stepsLeft -= 4 * max(0, last - first) + output.count / 16
        return try finishOutput()
    }

    private mutating func sort(_ call: Call, _ list: Value) throws(Fault) -> Outcome {
        let length = heap.tables[list.index].length
        try checkWritable(list)
        let before = argument(call, 2)
        if !before.isNil { _ = try functionArgument(call, 2) }
        // Where equal values can't be told apart, any way to sort will do.
        guard before.isNil, heap.tables[list.index].metatable.isNil else {
            return try builtIn(.sort, [list, before], call.then)
        }
        var values = unsafe heap.tables[list.index].values
        let rounds = Int.bitWidth - length.leadingZeroBitCount
        try prepay(length * rounds)
        if unsafe values.allSatisfy({ $0.isNumber && !$0.double.isNaN }) {
            unsafe values.sort { $0.double < $1.double }
        } else if unsafe values.allSatisfy({ $0.isString }) {
            // The list may hold one long text any number of times.
            let blocks = unsafe values.reduce(0) { $0 + heap.bytes(of: $1).count / 256 }
            if blocks > 0 { try spend(4 * blocks * rounds) }
            let rest = unsafe values.reduce(0) { $0 + heap.bytes(of: $1).count % 256 }
            try surcharge((length + rest / 32) * rounds)
            let texts = unsafe values.sorted { heap.bytes(of: $0).compare(heap.bytes(of: $1)) < 0 }
            for (index, text) in texts.enumerated() { unsafe values[index] = text }
        } else {
            return try builtIn(.sort, [list, before], call.then)
        }
        return .results(0)
    }
}

// SPDX-License-Identifier: Apache-2.0

enum StringFunction: UInt8, CaseIterable {
    case byte, char, dump, find, format, gmatch, gsub, len, lower, match, rep, reverse, sub, upper
}

extension LuaMachine {
    mutating func string(_ function: StringFunction, _ call: Call) throws(Fault) -> Outcome {
        switch function {
        case .byte:
            let text = try stringArgument(call, 1)
            let first = try integerArgument(call, 2, default: 1)
            let last = try integerArgument(call, 3, default: first)
            let range = Self.range(first, last, text.count)
            guard range.count < Self.stackSize - top - 64 else {
                throw fault("string slice too long")
            }
            stepsLeft -= range.count
            for index in range { try push(Value(Int(text[index]))) }
            return .results(range.count)
        case .char:
            discardOutput()
            for index in stride(from: 1, through: call.count, by: 1) {
                guard let byte = UInt8(exactly: try integerArgument(call, index)) else {
                    throw argumentFault(call, index, "invalid value")
                }
                output.append(byte)
            }
            return try finishOutput()
        case .dump:
            // What begins like this is no text, and nothing else is ever loaded.
            guard try functionArgument(call, 1).isClosure else {
                throw fault("unable to dump given function")
            }
            return try one(heap.string("\u{1B}LuaQ"))
        case .find, .match: return try find(call, isMatch: function == .match)
        case .format: return try format(call)
        case .gmatch:
            let arguments = [try stringValue(call, 1), try stringValue(call, 2), Self.search]
            return try builtIn(.gmatch, arguments, call.then)
        case .gsub: return try substitute(call)
        case .len: return try one(Value(stringArgument(call, 1).count))
        case .lower, .upper:
            let text = try stringArgument(call, 1)
            try beginOutput(text.count)
            try prepay(text.count / 2)
            for index in 0..<text.count {
                let byte = text[index]
                let changes = function == .lower ? ASCII.isUpper(byte) : ASCII.isLower(byte)
                output.append(changes ? byte ^ 0x20 : byte)
            }
            return try finishOutput()
        case .rep:
            let text = try stringArgument(call, 1)
            let count = max(0, try integerArgument(call, 2))
            let (total, overflows) = text.count.multipliedReportingOverflow(by: count)
            guard !overflows else { throw .outOfMemory }
            try beginOutput(total)
            if total > 0 {
                output.append(text)
                output.repeatBytes(to: total)
            }
            return try finishOutput()
        case .reverse:
            let text = try stringArgument(call, 1)
            try beginOutput(text.count)
            try prepay(text.count / 2)
            for index in stride(from: text.count - 1, through: 0, by: -1) {
                output.append(text[index])
            }
            return try finishOutput()
        case .sub:
            let text = try stringArgument(call, 1)
            let first = try integerArgument(call, 2)
            let range = Self.range(first, try integerArgument(call, 3, default: -1), text.count)
            stepsLeft -= range.count / 16
            return try one(heap.prepaidString(text[range]))
        }
    }

    static var search: Value { Library.hidden.value(HiddenFunction.search.rawValue) }

    /// The places from `first` to `last`, which count from 1, or back from the end if they are negative.
    private static func range(_ first: Int, _ last: Int, _ count: Int) -> Range<Int> {
        let start = max(first < 0 ? count + first : first - 1, 0)
        let end = min(last < 0 ? count + last + 1 : last, count)
        return start < end ? start..<end : 0..<0
    }

    // MARK: Patterns

    /// What one call may take to find its pattern, again and again if it replaces: nobody else does anything meanwhile, so it
    /// must not take as long as an election would. Later revisions have one limit for all native functions instead.
    private static var mostPatternSteps: Int { 8_000_000 }

    private mutating func pattern(_ text: ByteView, _ pattern: ByteView) -> Pattern {
        stepsLeft -= 30
        let limit: Int = revision >= .largeScripts ? .max : Self.mostPatternSteps
        return Pattern(pattern, in: text, steps: min(max(stepsLeft, 0), limit))
    }

    /// Finds a pattern, and takes what that costs.
    private mutating func find(
        _ pattern: inout Pattern, from start: Int, isAnchored: Bool
    ) throws(Fault) -> Range<Int>? {
        let before = pattern.steps
        defer { stepsLeft -= pattern.steps - before }
        do throws(Pattern.Failure) {
            return try pattern.find(from: start, isAnchored: isAnchored)
        } catch {
            switch error {
            case .malformed(let message):
                // The search for a closing bracket may have read the whole pattern.
                try surcharge(pattern.pattern.count / 4)
                throw message == Pattern.tooComplex ? limitFault(message) : fault(message)
            case .outOfSteps: throw .outOfSteps
            }
        }
    }

    private static func isAnchored(_ pattern: ByteView) -> Bool {
        pattern.count > 0 && pattern[0] == UInt8(ascii: "^")
    }

    private mutating func find(_ call: Call, isMatch: Bool) throws(Fault) -> Outcome {
        let text = try stringArgument(call, 1)
        let wanted = try stringArgument(call, 2)
        let first = try integerArgument(call, 3, default: 1)
        let start = min(max(first < 0 ? text.count + first : first - 1, 0), text.count)
        if !isMatch { try surcharge(wanted.count / 4) }
        if !isMatch, argument(call, 4).isTrue || Pattern.isPlain(wanted) {
            try prepay((text.count - start) / (wanted.count > 1 ? 1 : 4))
            guard let place = text.find(wanted, from: start) else { return try one(.nil) }
            try push(Value(place + 1))
            try push(Value(place + wanted.count))
            return .results(2)
        }
        var pattern = pattern(text, wanted)
        guard let range = try find(&pattern, from: start, isAnchored: Self.isAnchored(wanted))
        else { return try one(.nil) }
        let base = top
        if !isMatch {
            try push(Value(range.lowerBound + 1))
            try push(Value(range.upperBound))
        }
        if isMatch || !pattern.captures.isEmpty { try pushCaptures(pattern, range) }
        return .results(top - base)
    }

    /// All captures, or what was found if there are none.
    private mutating func pushCaptures(_ pattern: Pattern, _ range: Range<Int>) throws(Fault) {
        for index in 0..<max(pattern.captures.count, 1) {
            try push(try capture(pattern, range, index))
        }
    }

    private mutating func capture(
        _ pattern: Pattern, _ range: Range<Int>, _ index: Int
    ) throws(Fault) -> Value {
        if pattern.captures.isEmpty, index == 0 { return try heap.string(pattern.text[range]) }
        guard pattern.captures.indices.contains(index) else { throw fault("invalid capture index") }
        let capture = pattern.captures[index]
        switch capture.kind {
        case .open: throw fault("unfinished capture")
        case .position: return Value(capture.start + 1)
        case .closed:
            return try heap.string(pattern.text[capture.start..<capture.start + capture.count])
        }
    }

    /// `search(text, pattern, start, isLiteral)`: the first and last place, and the captures.
    mutating func search(_ call: Call) throws(Fault) -> Outcome {
        let text = try stringArgument(call, 1)
        let wanted = try stringArgument(call, 2)
        let start = try integerArgument(call, 3) - 1
        guard start <= text.count else { return .results(0) }
        var pattern = pattern(text, wanted)
        // To `gmatch` a `^` is nothing special.
        let isAnchored = !argument(call, 4).isTrue && Self.isAnchored(wanted)
        guard let range = try find(&pattern, from: start, isAnchored: isAnchored) else {
            return .results(0)
        }
        let base = top
        try push(Value(range.lowerBound + 1))
        try push(Value(range.upperBound))
        try pushCaptures(pattern, range)
        return .results(top - base)
    }

    private mutating func substitute(_ call: Call) throws(Fault) -> Outcome {
        let text = try stringArgument(call, 1)
        let wanted = try stringArgument(call, 2)
        var replacement = argument(call, 3)
        let limit = try integerArgument(call, 4, default: text.count + 1)
        let isAnchored = Self.isAnchored(wanted)
        if replacement.isFunction {
            let arguments = [
                argument(call, 1), argument(call, 2), replacement, Value(limit), Self.search,
                Value(isAnchored),
            ]
            return try builtIn(.gsub, arguments, call.then)
        }
        if !replacement.isTable {
            guard replacement.isString || replacement.isNumber else {
                throw argumentFault(call, 3, "string/function/table expected")
            }
            replacement = try stringValue(call, 3)
        }
        try beginOutput(text.count)
        var pattern = pattern(text, wanted)
        var (start, kept, count) = (0, 0, 0)
        while count < limit, start <= text.count,
            let range = try find(&pattern, from: start, isAnchored: isAnchored)
        {
            count += 1
            try prepay(5)
            output.append(text[kept..<range.lowerBound])
            try append(replacement, pattern, range)
            kept = range.upperBound
            start = range.isEmpty ? kept + 1 : kept
            if isAnchored { break }
        }
        output.append(text[kept..<text.count])
        try surcharge(output.count / 16)
        try push(heap.string(output.view))
        output.truncate(to: 0)
        try push(Value(count))
        return .results(2)
    }

    /// Appends what takes the place of something found: a text with `%1` in it, or a table's value.
    private mutating func append(
        _ replacement: Value, _ pattern: Pattern, _ range: Range<Int>
    ) throws(Fault) {
        if replacement.isTable {
            stepsLeft -= 100
            let value = heap.get(replacement, try capture(pattern, range, 0))
            guard value.isTrue else { return output.append(pattern.text[range]) }
            return try appendText(value, "invalid replacement value (a \(value.typeName))")
        }
        let text = heap.bytes(of: replacement)
        try reserveOutput(text.count)
        // A long one takes its time though nothing comes of it.
        if text.count >= 64 { try spend(text.count / 4) } else { try surcharge(text.count / 4) }
        var index = 0
        while index < text.count {
            if text[index] == UInt8(ascii: "%"), index + 1 < text.count {
                index += 1
                if text[index] == ASCII.zero {
                    try reserveOutput(range.count)
                    output.append(pattern.text[range])
                } else if ASCII.isDigit(text[index]) {
                    try surcharge(5)
                    let value = try capture(pattern, range, Int(text[index]) - 49)
                    try appendText(value, "")
                } else {
                    output.append(text[index])
                }
            } else {
                output.append(text[index])
            }
            index += 1
        }
    }

    private mutating func appendText(_ value: Value, _ message: String) throws(Fault) {
        if value.isNumber { return try write(value.double) }
        guard value.isString else { throw fault(message) }
        let bytes = heap.bytes(of: value)
        try reserveOutput(bytes.count)
        stepsLeft -= bytes.count / 16
        output.append(bytes)
    }
}

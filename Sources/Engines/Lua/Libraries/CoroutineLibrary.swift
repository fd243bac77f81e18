// SPDX-License-Identifier: Apache-2.0

enum CoroutineFunction: UInt8, CaseIterable {
    case create, resume, running, status, wrap, yield
}

// A coroutine that runs has its frames and values on the machine's stacks, above a frame that says
// which it is. One that waits keeps them in the heap, and may come back at another place.
extension LuaMachine {
    mutating func coroutine(_ function: CoroutineFunction, _ call: Call) throws(Fault) -> Outcome {
        switch function {
        case .create: return try one(create(call))
        case .wrap:
            let coroutine = try create(call)
            let resume = Library.coroutine.value(CoroutineFunction.resume.rawValue)
            return try builtIn(.wrap, [coroutine, resume], call.then)
        case .running:
            guard let coroutineFrame else { return try one(.nil) }
            return try one(.coroutine(frames[coroutineFrame].closure))
        case .status:
            let status = heap.coroutines[try coroutineArgument(call).index].status
            return try one(heap.string(status.rawValue))
        case .resume: return try resume(call)
        case .yield: return try yield(call)
        }
    }

    /// Has the coroutine around the one that ends or waits be the one that runs.
    /// - Parameter frame: The frame of the one that does, which is gone.
    mutating func leaveCoroutine(_ frame: Frame, _ status: Heap.Coroutine.Status) {
        heap.coroutines[frame.closure].status = status
        coroutineFrame = frame.extra < 0 ? nil : frame.extra
        if let coroutineFrame { heap.coroutines[frames[coroutineFrame].closure].status = .running }
    }

    private mutating func coroutineArgument(_ call: Call) throws(Fault) -> Value {
        let value = argument(call, 1)
        guard value.kind == .coroutine else {
            throw argumentFault(call, 1, "coroutine expected")
        }
        return value
    }

    private mutating func create(_ call: Call) throws(Fault) -> Value {
        let function = try functionArgument(call, 1)
        guard function.isClosure else { throw argumentFault(call, 1, "Lua function expected") }
        stepsLeft -= 20
        let values = UnsafeMutablePointer<Value>.allocate(capacity: 1)
        unsafe values.initialize(to: function)
        let coroutine = unsafe Heap.Coroutine(
            values: values, valueCount: 1, frames: .allocate(capacity: 1), frameCount: 0)
        let index = heap.coroutines.insert(coroutine)
        try heap.charge(taken: coroutine.bytes)
        return .coroutine(index)
    }

    private mutating func resume(_ call: Call) throws(Fault) -> Outcome {
        let index = try coroutineArgument(call).index
        let coroutine = heap.coroutines[index]
        let slot = call.first - 1
        guard coroutine.status == .suspended else {
            try push(.false)
            try push(heap.string("cannot resume \(coroutine.status.rawValue) coroutine"))
            return .results(2)
        }
        try surcharge(coroutine.valueCount / 4 + 2 * coroutine.frameCount)
        try pushFrame(.resume, at: slot, coroutine: index, call.then)
        if let coroutineFrame { heap.coroutines[frames[coroutineFrame].closure].status = .normal }
        heap.coroutines[index].status = .running
        frames[frames.count - 1].extra = coroutineFrame ?? -1
        coroutineFrame = frames.count - 1

        // What it had on the stack comes first, then the arguments.
        let arguments = slot + 1 + coroutine.valueCount
        try move(from: slot + 2, to: arguments, count: call.count - 1)
        for offset in 0..<coroutine.valueCount {
            stack[slot + 1 + offset] = unsafe coroutine.values[offset]
        }
        guard coroutine.frameCount > 0 else {
            return .call(
                at: slot + 1, count: call.count - 1,
                Continuation(kind: .guarded, target: slot + 1))
        }
        guard frames.count + coroutine.frameCount < Self.mostFrames else {
            throw fault("stack overflow")
        }
        for offset in 0..<coroutine.frameCount {
            let frame = unsafe coroutine.frames[offset].moved(by: slot + 1)
            if frame.kind == .function {
                try prepareStack(frame.base + functions[frame.function].registerCount)
            }
            frames.append(frame)
        }
        // The last of them only says where the results of `yield` go.
        let then = frames.removeLast().then
        top = arguments + call.count - 1
        _ = try deliver(from: arguments, count: call.count - 1, then)
        return .switched
    }

    private mutating func yield(_ call: Call) throws(Fault) -> Outcome {
        guard let resumed = coroutineFrame else {
            throw fault("attempt to yield from outside a coroutine")
        }
        let index = frames[resumed].closure
        let start = frames[resumed].slot + 1
        try pushFrame(.function, at: call.first - 1, call.then)
        let old = heap.coroutines[index]
        let count = frames.count - resumed - 1
        let valueCount = call.first + call.count - start
        let coroutine = unsafe Heap.Coroutine(
            values: .allocate(capacity: valueCount), valueCount: valueCount,
            frames: .allocate(capacity: count), frameCount: count)
        stepsLeft -= valueCount
        heap.budget.surchargeUnchecked(2 * count)
        for offset in 0..<valueCount {
            unsafe (coroutine.values + offset).initialize(to: stack[start + offset])
        }
        for offset in 0..<count {
            unsafe (coroutine.frames + offset).initialize(
                to: frames[resumed + 1 + offset].moved(by: -start))
        }
        heap.coroutines[index] = coroutine
        Heap.free(old)
        frames.truncate(to: resumed + 1)
        let frame = frames.removeLast()
        leaveCoroutine(frame, .suspended)

        try move(from: call.first, to: frame.slot + 1, count: call.count)
        stack[frame.slot] = .true
        _ = try deliver(from: frame.slot, count: call.count + 1, frame.then)
        try heap.charge(taken: coroutine.bytes - old.bytes)
        return .switched
    }
}

extension Frame {
    /// The same at another place of the stack.
    fileprivate func moved(by distance: Int) -> Frame {
        var frame = self
        frame.slot += distance
        frame.base += distance
        // A comparison wants no place.
        if then.kind != .comparison { frame.then.target += distance }
        return frame
    }
}

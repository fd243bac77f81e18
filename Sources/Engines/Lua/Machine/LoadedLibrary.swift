// SPDX-License-Identifier: Apache-2.0

/// Owns the heap of one function library, as its text has left it.
///
/// A function can observe the numbers and the size of the objects in its heap. So no heap has two libraries, and a call
/// does not depend on which others are loaded.
final class LoadedLibrary {
    /// The result of running the text.
    struct Registration {
        /// Calls a function by its name.
        let dispatcher: Value
        let steps: Int
        let jsonOptions: JSONOptions
        let protocolVersion: Int
    }

    /// Only its heap and its code are used.
    var holder: LuaMachine
    var library: LuaLibrary
    /// nil if the library cannot stay loaded, because its text has failed or has created a coroutine.
    var registration: Registration?
    /// The memory that it keeps between calls.
    fileprivate(set) var byteCount: Int = 0

    init(_ library: LuaLibrary, seed: UInt64) {
        self.library = library
        holder = LuaMachine(
            limits: LuaLimits(), seed: seed, hasRedis8Libraries: true, stackCapacity: 64)
        holder.heap.spareCapacity = 128
    }
}

/// Owns the libraries that a machine keeps loaded. No script can tell which they are.
struct LoadedLibraries {
    var maximumBytes: Int = 32 << 20
    private var byName: [String: LoadedLibrary] = [:]
    /// In the order in which they were loaded.
    private var all: [LoadedLibrary] = []
    private(set) var byteCount: Int = 0

    func find(_ library: LuaLibrary) -> LoadedLibrary? {
        byName[library.name].flatMap { $0.library.program === library.program ? $0 : nil }
    }

    /// Removes the library with this name, and the oldest ones while there are too many.
    /// - Returns: One of them, whose heap can be used again.
    mutating func makeRoom(for name: String) -> LoadedLibrary? {
        var removed: LoadedLibrary? = byName[name].map { remove($0) }
        while byteCount > maximumBytes, let oldest = all.first { removed = remove(oldest) }
        return removed
    }

    mutating func add(_ loaded: LoadedLibrary) {
        byName[loaded.library.name] = loaded
        all.append(loaded)
        byteCount += loaded.byteCount
    }

    /// Counts a library with the current size of its heap, and with its programs, which it keeps even after its deletion.
    mutating func setSize(of loaded: LoadedLibrary, heap: Int) {
        let size: Int =
            heap + loaded.library.program.bytes + (loaded.library.aliasedProgram?.bytes ?? 0)
        byteCount += size - exchange(&loaded.byteCount, with: size)
    }

    private mutating func remove(_ loaded: LoadedLibrary) -> LoadedLibrary {
        byName[loaded.library.name] = nil
        if let index = all.firstIndex(where: { $0 === loaded }) { all.remove(at: index) }
        byteCount -= loaded.byteCount
        return loaded
    }
}

extension LuaMachine {
    /// Makes a function ready to run, without copies of its keys and arguments.
    ///
    /// The function is always charged for the library's text, because another replica may have to run it.
    /// - Parameters:
    ///   - staysLoaded: True to run the text only if the library is not loaded yet. It needs the libraries of Redis 8.8.
    ///   - next: Returns the keys and then the arguments, one for each call.
    ///   - long: Returns an array with the bytes of a long argument, which the function shares.
    /// - Returns: The steps that were charged but not taken.
    package mutating func start(
        _ function: LuaLibrary.Function, of library: LuaLibrary, staysLoaded: Bool, keyCount: Int,
        argumentCount: Int, random: UInt64, spent: Int, next: () -> UnsafeRawBufferPointer,
        long: (UnsafeRawBufferPointer) -> [UInt8]
    ) -> Int {
        if isRunning { reset() }
        let known: LoadedLibrary? = staysLoaded ? libraries.find(library) : nil
        let loaded: LoadedLibrary? = staysLoaded ? known ?? load(library) : nil
        let registration: LoadedLibrary.Registration? = loaded?.registration
        if let loaded, let registration {
            enter(loaded)
            jsonOptions = registration.jsonOptions
            protocolVersion = registration.protocolVersion
        }
        start(named: function.name, random: random, spent: spent) { machine throws(Fault) in
            if let registration {
                try machine.prepay(registration.steps)
                try machine.push(registration.dispatcher)
            } else {
                try machine.pushRegistrar(of: library.program, aliased: library.aliasedProgram)
            }
            try machine.push(machine.heap.string(function.name))
            let keys: Value = try unsafe machine.list(count: keyCount, next, long)
            try machine.push(keys)
            let arguments: Value = try unsafe machine.list(count: argumentCount, next, long)
            try machine.push(arguments)
        }
        return known == nil || waitingFault != nil ? 0 : registration?.steps ?? 0
    }

    /// Returns to the machine's own heap. Call it after a reset of the library's.
    @inline(never)
    mutating func leaveLibrary() {
        guard let loaded = activeLibrary.take() else { return }
        let (budget, spare): (StepBudget, Int) = (heap.budget, heap.spareCapacity)
        functions.shrink(to: 2 * functions.count + spare)
        constants.shrink(to: 2 * constants.count + spare)
        if programs.capacity > spare { programs = programs.map { $0 } }
        libraries.setSize(
            of: loaded,
            heap: heap.reservedBytes + functions.reservedBytes + constants.reservedBytes)
        swapHeap(with: &loaded.holder)
        heap.budget = budget
    }

    private mutating func enter(_ loaded: LoadedLibrary) {
        swapHeap(with: &loaded.holder)
        activeLibrary = loaded
    }

    private mutating func swapHeap(with other: inout LuaMachine) {
        swap(&heap, &other.heap)
        swap(&world, &other.world)
        swap(&functions, &other.functions)
        swap(&constants, &other.constants)
        swap(&programs, &other.programs)
    }

    private mutating func load(_ library: LuaLibrary) -> LoadedLibrary {
        let loaded: LoadedLibrary =
            libraries.makeRoom(for: library.name) ?? LoadedLibrary(library, seed: heap.seed)
        loaded.holder.heap.unpinLibrary()
        loaded.holder.world.functionCount = world.functionCount
        loaded.holder.world.programCount = world.programCount
        loaded.holder.reset()
        loaded.library = library
        libraries.add(loaded)
        enter(loaded)
        loaded.registration = register(library)
        return loaded
    }

    /// Runs a library's text in the heap that has been entered, under the fixed rules of `FUNCTION LOAD`, and leaves it.
    private mutating func register(_ library: LuaLibrary) -> LoadedLibrary.Registration? {
        let saved: (LuaRevision, LuaLimits) = (revision, limits)
        (revision, limits, isLoadingLibrary) = (.boundedWork, LuaLimits(), true)
        defer {
            (revision, limits) = saved
            isLoadingLibrary = false
            reset()
        }
        let allowed: Int = LuaLibrary.steps(in: revision)
        start(named: library.name, random: 0, spent: limits.steps - allowed) {
            machine throws(Fault) in
            try machine.push(machine.load(LuaLibrary.loader, isBuiltIn: true))
            try machine.push(machine.load(library.aliasedProgram ?? library.program))
        }
        _ = LuaLibrary.finishRegistering(on: &self)
        guard isRunning, heap.coroutines.count == 0 else { return nil }
        heap.pinLibrary()
        (world.functionCount, world.programCount) = (functions.count, programs.count)
        return LoadedLibrary.Registration(
            dispatcher: stack[top - 1], steps: allowed - stepsLeft, jsonOptions: jsonOptions,
            protocolVersion: protocolVersion)
    }
}

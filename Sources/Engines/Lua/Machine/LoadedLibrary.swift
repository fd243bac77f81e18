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
    var byteCount: Int = 0

    init(_ library: LuaLibrary, seed: UInt64) {
        self.library = library
        holder = LuaMachine(
            limits: LuaLimits(), seed: seed, hasRedis8Libraries: true, stackCapacity: 64)
    }
}

/// Owns the libraries that a machine keeps loaded. No script can tell which they are.
struct LoadedLibraries {
    var maximumBytes: Int = 32 << 20
    private var byName: [String: LoadedLibrary] = [:]
    /// In the order in which they were loaded.
    private var all: [LoadedLibrary] = []
    private var byteCount: Int = 0

    /// The memory of a heap without a library.
    static var overhead: Int { 96 << 10 }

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

    private mutating func remove(_ loaded: LoadedLibrary) -> LoadedLibrary {
        byName[loaded.library.name] = nil
        if let index = all.firstIndex(where: { $0 === loaded }) { all.remove(at: index) }
        byteCount -= loaded.byteCount
        return loaded
    }
}

extension LuaMachine {
    /// Makes a function ready to run, and runs the text of its library only if that is not loaded yet.
    ///
    /// The function is always charged for the text, because another replica may have to run it.
    /// - Precondition: The machine has the libraries of Redis 8.8.
    /// - Returns: The steps that were charged but not taken.
    package mutating func startLoaded(
        _ function: LuaLibrary.Function, of library: LuaLibrary, keys: [[UInt8]],
        arguments: [[UInt8]], random: UInt64, spent: Int
    ) -> Int {
        if isRunning { reset() }
        let known: LoadedLibrary? = libraries.find(library)
        let loaded: LoadedLibrary = known ?? load(library)
        guard let registration = loaded.registration else {
            start(
                function, of: library, keys: keys, arguments: arguments, random: random,
                spent: spent)
            return 0
        }
        enter(loaded)
        (jsonOptions, protocolVersion) = (registration.jsonOptions, registration.protocolVersion)
        start(named: function.name, random: random, spent: spent) { machine throws(Fault) in
            try machine.prepay(registration.steps)
            try machine.push(registration.dispatcher)
            try machine.push(machine.heap.string(function.name))
            try machine.push(machine.list(keys))
            try machine.push(machine.list(arguments))
        }
        return known == nil || waitingFault != nil ? 0 : registration.steps
    }

    /// Returns to the machine's own heap.
    @inline(never)
    mutating func leaveLibrary() {
        guard let loaded = activeLibrary.take() else { return }
        let budget: StepBudget = heap.budget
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
        enter(loaded)
        loaded.registration = register(library)
        loaded.byteCount = LoadedLibraries.overhead + loaded.holder.heap.libraryBytes
        libraries.add(loaded)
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

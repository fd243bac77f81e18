// SPDX-License-Identifier: Apache-2.0

/// Everything that the values of a script refer to, with an account of the bytes.
///
/// Values are places in here, so that copying one costs nothing, a cycle is no leak, and a list of
/// a million tables does not end in a recursion. What nobody refers to goes when the machine
/// collects (`Heap+Collection.swift`), at moments that depend on the script alone.
struct Heap: ~Copyable {
    /// The bytes of a string; the string's value stands for its content.
    @safe struct Text: BitwiseCopyable {
        var base: UnsafeMutableRawPointer
        var count: Int
        var hash: UInt32
        /// Another string with the same remainder of the hash, plus one.
        var next: UInt32
    }
    @safe struct Closure: BitwiseCopyable {
        /// Which of the machine's functions.
        var function: Int
        var cells: UnsafeMutablePointer<Value>
        var count: Int
    }
    /// A coroutine that waits keeps its part of the machine's stacks here.
    @safe struct Coroutine: BitwiseCopyable {
        enum Status: String { case suspended, running, normal, dead }
        var status = Status.suspended
        var values: UnsafeMutablePointer<Value>
        var valueCount: Int
        var frames: UnsafeMutablePointer<Frame>
        var frameCount: Int

        var bytes: Int { 100 + valueCount * 8 + frameCount * MemoryLayout<Frame>.stride }
    }

    private struct OriginalTable: BitwiseCopyable {
        let index: Int
        let table: Table
    }

    var texts = Store<Text>()
    var tables = Store<Table>()
    var closures = Store<Closure>()
    var cells = Store<Value>()
    var coroutines = Store<Coroutine>()
    var chains = Block<UInt32>(repeating: 0, count: 256)
    var arena: Arena = Arena()
    /// Reached, but not yet looked into, during a collection.
    var reached = Block<Value>()
    private var converted = Block<UInt8>()
    /// Kept here so that the heap charges for its own work, whichever function causes it.
    var budget = StepBudget()

    /// Bytes in use, garbage included.
    private(set) var bytes = 0
    /// How often memory was taken since the last collection: that takes longer than to use it.
    private var takings = 0
    /// The next collection comes when so many are.
    var threshold: Int
    /// How many may stay in use after a collection.
    private(set) var limit = 1 << 40
    let seed: UInt64
    private var pinnedBytes = 0
    /// The part of `pinnedBytes` that belongs to a function library.
    private(set) var libraryBytes: Int = 0
    /// The library's tables that the running function has changed, and its variables, as they were before the call.
    private var originalTables: Block<OriginalTable> = Block(capacity: 1)
    private var originalCells: Block<Value> = Block(capacity: 1)
    /// The number of objects of each kind for which ``reset()`` may keep memory, besides the pinned ones.
    var spareCapacity: Int = 1024
    static let firstThreshold = 1 << 20

    init(seed: UInt64) {
        self.seed = seed
        threshold = Self.firstThreshold
    }

    deinit {
        for index in 0..<originalTables.count { originalTables[index].table.free() }
        for index in 0..<texts.count where texts.isUsed(index) {
            arena.free(texts[index])
        }
        for index in 0..<tables.count where tables.isUsed(index) { tables[index].free() }
        for index in 0..<closures.count where closures.isUsed(index) {
            unsafe arena.free(closures[index].cells)
        }
        for index in 0..<coroutines.count where coroutines.isUsed(index) {
            Self.free(coroutines[index])
        }
        arena.deallocate()
    }

    /// Keeps all that is there for ever, and lets scripts have so many bytes more.
    mutating func pin(limit: Int) {
        texts.pin()
        tables.pin()
        closures.pin()
        cells.pin()
        coroutines.pin()
        arena.pin()
        pinnedBytes = bytes
        takings = 0
        allow(limit)
    }

    /// Pins what a function library has created. ``reset()`` undoes every later change of it.
    /// - Precondition: It has no coroutines.
    mutating func pinLibrary() {
        for index in tables.pinned..<tables.count { tables[index].isReadOnly = true }
        for index in 0..<cells.count { originalCells.append(cells[index]) }
        texts.pinLibrary()
        tables.pinLibrary()
        closures.pinLibrary()
        cells.pinLibrary()
        arena.pinLibrary()
        (libraryBytes, pinnedBytes) = (bytes - pinnedBytes, bytes)
    }

    /// Has the next ``reset()`` free the library.
    mutating func unpinLibrary() {
        originalCells = Block(capacity: 1)
        texts.unpinLibrary()
        tables.unpinLibrary()
        closures.unpinLibrary()
        cells.unpinLibrary()
        arena.unpinLibrary()
        (libraryBytes, pinnedBytes) = (0, pinnedBytes - libraryBytes)
    }

    /// Replaces a read-only table by a copy for the rest of the call, if it belongs to the library.
    /// - Returns: False if it belongs to the ``World``.
    mutating func makeWritable(_ table: Value) -> Bool {
        guard table.index >= tables.permanent else { return false }
        let original: Table = tables[table.index]
        originalTables.append(OriginalTable(index: table.index, table: original))
        tables[table.index] = original.writableCopy()
        return true
    }

    /// Undoes the changes that a function has made to its library.
    @inline(never)
    private mutating func restoreLibrary() {
        while originalTables.count > 0 {
            let original: OriginalTable = originalTables.removeLast()
            tables[original.index].free()
            tables[original.index] = original.table
        }
        for index in 0..<originalCells.count { cells[index] = originalCells[index] }
        originalTables.shrink(to: 16)
    }

    /// The memory that the heap holds after ``reset()``, including spare capacity.
    var reservedBytes: Int {
        let stores: Int =
            texts.reservedBytes + tables.reservedBytes + closures.reservedBytes
            + cells.reservedBytes + coroutines.reservedBytes
        let buffers: Int =
            chains.reservedBytes + reached.reservedBytes + converted.reservedBytes
            + originalTables.reservedBytes + originalCells.reservedBytes
        return pinnedBytes + Arena.capacity + stores + buffers
    }

    /// Sets the bytes that a script may use besides the pinned ones.
    mutating func allow(_ bytes: Int) { limit = pinnedBytes + min(bytes, 1 << 40) }

    /// Frees all that came after ``pin(limit:)``.
    mutating func reset() {
        if libraryBytes > 0 { restoreLibrary() }
        var index = texts.count
        while index > texts.pinned {
            index -= 1
            guard texts.isUsed(index) else { continue }
            // Pinned ones are at the end of each chain.
            let home = Int(texts[index].hash) & (chains.count - 1)
            while Int(chains[home]) > texts.pinned {
                chains[home] = texts[Int(chains[home]) - 1].next
            }
        }
        let spare: Int = spareCapacity
        if arena.hasOverflowed {
            texts.reset(keeping: spare) { [arena] in arena.free($0) }
            closures.reset(keeping: spare) { [arena] in unsafe arena.free($0.cells) }
        } else {
            texts.reset(keeping: spare)
            closures.reset(keeping: spare)
        }
        tables.reset(keeping: spare) { $0.free() }
        cells.reset(keeping: spare)
        coroutines.reset(keeping: spare) { Self.free($0) }
        if chains.count > max(4096, 16 * texts.pinned) {
            rebuildChains(max(1024, 2 << (Int.bitWidth - texts.pinned.leadingZeroBitCount)))
        }
        arena.reset()
        converted.truncate(to: 0)
        converted.shrink(to: 1024)
        bytes = pinnedBytes
        // What is charged for a script must not depend on those that this machine has run before.
        takings = 0
        threshold = Self.firstThreshold + libraryBytes
    }

    static func free(_ coroutine: Coroutine) {
        unsafe coroutine.values.deallocate()
        unsafe coroutine.frames.deallocate()
    }

    /// Accounts for bytes that are about to be needed.
    ///
    /// Between two collections there may be garbage as large as the limit, and one operation may add
    /// as much again before the next.
    @inline(__always)
    mutating func charge(_ count: Int) throws(Fault) {
        guard count <= 3 * limit - bytes else { throw .outOfMemory }
        bytes += count
        takings += 1
    }

    /// Accounts for bytes that are already in use. They count even if this fails, because a script can catch the error.
    mutating func charge(taken count: Int) throws(Fault) {
        do throws(Fault) {
            try charge(count)
        } catch {
            if budget.revision >= .boundedCompilation { bytes += count }
            throw error
        }
    }

    /// Begins to count anew how often memory is taken.
    mutating func takeTakings() -> Int {
        defer { takings = 0 }
        return takings
    }

    mutating func release(_ count: Int) { bytes -= count }

    // MARK: Strings

    mutating func string(_ text: String) throws(Fault) -> Value {
        converted.truncate(to: 0)
        converted.append(text)
        return try string(converted.view)
    }

    mutating func string(_ array: [UInt8]) throws(Fault) -> Value {
        if array.count > SharedStrings.threshold { return try string(sharing: array) }
        return try unsafe array.span.bytes.withUnsafeBytes {
            (buffer: UnsafeRawBufferPointer) throws(Fault) in
            guard let base = buffer.baseAddress else { return try string("") }
            return try string(unsafe ByteView(base, count: buffer.count))
        }
    }

    @inline(never)
    private mutating func string(sharing array: [UInt8]) throws(Fault) -> Value {
        try budget.surcharge(array.count / 16)
        defer { extendLifetime(array) }
        return try unsafe intern(ByteView(keeping: array)) { unsafe $0.share(array) }
    }

    /// The string with these bytes, which are copied if it is new.
    @inline(__always)
    mutating func string(_ bytes: ByteView) throws(Fault) -> Value {
        try budget.surcharge(bytes.count / 16)
        return try prepaidString(bytes)
    }

    /// The same for a caller that has charged at least one step for 16 bytes.
    mutating func prepaidString(_ bytes: ByteView) throws(Fault) -> Value {
        try unsafe intern(bytes) { arena in
            let base = unsafe arena.allocate(byteCount: bytes.count)
            unsafe base.copyMemory(from: bytes.base, byteCount: bytes.count)
            return unsafe base
        }
    }

    /// - Parameter store: Returns memory with the bytes, if the string is new.
    @inline(__always)
    private mutating func intern(
        _ bytes: ByteView, _ store: (inout Arena) -> UnsafeMutableRawPointer
    ) throws(Fault) -> Value {
        let hash: UInt32 = Self.hash(bytes, seed: seed)
        let home: Int = Int(hash) & (chains.count &- 1)
        let head: UInt32 = chains[home]
        var link: UInt32 = head
        while link != 0 {
            let text = texts[Int(link) - 1]
            if text.hash == hash, unsafe ByteView(text.base, count: text.count) == bytes {
                return .string(Int(link) - 1)
            }
            link = text.next
        }
        try charge(bytes.count + Self.textOverhead)
        let base = unsafe store(&arena)
        let index = texts.insert(
            unsafe Text(base: base, count: bytes.count, hash: hash, next: head))
        if texts.count > chains.count {
            rebuildChains(chains.count * 4)
        } else {
            chains[home] = UInt32(index &+ 1)
        }
        return .string(index)
    }

    static var textOverhead: Int { 40 }

    @inline(__always)
    private mutating func chain(_ index: Int) {
        let home = Int(texts[index].hash) & (chains.count - 1)
        texts[index].next = chains[home]
        chains[home] = UInt32(index + 1)
    }

    mutating func rebuildChains(_ count: Int) {
        chains = Block(repeating: 0, count: count)
        for index in 0..<texts.count where texts.isUsed(index) { chain(index) }
    }

    /// Keyed, so that nobody can make strings that all have one.
    @inline(__always)
    private static func hash(_ bytes: ByteView, seed: UInt64) -> UInt32 {
        var state: UInt64 = seed ^ UInt64(truncatingIfNeeded: bytes.count)
        func mix(_ word: UInt64) {
            let (high, low): (UInt64, UInt64) = (word ^ state).multipliedFullWidth(
                by: 0xA076_1D64_78BD_642F)
            state = high ^ low ^ seed
        }
        var offset: Int = 0
        while offset < bytes.count &- 8 {
            mix(unsafe bytes.uncheckedWord(at: offset))
            offset &+= 8
        }
        mix(bytes.tail)
        return UInt32(truncatingIfNeeded: state ^ state >> 32)
    }

    /// The bytes of a string, until the next collection.
    @inline(__always)
    func bytes(of string: Value) -> ByteView {
        let text = texts[string.index]
        return unsafe ByteView(text.base, count: text.count)
    }

    // MARK: Tables

    mutating func table() throws(Fault) -> Value {
        try charge(MemoryLayout<Table>.stride)
        return .table(tables.insert(Table(seed: seed)))
    }

    @inline(__always)
    func get(_ table: Value, _ key: Value) -> Value { tables[table.index][key] }

    /// Gives a key a value, without asking a metatable.
    @inline(__always)
    mutating func set(_ table: Value, _ key: Value, _ value: Value) throws(Fault) {
        let before = tables[table.index].bytes
        tables[table.index].set(key, value)
        try account(table, before)
    }

    @inline(__always)
    mutating func set(_ table: Value, at position: Int, _ value: Value) throws(Fault) {
        let before = tables[table.index].bytes
        tables[table.index].set(position, value)
        try account(table, before)
    }

    mutating func set(_ table: Value, _ name: String, _ value: Value) throws(Fault) {
        try set(table, string(name), value)
    }

    @inline(__always)
    mutating func account(_ table: Value, _ before: Int) throws(Fault) {
        let after = tables[table.index].bytes
        if after != before { try charge(taken: after - before) }
    }
}

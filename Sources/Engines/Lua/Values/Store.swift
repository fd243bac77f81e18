// SPDX-License-Identifier: Apache-2.0

/// Objects of one kind in numbered places; places of freed ones are used again.
struct Store<Object: BitwiseCopyable>: ~Copyable {
    enum Mark: UInt8 { case free, unreached, reached }

    private var objects = Block<Object>()
    private var marks = Block<Mark>()
    private var vacant = Block<UInt32>()
    /// The objects that were there before the script. It cannot free them.
    private(set) var pinned = 0
    /// Those of them that belong to the ``World``. The others belong to a function library.
    private(set) var permanent: Int = 0

    /// Places in use and vacant ones.
    var count: Int { objects.count }
    var reservedBytes: Int { objects.reservedBytes &+ marks.reservedBytes &+ vacant.reservedBytes }

    @inline(__always)
    subscript(index: Int) -> Object {
        _read { yield objects[index] }
        _modify { yield &objects[index] }
    }

    func isUsed(_ index: Int) -> Bool { marks[index] != .free }

    @inline(__always)
    mutating func insert(_ object: Object) -> Int {
        guard vacant.count == 0 else {
            let index = Int(vacant.removeLast())
            objects[index] = object
            marks[index] = .unreached
            return index
        }
        objects.append(object)
        marks.append(.unreached)
        return objects.count - 1
    }

    /// Notes that an object is in use; whether that is new.
    @inline(__always)
    mutating func reach(_ index: Int) -> Bool {
        guard marks[index] == .unreached else { return false }
        marks[index] = .reached
        return true
    }

    /// Frees what was not reached.
    mutating func sweep(_ free: (Object) -> Void) {
        for index in 0..<pinned where marks[index] == .reached { marks[index] = .unreached }
        var index = objects.count
        // From behind, so that low places are used first.
        while index > pinned {
            index -= 1
            switch marks[index] {
            case .free: break
            case .reached: marks[index] = .unreached
            case .unreached:
                free(objects[index])
                marks[index] = .free
                vacant.append(UInt32(index))
            }
        }
    }

    mutating func pin() { (pinned, permanent) = (objects.count, objects.count) }

    /// Pins the objects of a library too, until ``unpinLibrary()``.
    mutating func pinLibrary() { pinned = objects.count }

    mutating func unpinLibrary() { pinned = permanent }

    /// Frees all that came after ``pin()``.
    /// - Parameter spare: The number of further objects for which memory may stay.
    mutating func reset(keeping spare: Int, _ free: (Object) -> Void) {
        for index in pinned..<objects.count where marks[index] != .free { free(objects[index]) }
        reset(keeping: spare)
    }

    /// The same for objects that own no memory.
    mutating func reset(keeping spare: Int) {
        objects.truncate(to: pinned)
        marks.truncate(to: pinned)
        vacant.truncate(to: 0)
        // One large script is not to keep its memory for ever.
        objects.shrink(to: 2 &* pinned &+ spare)
        marks.shrink(to: 2 &* pinned &+ spare)
        vacant.shrink(to: spare)
    }
}

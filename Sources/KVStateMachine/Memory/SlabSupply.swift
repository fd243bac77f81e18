// SPDX-License-Identifier: Apache-2.0

/// Owns the address space of an allocator's slabs, and the slabs that are not in use.
@safe struct SlabSupply: ~Copyable {
    private var regions: [UnsafeMutableRawPointer] = unsafe []
    /// Unused slabs that still take physical memory.
    private var resident: [UnsafeMutableRawPointer] = unsafe []
    /// Unused slabs that take none.
    private var discarded: [UnsafeMutableRawPointer] = unsafe []
    /// The number of slabs that were taken and not put back.
    private(set) var takenCount = 0

    private static var slabsPerRegion: Int { 32 }
    /// The extra slab leaves space for alignment.
    private static var regionBytes: Int { (slabsPerRegion + 1) * Slab.bytes }

    deinit {
        for index in unsafe regions.indices {
            unsafe SystemPages.unmap(regions[index], Self.regionBytes)
        }
    }

    /// The number of unused slabs that still take physical memory.
    var idleCount: Int { unsafe resident.count }

    mutating func take(blockBytes: Int) -> Slab {
        while true {
            if let start = unsafe resident.popLast() ?? discarded.popLast() {
                takenCount += 1
                return unsafe Slab(at: start, blockBytes: blockBytes)
            }
            mapRegion()
        }
    }

    mutating func put(_ slab: Slab) {
        takenCount -= 1
        unsafe resident.append(slab.start)
    }

    /// Returns the memory of one unused slab to the system.
    mutating func discardOne() {
        guard let start = unsafe resident.popLast() else { return }
        unsafe SystemPages.discard(start, Slab.bytes)
        unsafe discarded.append(start)
    }

    private mutating func mapRegion() {
        let region = unsafe SystemPages.map(Self.regionBytes)
        unsafe regions.append(region)
        let padding = -Int(bitPattern: region) & (Slab.bytes - 1)
        for index in (0..<Self.slabsPerRegion).reversed() {
            unsafe discarded.append(region + padding + index * Slab.bytes)
        }
    }
}

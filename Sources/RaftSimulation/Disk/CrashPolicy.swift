// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The effect of a power failure on unsynced changes.
public struct CrashPolicy: Hashable, Sendable {
    /// Which of a file's unsynced changes survive a power failure.
    public enum Survival: Hashable, Sendable {
        /// No unsynced changes survive the power failure.
        case nothing
        /// A prefix of the unsynced changes survives, with a random length for each file and directory.
        case prefix
        /// A random subset of the unsynced changes survives, regardless of their order.
        case anySubset
        /// All unsynced changes survive the power failure.
        case everything
    }

    /// The contents of a sector that a torn write did not complete.
    public enum TornSector: Hashable, Sendable {
        /// A sector that a torn write did not complete keeps its previous contents.
        case old
        /// A sector that a torn write did not complete may be filled with random bytes.
        case garbage
    }

    /// Which of a file's unsynced changes survive a power failure.
    public var survival: Survival
    /// The contents of a torn write's unwritten sectors, or `nil` if lost writes leave no trace.
    public var tornSectors: TornSector?
    /// The size in bytes of the sectors that are written atomically.
    ///
    /// Use 512, or 4096 for a device that reports 512 but has larger physical sectors. A 512-byte
    /// block that a write does not touch always keeps its contents, so a torn 4096-byte write does
    /// not corrupt its neighbors.
    public var sectorLength: Int
    /// Whether a write that is lost in a power failure may still extend the file, with zeros.
    public var growsLengths: Bool

    /// Creates a policy for what a power failure does to unsynced changes.
    public init(
        _ survival: Survival, tornSectors: TornSector? = nil, sectorLength: Int = 512,
        growsLengths: Bool = false
    ) {
        precondition(
            sectorLength > 0 && sectorLength % SimulatedDisk.sectorLength == 0,
            "sectors of \(sectorLength) bytes")
        self.survival = survival
        self.tornSectors = tornSectors
        self.sectorLength = sectorLength
        self.growsLengths = growsLengths
    }

    /// All distinct policies for what a power failure does to unsynced changes.
    public static let all: [CrashPolicy] = {
        var policies = [CrashPolicy(.everything)]
        for survival in [Survival.nothing, .prefix, .anySubset] {
            for grows in [false, true] {
                policies.append(CrashPolicy(survival, growsLengths: grows))
                for torn in [TornSector.old, .garbage] {
                    for length in [512, 4096] {
                        policies.append(
                            CrashPolicy(
                                survival, tornSectors: torn, sectorLength: length,
                                growsLengths: grows))
                    }
                }
            }
        }
        return policies
    }()

    /// Returns the length of the prefix of `count` unsynced changes that survives.
    func survivors(of count: Int, _ random: inout SplitMix64) -> Int {
        switch survival {
        case .nothing: 0
        case .prefix, .anySubset: Int(random.next(below: UInt64(count) + 1))
        case .everything: count
        }
    }

    static func draw(_ random: inout SplitMix64) -> CrashPolicy {
        all[Int(random.next(below: UInt64(all.count)))]
    }
}

extension CrashPolicy: CustomStringConvertible {
    /// A short description of the crash policy, for traces.
    public var description: String {
        let torn = tornSectors.map { ", \($0) in sectors of \(sectorLength)" } ?? ""
        return "\(survival)\(torn)\(growsLengths ? ", lengths kept" : "")"
    }
}

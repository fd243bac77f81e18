// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The memory limit of a pod, and the settings of kvd that must fit into it. All sizes are in bytes.
struct MemorySettings {
    /// These are nil if there is no such limit.
    let limit: Double?
    let maximum: Double?
    let resident: Double?
    private let clients: Double

    init(_ spec: JSON) {
        let bytes: Double = Quantity.bytes(spec["resources"]["limits"]["memory"])
        limit = bytes > 0 ? bytes : nil
        maximum = Self.size(spec["settings"]["max-memory"])
        resident = Self.size(spec["settings"]["resident-memory"])
        clients = Self.size(spec["settings"]["client-memory"]) ?? 256 * 0x1p20
    }

    /// The limit below which kvd logs a warning; nil if the data can grow without a bound.
    var needed: Double? {
        resident.map { 1.1 * $0 } ?? maximum.map { 2 * $0 + clients + 128 * 0x1p20 }
    }

    /// The `--resident-memory` of `kvcli archive restore`; nil if its default of 1 GiB fits.
    var forRestore: Int? {
        let share: Double? = limit.flatMap { $0 < 0x1p31 ? $0 / 2 : nil }
        return (resident ?? share).flatMap { Int(exactly: $0.rounded(.down)) }
    }

    /// Parses a size as kvd does. Returns nil for 0, and for a value that kvd would refuse.
    private static func size(_ value: JSON) -> Double? {
        let text: String = value.plainText.lowercased().filter { !" \"'".contains($0) }
        let number: Substring = text.prefix { $0.isNumber || $0 == "." }
        let unit: Substring = text.dropFirst(number.count)
        var factor: Double? = ["", "b", "bytes"].contains(unit) ? 1 : nil
        var (decimal, binary): (Double, Double) = (1, 1)
        for prefix in ["k", "m", "g", "t"] {
            (decimal, binary) = (1000 * decimal, 1024 * binary)
            if unit == prefix { factor = decimal }
            if ["b", "i", "ib"].contains(where: { unit == prefix + $0 }) { factor = binary }
        }
        guard let factor, let amount = Double(number), amount > 0 else { return nil }
        return amount * factor
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Parses the quantities of Kubernetes, such as `20Gi`, `500m` and `1e9`.
enum Quantity {
    private static let factors: [(suffix: String, factor: Double)] = [
        ("Ki", 0x1p10), ("Mi", 0x1p20), ("Gi", 0x1p30), ("Ti", 0x1p40), ("Pi", 0x1p50),
        ("Ei", 0x1p60), ("m", 1e-3), ("k", 1e3), ("M", 1e6), ("G", 1e9), ("T", 1e12), ("P", 1e15),
        ("E", 1e18),
    ]

    /// Returns the nearest number of bytes, or 0 for a missing or invalid quantity.
    static func bytes(_ quantity: JSON) -> Double {
        let text: String = quantity.plainText
        let (suffix, factor): (String, Double) =
            factors.first { text.hasSuffix($0.suffix) } ?? ("", 1)
        return ((Double(text.dropLast(suffix.count)) ?? 0) * factor).rounded()
    }
}

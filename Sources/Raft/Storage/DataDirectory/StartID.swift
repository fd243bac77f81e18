// SPDX-License-Identifier: Apache-2.0

/// Identifies one start of a member on its data directory.
///
/// A member announces it to its peers. If they have seen a later start than the directory records,
/// the directory is an old copy, and the member refuses to start. See ``Transport/announce(_:)``.
public struct StartID: Hashable, Sendable, LosslessStringConvertible {
    /// How often a member has been started on the data directory.
    let count: UInt32
    /// A random tag, to distinguish copies of a data directory that have been started equally often.
    private let tag: String

    init(after previous: StartID?, tag: UInt32) {
        count = (previous?.count ?? 0) + 1
        let digits = String(tag, radix: 16)
        self.tag = String(repeating: "0", count: 8 - digits.count) + digits
    }

    /// Parses a ``description``, or returns `nil` if the text is not one.
    public init?(_ description: String) {
        let parts = description.split(separator: "-")
        guard parts.count == 3, parts[0] == "start", let count = UInt32(parts[1]), count < .max
        else { return nil }
        self.count = count
        tag = String(parts[2])
    }

    /// A short text without spaces, such as `start-7-3fa0c1d2`.
    public var description: String { "start-\(count)-\(tag)" }
}

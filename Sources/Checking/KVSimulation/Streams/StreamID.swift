// SPDX-License-Identifier: Apache-2.0

/// The id of a stream entry, as a client sees it.
struct StreamID: Hashable, Comparable, CustomStringConvertible {
    var milliseconds: Int64 = 0
    var sequence: Int64 = 0

    var next: StreamID { StreamID(milliseconds: milliseconds, sequence: sequence + 1) }

    var description: String { "\(milliseconds)-\(sequence)" }

    static func < (left: StreamID, right: StreamID) -> Bool {
        (left.milliseconds, left.sequence) < (right.milliseconds, right.sequence)
    }
}

extension StreamID {
    init?(_ text: String?) {
        let parts = text?.split(separator: "-").compactMap { Int64($0) } ?? []
        guard parts.count == 2 else { return nil }
        self.init(milliseconds: parts[0], sequence: parts[1])
    }
}

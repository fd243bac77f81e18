// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// An output or a state of one instance of a state machine.
struct Sample {
    let tree: ValueTree
    let bytes: [UInt8]
    /// The state machine's own `stateHash`, if this is a state.
    var hash: UInt64?

    func differs(from other: Sample) -> Bool { bytes != other.bytes || hash != other.hash }

    /// Describes the first difference between two samples, once for each of them.
    func sides(_ other: Sample, root: String) -> (left: String, right: String) {
        if bytes == other.bytes {
            let texts = [hash, other.hash].map { "\(root).stateHash = \($0?.description ?? "nil")" }
            return (texts[0], texts[1])
        }
        guard let difference = ValueDifference(tree, other.tree) else {
            let offset = zip(bytes, other.bytes).prefix { $0 == $1 }.count
            let texts = [bytes, other.bytes].map {
                "\(root) encodes to \(Array($0.dropFirst(offset).prefix(8))) from byte \(offset)"
            }
            return (texts[0], texts[1])
        }
        guard root == Mismatch.outputRoot, max(tree.text.count, other.tree.text.count) <= 40 else {
            return difference.sides(from: root)
        }
        return ("\(root) = \(tree.text)", "\(root) = \(other.tree.text)")
    }
}

/// The first entry of a replay for which instances of a state machine had different results.
struct Mismatch {
    enum Subject: Equatable {
        /// The output of the command at this position in the entry.
        case output(Int)
        case state
        /// The state of one instance, before and after the others applied the entry.
        case sharedState
    }

    static let outputRoot = "output"

    let subject: Subject
    /// Nil if the instances differed before the first entry.
    let entry: LogEntry?
    /// Whether the states are known to have been equal before the entry.
    let isExact: Bool
    /// The result of each instance, in the order in which they applied the entry.
    let results: [Sample]
    /// The state of each instance before the entry, if known, and after it.
    var states: [[ValueTree]] = []
    /// Whether the entry was cut after the command that causes the difference.
    var endsWithCause = false

    /// The first instance whose result is not that of instance 0.
    var other: Int { results.firstIndex { $0.differs(from: results[0]) } ?? 0 }

    /// The name with which paths into the results start.
    func root(machine: String) -> String {
        if case .output = subject { Self.outputRoot } else { machine }
    }
}

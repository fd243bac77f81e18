// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// An output or a state of one state machine instance, both as a reflected value and as encoded bytes.
struct Sample {
    let tree: ValueTree
    let bytes: [UInt8]
    /// The state machine's own `stateHash`, if the sample is of a state and not of an output.
    var hash: UInt64?

    func differs(from other: Sample) -> Bool { bytes != other.bytes || hash != other.hash }

    /// Describes the first difference between two outputs or states, with one text for each side.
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
        /// The instances differ in the output of the command at this position in the entry.
        case output(Int)
        case state
        /// The state of one instance changed when only the other instances applied the entry, so they share state.
        case sharedState
    }

    static let outputRoot = "output"

    let subject: Subject
    /// The entry at which the state machine instances diverged, or nil if they differed before the first entry.
    let entry: LogEntry?
    /// Whether the state machine instances are known to have had equal states before the entry, so that the entry
    /// caused the difference.
    let isExact: Bool
    /// The output or state of each state machine instance, in the order in which they applied the entry.
    let results: [Sample]
    /// The states of all state machine instances: one array from before the entry, if they are known, and one from
    /// after it.
    var states: [[ValueTree]] = []
    /// Whether the entry was shortened so that its last command is the one that makes the instances differ.
    var endsWithCause = false

    /// The position of the first state machine instance whose result differs from that of instance 0.
    var other: Int { results.firstIndex { $0.differs(from: results[0]) } ?? 0 }

    /// The name with which property paths in the diagnosis start: `output` for an output, or the state machine's name.
    func root(machine: String) -> String {
        if case .output = subject { Self.outputRoot } else { machine }
    }
}

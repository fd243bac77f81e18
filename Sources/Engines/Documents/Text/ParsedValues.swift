// SPDX-License-Identifier: Apache-2.0

/// The nodes of one or more JSON values that a command has sent, one value after the other.
package final class ParsedValues: NodePages {
    let records: ByteBuffer
    /// The offset of each node's record.
    var offsets: [UInt32] = []
    /// The number of values.
    package internal(set) var count: Int = 0
    /// The deepest nesting of arrays and objects in any value.
    package internal(set) var depth: Int = 0
    /// Whether a merge patch with these nodes deletes something.
    package internal(set) var hasNullMembers: Bool = false

    /// Where the kind of the last node is.
    private var kindOffset: Int = 0

    init(capacity: Int) { records = ByteBuffer(capacity: min(capacity, DocumentLimits.bytes)) }

    /// One scalar with a canonical text.
    convenience init(_ kind: Node.Kind, text: ByteSpan) throws {
        self.init(capacity: text.count + 7)
        try beginNode()
        try endLabel()
        try records.append(text)
        try endNode(kind)
    }

    package var nodeCount: Int { offsets.count }
    package var byteCount: Int { records.count }

    package func page(holding index: Int) -> (nodes: Range<Int>, records: ByteSpan) {
        (index..<index + 1, record(at: index))
    }

    package func byteCount(of nodes: Range<Int>) -> Int {
        offset(of: nodes.upperBound) - offset(of: nodes.lowerBound)
    }

    package func record(at index: Int) -> ByteSpan {
        records.bytes.part(offset(of: index)..<offset(of: index + 1))
    }

    package func node(at index: Int) -> Node { Node(record: record(at: index)) ?? .missing }

    func offset(of index: Int) -> Int {
        index < offsets.count ? Int(offsets[index]) : records.count
    }

    /// Begins a record. The caller appends its label to `records`, if it has one.
    func beginNode() throws { offsets.append(UInt32(try records.extend(by: 2))) }

    /// Ends the label. The caller then appends what follows the kind.
    func endLabel() throws {
        try records.setLength(at: offset(of: nodeCount - 1) + 1)
        kindOffset = try records.extend(by: 1)
    }

    func endNode(_ kind: Node.Kind) throws {
        records.set(kind.rawValue, at: kindOffset)
        try records.setLength(at: offset(of: nodeCount - 1))
    }
}

// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftDocuments

/// The fields of a hash. The spans are valid until the hash changes.
package protocol HashContent {
    var count: Int { get }
    func value(of name: ByteSpan) -> ByteSpan?
    func visit(_ indexes: Range<Int>, _ body: (_ name: ByteSpan, _ value: ByteSpan) -> Void)
}

/// The value of a key that an index covers.
package enum Content {
    case hash(any HashContent)
    case json(any NodePages)
}

/// Returns the document that a key had when a query began. It has to stay readable for as long as the query keeps it.
package typealias DocumentSource = (_ key: [UInt8]) -> DocumentLookup

package enum DocumentLookup {
    case found(Content?)
    /// It has to be read from the disk first, so the slice ends.
    case cold
}

// SPDX-License-Identifier: Apache-2.0

/// What a ``TieredStateMachine`` knows about a damaged value, so that the member can repair it.
public struct ValueDescription {
    /// The result of one step of rebuilding a value.
    public enum Rebuild {
        /// The next step of rebuilding the value can follow at once.
        case more
        /// The next step of rebuilding the value needs a background read that has not finished.
        case waiting
        /// The value, or `nil` if it cannot be rebuilt.
        case done([UInt8]?)
    }

    /// Tells an operator what the damaged value belongs to. It is logged if the value cannot be repaired.
    public var name: String
    /// Tells other members how to find the value. They pass it to ``TieredStateMachine/copies(of:)``. At most 128 KiB.
    public var locator: [UInt8]
    /// Returns whether candidate bytes are the original of the damaged value. Check them with a hash that is
    /// independent of the value's CRC-32C.
    ///
    /// The candidate has the right length and CRC-32C, but may be malformed.
    public var isValue: ([UInt8]) -> Bool
    /// For derived data, does a bounded part of the work of computing it again.
    ///
    /// The member calls it until it returns ``Rebuild/done(_:)``, if no other member has the value.
    public var rebuild: (() -> Rebuild)?

    /// Creates the description of a value that cannot be rebuilt.
    /// - Parameters:
    ///   - name: What the value belongs to.
    ///   - locator: How other members find the value.
    ///   - isValue: Verifies a candidate.
    public init(name: String, locator: [UInt8], isValue: @escaping ([UInt8]) -> Bool) {
        self.name = name
        self.locator = locator
        self.isValue = isValue
    }
}

/// A place where this member may have a value that another member has lost.
public struct ValueCopy {
    /// Some consecutive bytes of a possible copy of the value, either in memory or in a value file.
    public enum Piece {
        /// A piece whose bytes this member has in memory.
        case bytes([UInt8])
        /// A piece that is stored in this member's value files. You may pass an address that you have already released.
        case stored(ValueAddress)
    }

    /// The pieces that contain the value, in order.
    public var pieces: [Piece]
    /// Extracts the value that another member has asked for from the concatenated bytes of ``pieces``. It returns `nil`
    /// if they do not contain that value.
    public var select: ([UInt8]) -> [UInt8]?

    /// Creates a candidate for another member's lost value. This member verifies the candidate before sending it.
    /// - Parameters:
    ///   - pieces: The pieces that contain the value.
    ///   - select: Cuts the value out of them. By default, they are the value.
    public init(_ pieces: [Piece], select: @escaping ([UInt8]) -> [UInt8]? = { $0 }) {
        self.pieces = pieces
        self.select = select
    }

    /// The requested value, if it can be extracted from the pieces that are in memory, without a disk read.
    var cachedValue: [UInt8]? {
        var joined: [UInt8] = []
        for case .bytes(let bytes) in pieces { joined += bytes }
        return joined.isEmpty ? nil : select(joined)
    }
}

/// One search through a state machine's state, to find and describe what some damaged values belong to.
public final class ValueSearch {
    /// The owner objects that were passed to ``ValueFiles/load(_:for:_:)`` for the damaged values.
    public let owners: [AnyObject]
    /// Where the state machine keeps the progress of its search between calls.
    public var cursor: Any?
    private var missing: Set<ValueAddress>
    private(set) var found: [ValueAddress: ValueDescription] = [:]

    init(_ addresses: [ValueAddress], owners: [AnyObject]) {
        missing = Set(addresses)
        self.owners = owners
    }

    /// Whether all damaged values of this search have been found and described.
    public var isComplete: Bool { missing.isEmpty }

    /// Reports one value address that the state holds to this search for damaged values.
    /// - Parameters:
    ///   - address: The address.
    ///   - describe: Called only if the address is that of one of the damaged values.
    public func visit(_ address: ValueAddress, _ describe: () -> ValueDescription) {
        if missing.remove(address) != nil { found[address] = describe() }
    }
}

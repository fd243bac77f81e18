// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Converts one type of collection to and from the RDB format.
struct RDBCodec: Sendable {
    /// Makes an encoder. The key is nil for the payload of `DUMP`.
    let encoder: @Sendable (RDBKey?, CollectionLayout, _ now: Int64) -> any CollectionEncoder
    /// Makes a restorer for a payload that begins with an element; nil if the element belongs to another type.
    let restorer: @Sendable (RDBElement, SlabAllocator) -> (any CollectionRestorer)?
}

/// Builds one collection from the elements of a `RESTORE` payload.
protocol CollectionRestorer: AnyObject {
    var tree: PackedTree { get }
    /// False while the next elements come in an order that would load and evict the same values again and again.
    var allowsEviction: Bool { get }
    /// Whether adding an element searches the tree. If not, ``probe(_:)`` is not called.
    var searches: Bool { get }

    /// - Throws: If the payload is invalid.
    func add(_ element: RDBElement, at now: Int64) throws(KVError)
    /// Continues the work that ``add(_:at:)`` has left unfinished.
    /// - Returns: True if that work is complete.
    func proceed(_ steps: inout Int) throws(KVError) -> Bool
    /// Looks up where an element would be inserted, so that a probe finds the cold runs to load.
    func probe(_ element: RDBElement)
    /// The bytes that adding an element takes beyond the element's own.
    func extraBytes(for element: RDBElement) -> Int
    /// - Throws: If the collection is incomplete.
    func finish() throws(KVError)
    /// Removes and returns the nodes of temporary trees, which the caller frees.
    func takeScratch() -> [TreeNode]
}

extension CollectionRestorer {
    var allowsEviction: Bool { true }
    var searches: Bool { false }

    func proceed(_: inout Int) -> Bool { true }
    func probe(_: RDBElement) {}
    func extraBytes(for _: RDBElement) -> Int { 0 }
    func finish() {}
    func takeScratch() -> [TreeNode] { [] }
}

extension KVError {
    static func noRDBFormat(_ type: DataType) -> KVError {
        KVError(
            limit: "ERR the RDB format cannot hold a value of type '\(type.name)'; use a backup")
    }
}

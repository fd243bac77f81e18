// SPDX-License-Identifier: Apache-2.0

/// The file operations with which the library manages the directory of a ``DurableStateMachine``.
///
/// The simulator implements it on a simulated disk. All paths begin with that of the member's data directory.
package protocol MachineVolume: Sendable {
    /// Returns the names in a directory.
    func list(_ directory: String) throws -> [String]
    /// Creates an empty file, unless it exists.
    func createFile(_ path: String) throws
    func removeFile(_ path: String) throws
    /// Creates a directory unless it exists, and makes its name durable.
    func makeDurableDirectory(_ path: String) throws
    /// Makes the names in a directory durable.
    func syncDirectory(_ path: String) throws
    /// Makes everything in a directory durable.
    func syncTree(_ directory: String) throws
    /// Removes everything in a directory.
    func emptyTree(_ directory: String) throws
    /// Moves a directory in place of an empty one. If it cannot be moved, its files are copied and synced instead.
    func moveTree(_ directory: String, to destination: String) throws
    /// Returns the size and the free space of the disk that holds a directory. The size is 0 if it has none.
    func space(at directory: String) throws -> FileSystemSpace
    /// Writes and syncs a file in a directory, and leaves nothing behind.
    func testWrite(in directory: String) throws
}

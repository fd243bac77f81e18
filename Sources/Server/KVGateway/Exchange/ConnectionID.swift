// SPDX-License-Identifier: Apache-2.0

/// Identifies one connection of a ``FrontEnd``. The front end never reuses an id.
package struct ConnectionID: Hashable, Sendable {
    /// The slot in the front end's table, which is reused after the connection ends. The I/O layer may use it as an index.
    package let index: UInt32
    /// The number of connections that had the slot before.
    package let generation: UInt32

    package init(index: UInt32, generation: UInt32) {
        self.index = index
        self.generation = generation
    }
}

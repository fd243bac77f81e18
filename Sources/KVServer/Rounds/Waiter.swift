// SPDX-License-Identifier: Apache-2.0

/// Who waits for an outcome: a place in the table of connections, and which of its replies.
struct Waiter {
    let place: UInt32
    let generation: UInt32
    var reply: UInt32

    /// For a command that the member says of its own accord.
    static var nobody: Waiter { Waiter(place: .max, generation: 0, reply: 0) }
}

// SPDX-License-Identifier: Apache-2.0

/// What is held for all clients together, and who waits until it is less.
///
/// Half of the budget is for whatever asks first. The rest is for what every connection is assured of, and for one
/// connection at a time that may go beyond: somebody gets on, always.
struct ClientMemory {
    /// Bytes that are given away to whoever asks.
    let limit: Int
    /// Bytes that are held now, or promised.
    var heldBytes = 0
    /// Bytes that the answers of commands in the log are expected to have; those are held.
    var answerBytes = 0
    /// How many long commands are in the log and not answered.
    var longWrites = 0
    /// Those who wait for room, the longest waiting first; some may have ended.
    var waiting: [Waiter] = []
    /// Who may go beyond the limit, until it holds little again.
    var favoured: Waiter?
    /// Bytes of long answers that were made in this turn.
    var turnBytes = 0
    /// Whether values are sent from where they lie in the store.
    var lends = false
    /// Bytes of those among them that the store does not have any more; part of ``heldBytes``.
    var givenUpBytes = 0
    /// When clients that hold others up were last looked for, in milliseconds.
    var lastLook: UInt64 = 0

    /// - Parameter budget: Bytes for everything.
    init(budget: Int) { limit = budget / 2 }

    /// Bytes of long answers that are made in one turn, unless one alone is longer: others wait meanwhile.
    static var bytesPerTurn: Int { 16 << 20 }
    /// How often the bytes of a long command are in memory on their way: as they were encoded, proposed and numbered, as
    /// an entry, and as they are sent to two others.
    static var copiesUnderWay: Int { 6 }
    /// How many writes of a connection may be under way that answer with a string whose length is not known yet.
    static var unmeasuredAnswers: Int { 4 }
    /// Milliseconds between two looks.
    static var lookInterval: UInt64 { 250 }
}

// SPDX-License-Identifier: Apache-2.0

/// What the commands of a script cost, in steps of Lua. A change needs a new machine version.
struct ScriptCosts {
    /// For each command.
    let call: Int
    /// For 16 bytes of its arguments.
    let argumentBlock: Int
    /// The part of ``CommandSpec/Group/writeSteps`` that a write costs in addition, in percent.
    fileprivate let writeShare: Int
    /// For one step of a command that runs in slices.
    let longRead: Int
    let longWrite: Int
    /// In addition, for each element that a command looks up by its position or combines with those of other sets.
    fileprivate let lookup: Int
    /// For an element that a command passes in a search.
    let element: Int
    /// For an element of a reply.
    let item: Int
    let replyBytesPerStep: Int
    /// The most elements of one reply.
    let maximumItems: Int

    /// Before ``StoreFeature/scriptSettings``.
    static var original: ScriptCosts {
        ScriptCosts(
            call: 300, argumentBlock: 8, writeShare: 100, longRead: 10, longWrite: 300, lookup: 0,
            element: 8,
            item: 100, replyBytesPerStep: 4, maximumItems: 1 << 18)
    }

    /// `Benchmarks/script_speed.py` compares these with the time that the commands take.
    static var measured: ScriptCosts {
        ScriptCosts(
            call: 100, argumentBlock: 1, writeShare: 15, longRead: 10, longWrite: 160, lookup: 100,
            element: 8,
            item: 40, replyBytesPerStep: 32, maximumItems: .max)
    }

    /// The extra cost of a command with costly lookups.
    ///
    /// It is charged once, and again for each element that the command returns or stores. An element that is only read
    /// costs half.
    func surcharge(_ command: CommandID) -> Int { command.spec.hasCostlyLookups ? lookup : 0 }

    func write(_ command: CommandID) -> Int { command.spec.group.writeSteps * writeShare / 100 }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

/// Copies the elements of a long reply from their collection straight into a Lua table, in slices.
final class ElementFeed {
    private let elements: ElementAnswer
    private var next: Int = 0

    /// The length of a slice. It is fixed, because it decides where a script runs out of steps or memory.
    private static var sliceSteps: Int { 256 }

    /// Begins the table.
    /// - Returns: nil unless the script gets the answer as a flat list of elements.
    init?(_ answer: KVAnswer, to machine: ScriptMachine) {
        guard case .elements(let elements) = answer, elements.grouping != .keyed,
            elements.grouping == nil || machine.lua.protocolVersion == 2
        else { return nil }
        self.elements = elements
        machine.lua.beginList(count: elements.count)
    }

    /// See ``LongWork/isReady(for:in:)``.
    func isReady(in store: borrowing KVStore) -> Bool {
        store.databases.first.prepareSlice(reading: elements.elements) {
            elements.require(nextSlice(store.semantics))
        }
    }

    /// Copies one slice.
    /// - Returns: Whether the script has its reply, or an error.
    func proceed(_ steps: inout Int, to machine: ScriptMachine, _ semantics: Semantics) -> Bool {
        let (slice, before): (Range<Int>, Int) = (nextSlice(semantics), machine.lua.stepsLeft)
        elements.forEach(slice) { item in
            if case .value(let bytes) = item { return unsafe machine.lua.append(bytes.buffer) }
            let reply: KVReply = KVReply(item)
            machine.lua.charge((1 + reply.itemCount) * ScriptCosts.measured.item)
            machine.lua.append(
                LuaReply(reply, isRESP3: machine.lua.protocolVersion == 3, semantics))
        }
        next = slice.upperBound
        steps -= 1 + (before - machine.lua.stepsLeft) / ScriptRun.stepsOfMicrosecond
        guard next >= elements.elementCount || !machine.lua.takesItems else { return false }
        machine.lua.endList()
        return true
    }

    private func nextSlice(_ semantics: Semantics) -> Range<Int> {
        let wanted: Int = 8 * Self.sliceSteps / elements.partsEach
        let count: Int = elements.slice(wanted, from: next, steps: Self.sliceSteps, semantics).count
        return next..<next + count
    }
}

// SPDX-License-Identifier: Apache-2.0

/// The reply to a command while the host adds its items. No garbage is collected meanwhile.
struct ListAnswer {
    var table: Value = .nil
    var count: Int = 0
}

extension LuaMachine {
    /// Begins to answer the script's command with a list, in place of ``answer(_:)``.
    package mutating func beginList(count: Int) {
        do throws(Fault) {
            listAnswer = ListAnswer(table: try makeTable(positions: count, keys: 0))
        } catch {
            waitingFault = error
        }
    }

    /// False once the list has used up the script's steps or memory. Further items are ignored.
    package var takesItems: Bool { waitingFault == nil }

    package mutating func append(_ bytes: UnsafeRawBufferPointer) {
        append { machine throws(Fault) in
            try machine.prepay(20 + bytes.count / 16)
            guard let base = bytes.baseAddress else { return try machine.heap.string("") }
            return try machine.heap.string(unsafe ByteView(base, count: bytes.count))
        }
    }

    package mutating func append(_ reply: LuaReply) {
        append { machine throws(Fault) in try machine.value(of: reply, depth: 1) }
    }

    @inline(__always)
    private mutating func append(making item: (inout LuaMachine) throws(Fault) -> Value) {
        guard takesItems else { return }
        do throws(Fault) {
            let value: Value = try item(&self)
            listAnswer.count += 1
            try heap.set(listAnswer.table, at: listAnswer.count, value)
        } catch {
            waitingFault = error
        }
    }

    /// Gives the script the list.
    package mutating func endList() {
        guard let request = request.take(), takesItems else { return }
        do throws(Fault) {
            try push(listAnswer.table)
            _ = try deliver(from: top - 1, count: 1, request.then)
        } catch {
            waitingFault = error
        }
    }
}

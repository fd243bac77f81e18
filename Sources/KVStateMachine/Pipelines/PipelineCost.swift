// SPDX-License-Identifier: Apache-2.0

/// Estimates the reply size and the running time of pipelined commands from the current values of their keys.
package struct PipelineCost {
    private var replyBytes: Int = 0
    private var microseconds: Int = 0

    private static var maximumMicroseconds: Int { 250_000 }

    /// Returns how many of the leading commands fit within the limits on reply size and running time.
    /// - Parameter commands: The commands in their log format, each after its length. The bytes may be malformed.
    package static func count(
        of commands: UnsafeRawBufferPointer, within replyBytes: Int, in store: borrowing KVStore
    ) -> Int {
        var rest: ByteView = unsafe ByteView(commands)
        var (cost, count): (PipelineCost, Int) = (PipelineCost(), 0)
        let start: Int = CommandCall.lengthBytes + KVCommand.numberBytes
        while rest.count >= start, cost.microseconds < maximumMicroseconds {
            let end: Int = CommandCall.lengthBytes + Int(rest.load(UInt32.self, at: 0))
            guard start...rest.count ~= end,
                let id = CommandID(logged: rest.load(UInt16.self, at: CommandCall.lengthBytes))
            else { break }
            let call: CommandCall = CommandCall(id, rest[start..<end], now: store.now)
            if call.isSound() { cost.add(call, in: store) }
            guard cost.replyBytes <= replyBytes else { break }
            (rest, count) = (rest[end..<rest.count], count + 1)
        }
        return count
    }

    private mutating func add(_ call: CommandCall, in store: borrowing KVStore) {
        var rest: CommandCall = call
        guard call.command.kind != .transaction else {
            while !rest.isEmpty {
                if case .command(let item) = rest.item() { add(item, in: store) }
            }
            return
        }
        guard var count = try? call.command.spec.action.check?(&rest).elementCount else { return }
        let keys: [DatabaseKey] = CommandKeys(of: call).names
        if call.command.isScript {
            // Only the group of the first key runs a script. Other groups have no timing for it, and would assume it is
            // slow.
            if keys.first.flatMap({ store.slots?.serves($0.slot) }) != false {
                microseconds += store.scripting.times.time(of: call)
            }
            count = 1
        }
        for key in keys {
            replyBytes +=
                key.isWhole
                ? store.databases.read(key.database) { $0.shards.keyBytes }
                : key.name.withView {
                    unsafe store.valueLength(of: $0.buffer, in: key.database, elements: count)
                }
        }
    }
}

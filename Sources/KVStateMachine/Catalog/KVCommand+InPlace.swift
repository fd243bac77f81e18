// SPDX-License-Identifier: Apache-2.0

package import Raft

extension KVCommand {
    /// Makes an empty array for a large command, with memory that is quick to touch and to free.
    package static func makeStorage(capacity: Int) -> [UInt8] {
        LongValues.array(capacity: capacity)
    }

    /// Validates a command as ``encode(_:count:extent:at:version:to:argument:)`` does, but in place.
    /// - Parameters:
    ///   - count: The number of words, including the name. The caller has checked the arity.
    ///   - arguments: In their log format.
    ///   - now: The cluster time in milliseconds.
    ///   - version: For a call by a script, the machine version whose rules apply; nil for the newest rules.
    /// - Throws: The error to send to the client.
    package static func check(
        _ command: CommandID, count: Int, encoded arguments: UnsafeRawBufferPointer, at now: Int64,
        version: MachineVersion? = nil
    ) throws(KVError) -> CommandSpec.AnswerSize {
        let argumentsPerKey: Int = command.spec.keys.step
        guard argumentsPerKey < 2 || (count - 1).isMultiple(of: argumentsPerKey),
            let check = command.spec.action.check
        else { throw .wrongArity(command) }
        var call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: now)
        if let version { call.follow(version) }
        var rest: CommandCall = call
        for index in 1..<max(1, count) {
            let limit: Int = command.limit(ofArgument: index, call.semantics)
            guard rest.next().count <= limit else { throw .tooLarge(limit: limit) }
        }
        if count > KVStore.maximumUnslicedArguments { try call.checkArgumentCount() }
        return try check(&call)
    }
}

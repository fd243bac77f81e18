// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Reads a command's arguments in their log format, in which each follows its length. It owns nothing.
enum EncodedArguments {
    /// True if the bytes consist of whole arguments, as ``forEach(in:_:)`` requires.
    static func isWellFormed(_ arguments: UnsafeRawBufferPointer) -> Bool {
        var offset: Int = 0
        while offset + 4 <= arguments.count {
            let length = unsafe arguments.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
            offset += 4 + Int(UInt32(littleEndian: length))
        }
        return offset == arguments.count
    }

    /// Calls `body` with each argument and its index, which starts at 1.
    static func forEach(
        in arguments: UnsafeRawBufferPointer, _ body: (Int, UnsafeRawBufferPointer) -> Void
    ) {
        var (index, offset) = (1, 0)
        while offset < arguments.count {
            let length = unsafe arguments.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
            let end = offset + 4 + Int(UInt32(littleEndian: length))
            unsafe body(index, UnsafeRawBufferPointer(rebasing: arguments[offset + 4..<end]))
            (index, offset) = (index + 1, end)
        }
    }
}

extension Request {
    /// True if a user may make the request. Only single data commands can be checked, and anything else counts as denied.
    func isPermitted(for user: User, _ bytes: UnsafeRawBufferPointer) -> Bool {
        let id: CommandID
        var start = 0
        switch body {
        case .read(let command, _): id = command
        case .log(let command): (id, start) = (command.id, LogCommand.headerBytes)
        case .other: return false
        }
        // A script or a search without a caller would run with all permissions.
        guard id.kind != .transaction, !id.spec.isInternal, id.needsCaller == id.hasCaller else {
            return false
        }
        var words = unsafe [UnsafeRawBufferPointer(start: nil, count: 0)]
        unsafe EncodedArguments.forEach(in: UnsafeRawBufferPointer(rebasing: bytes[start...])) {
            unsafe words.append($1)
        }
        let count = unsafe words.count - (id.hasCaller ? 1 : 0)
        return unsafe user.refusal(of: id, count: count, argument: { unsafe words[$0] }) == nil
    }
}

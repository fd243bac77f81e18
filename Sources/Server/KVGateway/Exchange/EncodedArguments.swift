// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// Writes and reads a command's arguments in their log format, in which each follows its length. It owns nothing.
package enum EncodedArguments {
    /// True if the bytes consist of whole arguments, as ``forEach(in:_:)`` requires.
    package static func isWellFormed(_ arguments: UnsafeRawBufferPointer) -> Bool {
        var offset: Int = 0
        while offset + 4 <= arguments.count {
            let length = unsafe arguments.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
            offset += 4 + Int(UInt32(littleEndian: length))
        }
        return offset == arguments.count
    }

    /// Appends the arguments from an index on.
    @inline(__always)
    static func write(_ arguments: RequestArguments, from start: Int, to writer: inout ByteWriter) {
        unsafe writer.write(upTo: arguments.extent) { free in
            var end: Int = 0
            for index in start..<arguments.count {
                end = unsafe CommandCall.write(arguments[index], to: free, at: end)
            }
            return end
        }
    }

    /// Copies of the arguments; nil if the bytes are not well formed.
    static func words(in bytes: ArraySlice<UInt8>) -> [[UInt8]]? {
        unsafe bytes.withUnsafeBytes { bytes -> [[UInt8]]? in
            guard unsafe isWellFormed(bytes) else { return nil }
            var words: [[UInt8]] = []
            unsafe forEach(in: bytes) { words.append(unsafe Array($1)) }
            return words
        }
    }

    /// Calls `body` with each argument and its index, which starts at 1.
    package static func forEach(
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
    package func isPermitted(for user: User, _ bytes: UnsafeRawBufferPointer) -> Bool {
        switch body {
        case .read(let command, _): unsafe user.permits(command, bytes)
        case .log(let command):
            unsafe user.permits(
                command.id, UnsafeRawBufferPointer(rebasing: bytes[LogCommand.headerBytes...]))
        case .other: false
        }
    }
}

extension RequestDetails {
    /// Checks a batched admin request by its words; nil for any other request.
    func permitsBatched(_ user: User, _ bytes: UnsafeRawBufferPointer) -> Bool? {
        switch self {
        // Its command has taken effect already.
        case .other(.batched(.confirmNotices)): return true
        case .other(.batched), .other(.inquiry):
            guard let words = EncodedArguments.words(in: unsafe ArraySlice(bytes)),
                let name = words.first, let id = CommandID(named: name)
            else { return false }
            return user.refusal(of: id, words) == nil
        case .other, .log: return nil
        }
    }
}

extension User {
    /// Checks a command whose arguments are in their log format.
    func permits(_ id: CommandID, _ arguments: UnsafeRawBufferPointer) -> Bool {
        // A script or a search without a caller would run with all permissions.
        guard id.kind != .transaction, !id.spec.isInternal, id.needsCaller == id.hasCaller else {
            return false
        }
        var words = unsafe [UnsafeRawBufferPointer(start: nil, count: 0)]
        unsafe EncodedArguments.forEach(in: arguments) {
            unsafe words.append($1)
        }
        let count = unsafe words.count - (id.hasCaller ? 1 : 0)
        return unsafe refusal(of: id, count: count, argument: { unsafe words[$0] }) == nil
    }
}

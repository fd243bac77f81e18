// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftSupport

extension Connection {
    /// Logs a warning that names the client, and says what is buffered for it.
    func warn(_ message: String, reason: EvictionReason? = nil) {
        let fields: LogRecord.Fields = [
            "client": info.address, "id": info.id, "name": info.name.isEmpty ? nil : info.name,
            "user": login.user.map { String(decoding: $0.name, as: UTF8.self) },
            "reason": reason?.rawValue, "reply_bytes": replies.pendingBytes,
            "command_bytes": input.unread.count + readAheadBytes,
            "client_memory": context.options.clientMemory,
        ]
        context.options.process.services.warn?(LogRecord(message, fields))
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

extension Connection {
    /// Answers input that is no valid command, and closes the connection.
    /// - Parameter announcedLength: That of the argument which was being read; 0 if there is none.
    func close(after error: RequestError, announcedLength: Int) {
        let limit: Int = context.requestLimits.maximumBulkBytes
        let isTooLarge: Bool =
            announcedLength > 0 && login.isAuthenticated
            && (error == .invalidBulkLength || error == .tooBigRequest)
            && (context.view.supportsLargeValues
                || context.view.configuredValueBytes < KVStore.maximumValueBytes)
        guard isTooLarge else {
            refuse("ERR " + error.message)
            return beginClosing()
        }
        let reason: String =
            error == .tooBigRequest
            ? "a command or transaction may have at most \(LargeRequest.maximumBytes) bytes"
            : "an argument of \(announcedLength) bytes exceeds proto-max-bulk-len (\(limit))"
        refuse("ERR \(error.message): \(reason)")
        beginClosing()
        // A client reads only when it has sent its command. If the socket were closed, it would get a reset instead of the error.
        input.refusedBytes = min(announcedLength, 4 << 30) + 1 << 20
    }

    /// Drops input of a closing connection.
    func discard(byteCount: Int) {
        guard input.refusedBytes > 0 else { return }
        input.refusedBytes -= byteCount
        if input.refusedBytes <= 0 { scheduleFlush() }
    }
}

extension MemberView {
    var supportsLargeValues: Bool { supports(StoreFeature.largeValues.version) }

    /// The longest value that clients may send.
    var maximumValueBytes: Int {
        min(configuredValueBytes, KVStore.maximumValueBytes(in: machineVersion))
    }

    /// The limits of commands that are buffered before they are encoded. Beyond `maximumRequestBytes`, a command is streamed if
    /// the machine version allows it.
    func requestLimits(_ options: GatewayOptions) -> RequestLimits {
        var limits: RequestLimits = RequestLimits()
        let isLowered: Bool = configuredValueBytes < KVStore.maximumValueBytes
        limits.maximumBulkBytes =
            supportsLargeValues || isLowered ? maximumValueBytes : options.maximumArgumentBytes
        limits.maximumRequestBytes =
            supportsLargeValues ? options.largeValues.commandBytes : options.maximumRequestBytes
        return limits
    }
}

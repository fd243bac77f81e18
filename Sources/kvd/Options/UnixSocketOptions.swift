// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// `--unix-socket` and `--unix-socket-mode`.
struct UnixSocketOptions: Equatable {
    /// nil for none.
    var address: SocketAddress?
    var mode: UInt32 = 0o600

    static let names: [String] = ["unix-socket", "unix-socket-mode"]

    init(_ settings: Settings) throws(OptionsError) {
        if let setting = settings["unix-socket"] {
            let path: String = try setting.text()
            address = SocketAddress(path: path)
            // The path is a field of CLIENT LIST, and an item in lists of endpoints.
            guard address != nil, !path.contains(where: { $0.isWhitespace || ",;\"'".contains($0) })
            else {
                throw setting.error(
                    "invalid path \"\(path)\": expected at most \(SocketAddress.maximumPathBytes) bytes, without spaces, commas, semicolons or quotes"
                )
            }
        }
        guard let setting = settings["unix-socket-mode"] else { return }
        let text: String = try setting.text()
        guard 3...4 ~= text.count, text.allSatisfy(\.isNumber), let mode = UInt32(text, radix: 8),
            mode <= 0o777
        else {
            throw setting.error(
                "invalid mode \"\(text)\": expected three octal digits, such as 660")
        }
        self.mode = mode
    }
}

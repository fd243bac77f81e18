// SPDX-License-Identifier: Apache-2.0

/// Why a new client connection is not admitted.
package enum ConnectionRefusal: Error {
    case tooManyClients
    case shuttingDown

    /// What to send to a Redis client before its connection is closed.
    ///
    /// A stopping member sends nothing. Clients reconnect after a closed connection, but pass an error to the application.
    package var reply: [UInt8]? {
        switch self {
        case .tooManyClients: Array("-ERR max number of clients reached\r\n".utf8)
        case .shuttingDown: nil
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

// Errors that the JSON commands share.
extension KVError {
    init(document error: any Error) {
        guard let failure = error as? DocumentError else {
            self = error as? KVError ?? KVError("ERR \(error)")
            return
        }
        switch failure.kind {
        case .invalid: self.init("ERR " + failure.message)
        case .tooLarge: self.init("TOOLARGE " + failure.message)
        case .restricted: self.init(limit: "ERR " + failure.message)
        }
    }

    // Clients compare the beginnings of these with those of RedisJSON.
    static let noDocument: KVError = KVError(
        "ERR could not perform this operation on a key that doesn't exist")
    static let noPath: KVError = KVError("ERR Path does not exist")

    /// - Parameter kind: Such as "an array".
    static func noPath(to kind: String) -> KVError {
        KVError("ERR Path does not exist or not \(kind)")
    }

    static func wrongValue(expected kind: String) -> KVError {
        KVError("WRONGTYPE wrong type of path value - expected \(kind)")
    }
}

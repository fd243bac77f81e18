// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Splits the body of a watch into events, and tracks where the next watch resumes.
struct WatchStream {
    /// The version of the last complete event; nil if the collection must be listed again.
    private(set) var resourceVersion: String?
    private var pending: [UInt8] = []

    /// Above the size of any object that etcd stores.
    private static let lineLimit: Int = 8 << 20

    init(after resourceVersion: String?) { self.resourceVersion = resourceVersion }

    /// Returns the objects that were added, changed or deleted.
    mutating func receive(_ bytes: [UInt8]) -> [JSON] {
        var objects: [JSON] = []
        for byte in bytes where resourceVersion != nil {
            guard byte == UInt8(ascii: "\n") else {
                pending.append(byte)
                if pending.count > Self.lineLimit { resourceVersion = nil }
                continue
            }
            let event: JSON = JSON(parsing: exchange(&pending, with: [])) ?? .null
            // The usual error is 410 Gone: the server no longer has the version.
            resourceVersion =
                event["type"] == "ERROR" ? nil : event["object"].resourceVersion.asString
            if resourceVersion != nil, event["type"] != "BOOKMARK" {
                objects.append(event["object"])
            }
        }
        return objects
    }
}

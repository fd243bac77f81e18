// SPDX-License-Identifier: Apache-2.0

// Errors that the stream commands share.
extension KVError {
    /// The error for an argument that is not a valid entry id.
    static let invalidEntryID = KVError(
        "ERR Invalid stream ID specified as stream command argument")

    /// The error for a command that names a key or a group that does not exist.
    static func noGroup(_ group: ByteView, of key: ByteView, _ more: String = "") -> KVError {
        KVError("NOGROUP No such key '\(key.text)' or consumer group '\(group.text)'\(more)")
    }

    static func noGroup(_ group: ByteView, ofStream key: ByteView) -> KVError {
        KVError("NOGROUP No such consumer group '\(group.text)' for key name '\(key.text)'")
    }
}

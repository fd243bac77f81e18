// SPDX-License-Identifier: Apache-2.0

/// What a coordinator knows about a transaction besides its command, and what earlier attempts have found out.
package struct TransactionHints {
    package var undeclaredKeys: [DatabaseKey] = []
    package var wholeKeys: [DatabaseKey] = []
    /// The reply to ``KeyChoice/survey()``.
    package var survey: [KVReply]?
    /// The conditions on key lengths under which a ``PopBatch`` has assigned its pops.
    var conditions: [KeyCondition] = []
    /// True if all nodes have ``StoreFeature/remoteCalls``.
    package var hasRemoteCalls: Bool = false
    /// True if a retry record has to keep the reply, which must then come from the log.
    package var isRecorded: Bool = false
    /// True if the front end has made the `MULTI` block of separate requests.
    package var isBatch: Bool = false
    /// Set for the requests of a pipeline, which need not have a key in common.
    package var requests: RequestSlots?
    /// The progress of splitting a bulk command. It is valid only while the slots have the same owners.
    package var bulk: BulkCommand?

    package init() {}

    package var hasConditions: Bool { !conditions.isEmpty }
}

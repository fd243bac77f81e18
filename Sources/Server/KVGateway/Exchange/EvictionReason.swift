// SPDX-License-Identifier: Apache-2.0

/// Why a connection is closed at once, without its replies. The raw value is for the log.
package enum EvictionReason: String {
    case largestPipeline =
        "client-memory is full, and this is the largest client that writes without reading"
    case stalled = "it makes no progress, and holds client-memory that other clients wait for"
    case unreadMessages = "its unread messages exceed their limit or client-memory"
    case replacedValues = "it still receives replaced values, which fill half of client-memory"
    case unauthenticated = "it has not authenticated, and writes without reading"
    case exportFailed = "its export has failed"
    case monitorDenied = "its user may no longer run MONITOR"
}

// SPDX-License-Identifier: Apache-2.0

/// A transport within one process that can deliver events without a thread hop.
package protocol DirectTransport: Transport {
    /// Promises that the receiver of events neither blocks nor calls the transport. Call it before the transport starts.
    func deliverOnSendingThread()
}

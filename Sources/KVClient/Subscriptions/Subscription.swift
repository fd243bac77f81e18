// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// Events that the server pushes. The subscription moves to another member if its member fails.
    ///
    /// The sequence ends when you call ``cancel()``, cancel the task that reads it, close the client,
    /// or release the sequence and its iterators. It throws if a member refuses to renew the
    /// subscription, for example after a password change. Each event goes to one reader.
    public final class Subscription<Element: Sendable>: AsyncSequence, Sendable {
        private let inbox: PushInbox
        private let task: Task<Void, Never>
        /// Returns nil for an item that is not an event.
        private let decode: @Sendable (PushInbox.Item) -> Element?

        init(
            _ client: KVClient, commands: @escaping PushConnection.Commands,
            decode: @escaping @Sendable (PushInbox.Item) -> Element?
        ) async throws(ClientError) {
            var connection = PushConnection(client, commands: commands)
            let sender = try await connection.connect(isReconnection: false)
            inbox = connection.inbox
            self.decode = decode
            task = Task { [connection] in
                var connection = connection
                await connection.maintain(sender)
            }
        }

        deinit { cancel() }

        /// Ends the subscription and closes its connection.
        public func cancel() {
            inbox.cancel()
            task.cancel()
        }

        /// Reads the events of a subscription.
        public struct AsyncIterator: AsyncIteratorProtocol {
            fileprivate let subscription: Subscription

            /// Waits for the next event; nil when the subscription has ended.
            /// - Throws: ``ClientError`` if a member refuses to renew the subscription.
            public mutating func next() async throws(ClientError) -> Element? {
                try await subscription.next().get()
            }
        }

        /// Returns an iterator that continues with the first unread event.
        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(subscription: self) }

        private func next() async -> Result<Element?, ClientError> {
            await withTaskCancellationHandler {
                do throws(ClientError) {
                    while !Task.isCancelled, let item = try await inbox.next() {
                        if let element = decode(item) { return .success(element) }
                    }
                    return .success(nil)
                } catch {
                    return .failure(error)
                }
            } onCancel: {
                cancel()
            }
        }
    }
}

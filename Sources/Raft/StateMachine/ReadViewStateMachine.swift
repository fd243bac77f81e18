// SPDX-License-Identifier: Apache-2.0

/// A durable state machine whose queries run on other threads, while it goes on applying commands.
///
/// Each query gets a *read view* of its own, such as a second SQLite connection with an open read transaction, a GRDB
/// `DatabaseSnapshot` or an LMDB read transaction. See <doc:DurableStates>.
public protocol ReadViewStateMachine: DurableStateMachine {
    /// A fixed version of the state. One query uses it on another thread, and then releases it there.
    ///
    /// The node releases all views before it releases the state machine, so a query must not keep or return its view.
    associatedtype ReadView: Sendable

    /// Opens a view of the state as of the last commit. Later transactions must not appear in it.
    ///
    /// The node calls this method on the state machine's thread, between transactions. Commands wait meanwhile.
    /// - Throws: If the view cannot be opened. The query fails, and a remote client tries another member. The member
    ///   goes on, unless the error reports damage.
    func makeReadView() throws -> ReadView

    /// Makes the query on a view end soon, because its result is no longer needed. The default implementation does nothing.
    ///
    /// The node calls this method on its event loop, so it must return quickly. It repeats the call every 100 ms until
    /// the query returns, so it is enough to interrupt the current statement.
    /// - Parameter view: A view that another thread is using.
    static func interrupt(_ view: ReadView)

    /// The maximum number of open views, and of threads that run queries. Further queries wait. The default is 8.
    ///
    /// The value is clamped to between 1 and 256.
    static var maximumReadViews: Int { get }
}

extension ReadViewStateMachine {
    /// Does nothing, so a query always runs to its end, and a node that stops waits for it.
    /// - Parameter view: A view that another thread is using.
    public static func interrupt(_ view: ReadView) {}

    /// By default, 8 queries run at a time.
    public static var maximumReadViews: Int { 8 }

    /// The value of `maximumReadViews`, clamped to its range.
    package static var readViewLimit: Int { min(max(1, maximumReadViews), 256) }
}

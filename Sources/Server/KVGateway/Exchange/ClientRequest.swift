// SPDX-License-Identifier: Apache-2.0

/// A subcommand of `CLIENT` that concerns the connections of all front ends.
package enum ClientRequest {
    indirect case survey(ClientSurvey)
    case pause(ClientPause, milliseconds: UInt64)
    case unpause
}

/// The commands that `CLIENT PAUSE` suspends.
package enum ClientPause: String {
    case write, all
}

/// A `CLIENT LIST` or `CLIENT KILL`, which every front end runs on its own connections.
package struct ClientSurvey {
    /// What happens to the matching connections, and what the reply is.
    enum Action: Equatable {
        case list
        /// Replies with their number.
        case kill
        /// The old form of `CLIENT KILL`, which replies with `OK` or an error.
        case killAddress
        /// `CLIENT UNBLOCK` in a sharded cluster, which replies with the number of clients that were waiting.
        case unblock(withError: Bool)
    }

    let action: Action
    let filter: ClientFilter
    /// The id of the client that asks.
    let caller: UInt64
}

/// A connection that a ``ClientSurvey`` has matched.
package struct SurveyedClient {
    let id: UInt64
    /// Its line of `CLIENT LIST`; empty if it was killed.
    let line: String
}

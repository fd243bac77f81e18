// SPDX-License-Identifier: Apache-2.0

/// What a batch of commands needs of its connection.
struct BatchNeeds {
    /// Whether a command changes the state of the connection, or blocks it.
    private(set) var needsOwnConnection = false
    /// Why the batch must be refused as a whole: a command is empty, or the batch sets up a state
    /// for commands that are not in it, and those would run without that state.
    private(set) var refusal: String?

    init(_ commands: [Command]) {
        var (isQueuing, isWatching) = (false, false)
        for command in commands {
            guard !command.isEmpty else {
                refusal = "a command needs a name"
                return
            }
            switch command.carried.name {
            case "MULTI" where command.count == 1: isQueuing = true
            case "EXEC", "DISCARD":
                if isQueuing { (isQueuing, isWatching) = (false, false) }
                if command.count > 1 { needsOwnConnection = true }
            case let name:
                if name == "WATCH", !isQueuing, command.count > 1 { isWatching = true }
                if name == "UNWATCH", !isQueuing { isWatching = false }
                if name == "RESET" { (isQueuing, isWatching) = (false, false) }
                if ConnectionState.isMeant(by: command)
                    || !isQueuing && BlockingCommand(command) != nil
                {
                    needsOwnConnection = true
                }
            }
        }
        if isQueuing || isWatching {
            refusal = "\(isQueuing ? "MULTI" : "WATCH") needs its EXEC in the same call(all:)"
        } else if !commands.isEmpty, commands.allSatisfy({ $0.name == "SELECT" }) {
            refusal = "SELECT applies only to the commands after it in the same call(all:)"
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

// An error that is produced while an entry is applied is replicated behaviour: its text depends on the revision.
extension KVError {
    /// `SCRIPT KILL` is answered only after the running script has ended.
    static let noScriptRuns = KVError("NOTBUSY No scripts in execution right now.")

    /// Refuses a command before it is proposed.
    static let scriptTooLong = KVError(
        "TOOLARGE the script is longer than the limit of \(ScriptCache.longestText) bytes")

    static let keptScriptsFull: KVError = KVError(
        "TOOLARGE loaded scripts would exceed the limit of \(KeptScripts.maximumBytes) bytes. Remove them with SCRIPT FLUSH, or use EVAL"
    )

    static let scriptDisplaced: KVError = KVError(
        limit:
            "BUSY the script was stopped early, because a script before it was too large: retry later"
    )

    static func scriptMemory(for purpose: String, _ limits: LuaLimits) -> KVError {
        KVError(
            "TOOLARGE \(purpose) needs more than the \(limits.memory) bytes of script-max-memory; use less data in one script"
        )
    }

    static func libraryTooLong(_ revision: LuaRevision) -> KVError {
        switch revision {
        case .original: KVError("TOOLARGE a script may have \(ScriptCache.longestText) bytes")
        case .boundedWork, .boundedCompilation, .largeScripts: scriptTooLong
        }
    }

    static func librariesFull(limit: Int, _ revision: LuaRevision) -> KVError {
        switch revision {
        case .original:
            KVError(
                "TOOLARGE all libraries together may have \(limit) bytes; FUNCTION DELETE makes room"
            )
        case .boundedWork, .boundedCompilation, .largeScripts:
            KVError(
                "TOOLARGE function libraries would exceed the limit of \(limit) bytes. Remove one with FUNCTION DELETE"
            )
        }
    }

    static func libraryPatternTooLong(_ revision: LuaRevision) -> KVError {
        switch revision {
        case .original: KVError("TOOLARGE the pattern is too long for so many libraries")
        case .boundedWork, .boundedCompilation, .largeScripts:
            KVError(
                "TOOLARGE matching the LIBRARYNAME pattern would take too long. Use a shorter pattern"
            )
        }
    }

    static func transactionOutOfSteps(_ revision: LuaRevision) -> KVError {
        switch revision {
        case .original:
            KVError(limit: "ERR the scripts and libraries of this transaction have taken too long")
        case .boundedWork, .boundedCompilation, .largeScripts:
            KVError(
                limit:
                    "ERR Scripts in this transaction exceeded their shared step limit. Split the transaction"
            )
        }
    }
}

extension KVError {
    /// Creates the error for an ACL denial in a script, in Redis' wording.
    init(inScript refusal: Refusal) {
        let reason =
            switch refusal {
            case .command: "can't run this command or subcommand"
            case .key:
                "can't access at least one of the keys mentioned in the command arguments"
            case .channel: "can't publish to the channel mentioned in the command"
            case .option(let name): "may not use \(name), which reads any key"
            }
        self.init("ERR The user executing the script \(reason)")
    }

    static let notInScript = KVError(
        "ERR This Redis command is not allowed from script")
}

// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Handles the subcommands of `CLIENT` for client-side caching. It owns nothing.
enum TrackingCommands {
    /// The limits on the prefixes of one connection.
    private static var maximumPrefixes: Int { 256 }
    private static var maximumPrefixBytes: Int { 64 << 10 }

    /// The options of one `CLIENT TRACKING`, before they are checked against each other.
    private struct Options {
        var settings = TrackingSettings()
        var isBroadcast = false
        var isOptIn = false
        var isOptOut = false
    }

    /// `CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix …] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]`
    static func tracking(_ arguments: RequestArguments, on connection: Connection) -> Step {
        // The change waits for the earlier replies, so that each read is tracked under one set of options.
        guard connection.replies.awaitsOnlyBatched else { return .wait }
        do throws(ClientCommandError) {
            let options = try options(arguments)
            if arguments.matches(2, "OFF") {
                connection.stopTracking()
                return connection.answerOK()
            }
            guard arguments.matches(2, "ON") else { throw .syntax }
            let settings = try settings(options, replacing: connection.modes.tracking?.settings)
            // Under earlier versions, some commands do not report all their changes.
            let version = StoreFeature.boundedWork.version
            guard connection.context.view.isServing else {
                throw ClientCommandError(connection.context.view.unavailableError)
            }
            guard connection.context.view.supports(version) else {
                throw ClientCommandError(ErrorText.notInForce("client tracking", version))
            }
            let addedBytes = settings.byteCount - connection.modes.byteCount
            guard addedBytes == 0 || connection.canCollect(addedBytes) else {
                throw ClientCommandError(ErrorText.tooManySubscriptions)
            }
            return start(settings, arguments, on: connection)
        } catch {
            return connection.refuse(error.text)
        }
    }

    /// Later commands wait only if the back end may refuse the settings, or if groups have to get them too.
    private static func start(
        _ settings: TrackingSettings, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        guard settings.redirect == nil, connection.routing == nil else {
            guard connection.replies.isSettled else { return .wait }
            return connection.send(
                .track(settings), byteCount: settings.byteCount, then: .track(settings))
        }
        guard connection.admitsBatched() else { return .wait }
        // The keys of later reads travel as notices, which would overtake a request that waits.
        connection.log(.tracking(.started(settings)), byteCount: settings.byteCount)
        connection.startTracking(settings)
        connection.updateUsage()
        return connection.batch(.confirmNotices, arguments)
    }

    /// `CLIENT CACHING YES|NO`
    static func caching(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard let tracking = connection.modes.tracking else {
            return connection.refuse(
                "ERR CLIENT CACHING can be called only when the client is in tracking mode"
                    + " with OPTIN or OPTOUT mode enabled")
        }
        let isYes = arguments.matches(2, "YES")
        guard isYes || arguments.matches(2, "NO") else { return connection.refuse(.syntax) }
        guard tracking.settings.mode == (isYes ? .optIn : .optOut) else {
            let (word, mode) = isYes ? ("YES", "OPTIN") : ("NO", "OPTOUT")
            return connection.refuse(
                "ERR CLIENT CACHING \(word) is only valid when tracking is enabled in \(mode) mode."
            )
        }
        tracking.hasCachingChoice = true
        return connection.answerOK()
    }

    /// The reply to `CLIENT GETREDIR`: -1 if tracking is off, and 0 if it is not redirected.
    static func redirect(of connection: Connection) -> Int64 {
        connection.modes.tracking.map { Int64($0.settings.redirect ?? 0) } ?? -1
    }

    /// `CLIENT TRACKINGINFO`
    static func describe(_ connection: Connection) -> Step {
        let flags = connection.modes.tracking.map { Self.flags(of: $0) } ?? ["off"]
        let prefixes = connection.modes.tracking?.settings.prefixes ?? []
        let redirect = redirect(of: connection)
        return connection.answer { writer, out in
            writer.beginMap(3, to: &out)
            writer.bulk("flags", to: &out)
            writer.beginSet(flags.count, to: &out)
            for flag in flags { writer.bulk(flag, to: &out) }
            writer.bulk("redirect", to: &out)
            writer.integer(redirect, to: &out)
            writer.bulk("prefixes", to: &out)
            writer.beginArray(prefixes.count, to: &out)
            for prefix in prefixes { writer.bulk(prefix, to: &out) }
        }
    }

    private static func flags(of tracking: ConnectionTracking) -> [String] {
        var flags = ["on"]
        switch tracking.settings.mode {
        case .reads: break
        case .broadcast: flags += ["bcast"]
        case .optIn: flags += tracking.hasCachingChoice ? ["optin", "caching-yes"] : ["optin"]
        case .optOut: flags += tracking.hasCachingChoice ? ["optout", "caching-no"] : ["optout"]
        }
        if tracking.settings.ignoresOwnWrites { flags.append("noloop") }
        if tracking.isRedirectBroken { flags.append("broken_redirect") }
        return flags
    }

    private static func options(_ arguments: RequestArguments) throws(ClientCommandError) -> Options
    {
        guard arguments.count <= 2 * maximumPrefixes + 16 else { throw tooManyPrefixes }
        var options = Options()
        var index = 3
        while index < arguments.count {
            let hasValue = index + 1 < arguments.count
            if arguments.matches(index, "REDIRECT"), hasValue {
                guard options.settings.redirect == nil else {
                    throw ClientCommandError(
                        "ERR A client can only redirect to a single other client")
                }
                index += 1
                guard let id = arguments.integer(at: index) else {
                    throw ClientCommandError(text: KVError.notAnInteger.text)
                }
                // No client has the id 0.
                options.settings.redirect = UInt64(max(0, id))
            } else if arguments.matches(index, "PREFIX"), hasValue {
                index += 1
                options.settings.prefixes.append(arguments.bytes(at: index))
            } else if arguments.matches(index, "BCAST") {
                options.isBroadcast = true
            } else if arguments.matches(index, "OPTIN") {
                options.isOptIn = true
            } else if arguments.matches(index, "OPTOUT") {
                options.isOptOut = true
            } else if arguments.matches(index, "NOLOOP") {
                options.settings.ignoresOwnWrites = true
            } else {
                throw .syntax
            }
            index += 1
        }
        return options
    }

    /// Checks the options as Redis does. New prefixes are added to the old ones, and all other options are replaced.
    private static func settings(_ options: Options, replacing old: TrackingSettings?)
        throws(ClientCommandError) -> TrackingSettings
    {
        let disableFirst =
            "before disabling tracking for this client, and then re-enabling it with a different mode."
        var settings = options.settings
        guard options.isBroadcast || settings.prefixes.isEmpty else {
            throw ClientCommandError("ERR PREFIX option requires BCAST mode to be enabled")
        }
        if let old, (old.mode == .broadcast) != options.isBroadcast {
            throw ClientCommandError("ERR You can't switch BCAST mode on/off \(disableFirst)")
        }
        if options.isBroadcast, options.isOptIn || options.isOptOut {
            throw ClientCommandError("ERR OPTIN and OPTOUT are not compatible with BCAST")
        }
        if options.isOptIn, options.isOptOut {
            throw ClientCommandError("ERR You can't specify both OPTIN mode and OPTOUT mode")
        }
        if options.isOptIn && old?.mode == .optOut || options.isOptOut && old?.mode == .optIn {
            throw ClientCommandError("ERR You can't switch OPTIN/OPTOUT mode \(disableFirst)")
        }
        if options.isOptIn { settings.mode = .optIn }
        if options.isOptOut { settings.mode = .optOut }
        if options.isBroadcast {
            settings.mode = .broadcast
            settings.prefixes = try adding(settings.prefixes, to: old?.prefixes ?? [])
        }
        return settings
    }

    private static func adding(_ new: [[UInt8]], to old: [[UInt8]]) throws(ClientCommandError)
        -> [[UInt8]]
    {
        let added = new.isEmpty && !old.contains([]) ? [[]] : new
        let all = old + added
        guard all.count <= maximumPrefixes, all.reduce(0, { $0 + $1.count }) <= maximumPrefixBytes
        else { throw tooManyPrefixes }
        for (index, prefix) in new.enumerated() {
            try checkOverlap(of: prefix, with: old[...], "an existing")
            try checkOverlap(of: prefix, with: new[(index + 1)...], "another provided")
        }
        return all.sorted { $0.lexicographicallyPrecedes($1) }
    }

    private static func checkOverlap(
        of prefix: [UInt8], with others: ArraySlice<[UInt8]>, _ origin: String
    ) throws(ClientCommandError) {
        guard
            let other = others.first(where: { $0.starts(with: prefix) || prefix.starts(with: $0) })
        else { return }
        let (first, second) = (ClientCommandError.quoted(prefix), ClientCommandError.quoted(other))
        throw ClientCommandError(
            "ERR Prefix \(first) overlaps with \(origin) prefix \(second)."
                + " Prefixes for a single client must not overlap.")
    }

    private static var tooManyPrefixes: ClientCommandError {
        ClientCommandError(
            "TOOLARGE a connection can track at most \(maximumPrefixes) prefixes of"
                + " \(maximumPrefixBytes) bytes in total; use fewer or shorter prefixes")
    }
}

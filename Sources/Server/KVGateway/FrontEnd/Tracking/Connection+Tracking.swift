// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension Connection {
    /// Applies the settings of `CLIENT TRACKING ON`, which the back end has accepted or cannot refuse.
    func startTracking(_ settings: TrackingSettings) {
        let tracking = modes.tracking ?? ConnectionTracking(settings, user: login.user)
        tracking.settings = settings
        tracking.isRedirectBroken = false
        modes.tracking = tracking
        routing?.startTracking(settings)
    }

    func stopTracking() {
        guard modes.tracking != nil else { return }
        modes.tracking = nil
        notify(.tracking(.stopped))
    }

    package func receive(_ event: TrackingEvent) {
        let writer = ReplyWriter(version: version)
        switch event {
        case .invalidate(let invalidation): modes.tracking?.receive(invalidation, on: self)
        case .redirected(let invalidation, let isBroadcast):
            guard version == .resp3 || subscriptions.receivesMessages else { return }
            // The message would become a part of the RDB file.
            if case .export = awaited?.effect { return }
            replies.push { writer.append(invalidation, asOne: isBroadcast, to: &$0) }
        case .redirectBroken:
            guard let tracking = modes.tracking, let target = tracking.settings.redirect else {
                return
            }
            tracking.isRedirectBroken = true
            guard version == .resp3 else { return }
            replies.push {
                writer.beginPush(2, to: &$0)
                writer.bulk("tracking-redir-broken", to: &$0)
                writer.integer(Int64(target), to: &$0)
            }
        }
    }
}

extension ReplyWriter {
    /// Appends `invalidate` messages, or in RESP2 messages of the channel `__redis__:invalidate`.
    /// - Parameter asOne: True for one message with all keys, as Redis sends in broadcasting mode.
    func append(_ invalidation: Invalidation, asOne: Bool, to out: inout [UInt8]) {
        guard case .keys(let keys) = invalidation else {
            beginInvalidation(to: &out)
            return null(to: &out)
        }
        for (index, key) in keys.enumerated() {
            if index == 0 || !asOne {
                beginInvalidation(to: &out)
                beginArray(asOne ? keys.count : 1, to: &out)
            }
            bulk(key, to: &out)
        }
    }

    private func beginInvalidation(to out: inout [UInt8]) {
        let words = version == .resp3 ? ["invalidate"] : ["message", "__redis__:invalidate"]
        beginPush(words.count + 1, to: &out)
        for word in words { bulk(word, to: &out) }
    }
}

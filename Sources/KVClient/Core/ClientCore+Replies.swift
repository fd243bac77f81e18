// SPDX-License-Identifier: Apache-2.0

internal import RESP

// What replies mean, and what is asked again.
extension ClientCore {
    /// Takes the last reply to an attempt of a call.
    mutating func take(_ value: Value, of id: UInt64, from lane: Int, at now: UInt64) {
        // Nobody waits for it any more.
        guard let call = calls[id] else { return }
        calls[id]?.lane = nil
        if let probe = call.probe {
            return takeReply(value, to: probe, id, call, on: lane, at: now)
        }
        switch call.request.form {
        case .single, .blocking:
            if options.isExclusive, call.purpose == .caller { record(call.request.last, value) }
            guard let reply = value.errorReply else { return succeed(id, value, on: lane) }
            guard call.request.isBareScript else { return fail(id, call, reply, on: lane, at: now) }
            takeErrorOfBareScript(id, call, reply, on: lane, at: now)
        case .pipeline:
            let replies = call.replies + [value]
            let refusals = replies.compactMap(\.errorReply).filter(\.isTemporaryRefusal)
            // The commands can be sent again only if none of them has changed anything.
            if let refusal = refusals.first, call.effect == .read || refusals.count == replies.count
            {
                return fail(id, call, refusal, on: lane, at: now)
            }
            succeed(id, .array(replies), on: lane)
        case .transaction: takeEndOfTransaction(id, call, value, on: lane, at: now)
        }
    }

    /// Records what a command has done to the one connection of an exclusive client.
    private mutating func record(_ command: Command, _ reply: Value) {
        let command = command.carried
        guard ConnectionState.isMeant(by: command), reply != .simpleString("QUEUED") else { return }
        if let error = reply.errorReply {
            guard command.name == "EXEC", !error.text.hasSuffix("without MULTI") else { return }
        }
        // Another user may have other rights.
        if ["AUTH", "HELLO", "RESET"].contains(command.name) { canStamp = true }
        // A listener has to learn of every new connection, to subscribe again.
        if isListening || !setup.record(command) { lanes[0].connectionState.note(command) }
    }

    private mutating func takeEndOfTransaction(
        _ id: UInt64, _ call: ClientCall, _ value: Value, on lane: Int, at now: UInt64
    ) {
        let replies = Value.array(call.replies + [value])
        guard let reply = value.errorReply else { return succeed(id, replies, on: lane) }
        let endpoint = endpoints[lanes[lane].endpoint]
        if call.effect == .write, let refusal = call.replies.first?.errorReply {
            let reason =
                "MULTI was refused, so the commands may have run one by one: \(refusal.text)"
            return finish(id, .failure(.outcomeUnknown(endpoint: endpoint, reason: reason)))
        }
        let refusals = call.replies.compactMap(\.errorReply)
        if let refusal = refusals.first(where: \.isTemporaryRefusal) {
            return fail(id, call, refusal, on: lane, at: now)
        }
        let isAboutStamp = call.stamp != nil && (reply.refusesStamps || reply.code == "NOSESSION")
        if isAboutStamp || reply.isDoubt || reply.isTemporaryRefusal {
            return fail(id, call, reply, on: lane, at: now)
        }
        if refusals.contains(where: call.canProbe) {
            return sendProbe(id, refusal: .success(replies))
        }
        // This attempt was refused. An earlier one was too, if the reason is in the commands.
        if call.isInDoubt, reply.code != "REPLYGONE",
            !refusals.contains(where: \.isMalformedCommand)
        {
            return finish(id, .failure(Self.doubt(endpoint, .server(message: reply.text))))
        }
        succeed(id, replies, on: lane)
    }

    /// Finds out whether a write was executed before the cluster became sharded.
    private mutating func sendProbe(_ id: UInt64, refusal: CommandResult) {
        let command = [Array("GETDEL".utf8), Array("kv:probe:".utf8) + tokenPrefix]
        calls[id]?.probe = ClientCall.Probe(command: command, refusal: refusal)
        queue.insertFirst([id])
    }

    private mutating func takeReply(
        _ value: Value, to probe: ClientCall.Probe, _ id: UInt64, _ call: ClientCall, on lane: Int,
        at now: UInt64
    ) {
        if let reply = value.errorReply { return fail(id, call, reply, on: lane, at: now) }
        // An earlier attempt that returned null has changed nothing either.
        if value == .null { return finish(id, probe.refusal) }
        let message = "\(call.name) was applied just before the cluster became sharded"
        finish(
            id, .failure(.replyGone(endpoint: endpoints[lanes[lane].endpoint], message: message)))
    }

    /// Takes an error that may be the server's or the script's. The script may have run, so it is
    /// never sent again under another stamp or without one, and never called "not executed".
    private mutating func takeErrorOfBareScript(
        _ id: UInt64, _ call: ClientCall, _ reply: ErrorReply, on lane: Int, at now: UInt64
    ) {
        let endpoint = endpoints[lanes[lane].endpoint]
        guard reply.looksLikeServerState(isStamped: call.stamp != nil) else {
            return answer(id, call, .server(message: reply.text), reply, on: lane)
        }
        if case .sequence(_, let session) = call.stamp,
            reply.code == "NOSESSION" || reply.hasSessionEnded
        {
            forgetSession(session)
        }
        let error = ClientError.outcomeUnknown(
            endpoint: endpoint,
            reason: "the script or the server returned this error: \(reply.text)")
        cover(.clientScriptInDoubt)
        let mayPass = reply.isTemporaryRefusal || reply.code == "INDOUBT" && !reply.hasSessionEnded
        retry(id, after: error, isFinal: !mayPass, on: lane, at: now)
    }

    /// Takes an error that is certainly the server's.
    private mutating func fail(
        _ id: UInt64, _ call: ClientCall, _ reply: ErrorReply, on lane: Int, at now: UInt64
    ) {
        let error = ClientError(reply, from: endpoints[lanes[lane].endpoint])
        if reply.refusesStamps, call.stamp != nil || call.purpose == .openSession {
            stopStamping()
            return sendBare(id, call, after: error)
        }
        if reply.refusesStampedWait, call.stamp != nil, call.request.waitMilliseconds != nil {
            return sendBare(id, call, after: error)
        }
        if reply.code == "NOSESSION", case .sequence(_, let session) = call.stamp {
            return stampAnew(id, session)
        }
        if reply.hasSessionEnded, case .sequence(_, let session) = call.stamp {
            forgetSession(session)
            return finish(id, .failure(error))
        }
        if call.canProbe(after: reply) {
            return sendProbe(id, refusal: .failure(error))
        }
        if reply.code == "TRYAGAIN", !isPinned(lane) {
            return retrySoon(id, after: error, on: lane, at: now)
        }
        guard !error.isAnswer else { return answer(id, call, error, reply, on: lane) }
        retry(id, after: error, isFinal: reply.code == "ACKNOWLEDGED", on: lane, at: now)
    }

    private mutating func retry(
        _ id: UInt64, after error: ClientError, isFinal: Bool, on lane: Int, at now: UInt64
    ) {
        if !isPinned(lane) { avoid(lanes[lane].endpoint, at: now) }
        guard retries(id, error, isFinal: isFinal || isPinned(lane), at: now) else { return }
        queue.insertFirst([id])
    }

    /// Sends a call again soon. A move or a lock ends by itself, so this does not count as an attempt.
    private mutating func retrySoon(
        _ id: UInt64, after error: ClientError, on lane: Int, at now: UInt64
    ) {
        avoid(lanes[lane].endpoint, at: now)
        calls[id]?.lastError = error
        calls[id]?.refusal = error
        calls[id]?.restsUntil = now + 50_000_000
        resting.append(id)
    }

    /// Prefers other endpoints after a refusal. All nodes of a sharded cluster refuse the calls for a
    /// group that is down, so one endpoint stays in use for the other groups.
    private mutating func avoid(_ endpoint: Int, at now: UInt64) {
        let hasOther = health.indices.contains { $0 != endpoint && health[$0].restsUntil <= now }
        if hasOther || !routes.isSharded { rest(endpoint, at: now) }
    }

    /// Ends a call with an error that no retry would change.
    private mutating func answer(
        _ id: UInt64, _ call: ClientCall, _ error: ClientError, _ reply: ErrorReply, on lane: Int
    ) {
        let endpoint = lanes[lane].endpoint
        if call.isInDoubt, reply.refusesAttemptOnly {
            return finish(id, .failure(Self.doubt(endpoints[endpoint], error)))
        }
        health[endpoint].failures = 0
        noteSessionUse(by: call)
        finish(id, .failure(error))
    }

    private mutating func succeed(_ id: UInt64, _ value: Value, on lane: Int) {
        health[lanes[lane].endpoint].failures = 0
        if let call = calls[id] { noteSessionUse(by: call) }
        finish(id, .success(value))
    }

    /// The session has ended, and the write has not been executed under it by any attempt, nor ever will be.
    private mutating func stampAnew(_ id: UInt64, _ session: Int64) {
        forgetSession(session)
        calls[id]?.stamp = nil
        calls[id]?.inDoubtSince = nil
        unstamped.insertFirst([id])
    }

    /// The server has refused the stamp, and so has not executed the command.
    private mutating func sendBare(_ id: UInt64, _ call: ClientCall, after error: ClientError) {
        guard call.purpose == .caller else {
            calls[id] = nil
            return
        }
        // Another member may have executed it, and would not recognize it without the stamp.
        if call.isInDoubt { return finish(id, .failure(Self.doubt(endpoint(of: call), error))) }
        if case .sequence(let sequence, let session) = call.stamp {
            finishSequence(sequence, of: session)
        }
        calls[id]?.stamp = nil
        calls[id]?.needsStamp = false
        queue.insertFirst([id])
    }

    /// Decides about a failed attempt.
    /// - Returns: Whether the call is to be sent at once; otherwise it rests or has ended.
    mutating func retries(
        _ id: UInt64, _ error: ClientError, isFinal: Bool, at now: UInt64
    ) -> Bool {
        guard let delay = delay(of: id, after: error, isFinal: isFinal) else { return false }
        guard delay > 0 else { return true }
        calls[id]?.restsUntil = now + UInt64(delay) * 1_000_000
        resting.append(id)
        return false
    }

    /// Decides about a failed attempt.
    /// - Returns: After how many milliseconds it is made again; nil if the call has ended.
    mutating func delay(of id: UInt64, after error: ClientError, isFinal: Bool) -> Int? {
        guard var call = calls[id] else { return nil }
        if case .outcomeUnknown = error, call.effect == .write {
            cover(.clientWriteInDoubt)
            call.inDoubtSince = call.inDoubtSince ?? call.sentAt
            call.mayHaveRunSharded = routes.isSharded
        }
        call.lastError = error
        if case .notExecuted = error { call.refusal = error }
        if case .timeout = error, call.refusal == nil { call.refusal = error }
        // Whatever became of this attempt, an earlier one may have been executed.
        let judged = call.isInDoubt ? Self.doubt(endpoint(of: call), error) : error
        let decision = options.retries.decision(
            after: judged, effect: call.repeatEffect, attempt: call.attempt,
            endpointCount: endpoints.count, random: random.next())
        call.attempt += 1
        calls[id] = call
        guard case .tryNextEndpoint(let delay) = decision, !isFinal else {
            finish(id, .failure(call.reported(judged)))
            return nil
        }
        return delay
    }

    private static func doubt(_ endpoint: String, _ error: ClientError) -> ClientError {
        if case .outcomeUnknown = error { return error }
        cover(.clientFailedAfterDoubt)
        return .outcomeUnknown(
            endpoint: endpoint,
            reason: "an earlier attempt got no reply, and the last one failed: \(error)")
    }
}

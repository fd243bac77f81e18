// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftHTTP
internal import SwiftRaftJSON

/// The header fields of a response, in order.
typealias HeaderFields = [(name: String, value: String)]

// From replies to responses.
extension WebSession {
    /// Takes a reply, or the beginning or the end of a value.
    mutating func take(_ part: ReplyReader.Part) {
        guard let awaited = progress.awaited.first else { return }
        if awaited == .events { return takeEvent(part) }
        if awaited == .snapshotPart { return takeSnapshotPart(part) }
        if case .error = part, progress.transaction == .begun { progress.transaction = .mayBeOpen }
        switch (part, awaited) {
        case (.error, .reset): progress.closes = true
        case (.error, .signIn), (.error, .transaction), (.error, .database):
            (gates, commands) = ([], [])
            if awaited == .signIn { credentials = nil }
            progress.awaited = [awaited]
        case (_, .signIn): gates.removeFirst()
        case (_, .transaction):
            gates.removeFirst()
            progress.transaction = .begun
        case (_, .database):
            gates.removeFirst()
            database = exchange?.database ?? 0
        case (_, .round):
            guard exchange?.run?.take(part) ?? false else { return }
        case (.error, _): if awaited == .condition { progress.awaited.removeLast() }
        case (_, .keys):
            guard takeListing(part) else { return }
        case (.list, .condition):
            progress.awaited[0] = .permit
            return
        // Then nothing is said of the change.
        case (.null, .condition): progress.awaited.removeLast()
        // Its end is still to come.
        case (.value, _): return beginValue(part)
        case (_, _): break
        }
        progress.awaited.removeFirst()
        guard !progress.isAnswered else { return concludeExchange() }
        switch (part, awaited) {
        case (_, .round): proceed()
        case (.error(let text), _) where awaited != .right || !text.hasPrefix("ERR"):
            fail(WebError(reply: text))
        case (_, .signIn), (_, .transaction), (_, .database), (_, .reset): break
        case (_, .permit), (_, .right):
            if progress.awaited.isEmpty,
                case .question(let question) = exchange?.route
            {
                self.question = question
            }
        case (.integer(let milliseconds), .lifetime):
            if milliseconds >= 0 { progress.lifetime = milliseconds }
        case (.integer(let revision), .revision): progress.revision = revision
        case (_, .keys):
            respond(.ok, "application/json", self.exchange?.listing.text ?? [])
        case (.null, .value):
            // An existing key has a revision, so only the element is missing.
            fail(progress.revision ?? 0 == 0 ? .keyNotFound : .elementNotFound)
        case (.status, .stored): respond(.noContent)
        case (.null, .stored):
            fail(
                WebError(
                    .conflict, "EXISTS", "the key already exists, and ?nx was given"))
        case (.null, .condition): fail(.revisionChanged)
        case (.integer(0), .removed): fail(.keyNotFound)
        case (.integer, .removed): respond(.noContent)
        case (_, .lifetime), (_, .revision), (_, .value), (_, .condition), (_, .stored),
            (_, .removed), (_, .events),
            (_, .snapshotPart):
            fail(WebError(.internalError, "INTERNAL", "unexpected reply from the store"))
        }
    }

    /// The header with the TTL of the key that was read, if it has one.
    private var expiryFields: HeaderFields {
        guard let lifetime = progress.lifetime else { return [] }
        return [("X-KV-TTL", StoreReply.seconds(fromMilliseconds: lifetime))]
    }

    private mutating func beginValue(_ part: ReplyReader.Part) {
        guard case .value(let count) = part, !progress.isAnswered, meetsPreconditions() else {
            return
        }
        var fields = expiryFields
        if let revision = progress.revision {
            fields.append(("X-KV-Revision", String(revision)))
        }
        beginResponse(.ok, Self.valueLines, length: count, fields)
        progress.isSendingValue = sendsBodies
    }

    /// Call it before a 200 response.
    /// - Returns: False if it has sent 304 or 412 instead.
    private mutating func meetsPreconditions() -> Bool {
        do throws(WebError) {
            guard let exchange, try Preconditions.isNotModified(exchange.head) else { return true }
            respond(.notModified)
        } catch {
            fail(error)
        }
        return false
    }

    /// Sends a response without a body.
    mutating func respond(_ status: HTTPStatus) {
        beginResponse(status, nil, length: nil, [])
        concludeExchange()
    }

    /// Sends a response with a text.
    mutating func respond(
        _ status: HTTPStatus, _ type: String, _ text: String, _ fields: HeaderFields = []
    ) { respond(status, type, Array(text.utf8), fields) }

    /// Sends a response with a body.
    mutating func respond(
        _ status: HTTPStatus, _ type: String, _ body: [UInt8], _ fields: HeaderFields = []
    ) {
        guard status != .ok || meetsPreconditions() else { return }
        beginResponse(status, type, length: body.count, fields)
        if sendsBodies { output.append { $0 += body } }
        concludeExchange()
    }

    /// Tells the client why its request is not fulfilled.
    /// - Parameter closes: Whether the connection can't go on.
    mutating func fail(_ error: WebError, closes: Bool = false) {
        if closes { progress.closes = true }
        // The value of a collection cannot be read, but its TTL can.
        var fields = error.code == "WRONGTYPE" ? expiryFields : []
        if error.status == .unauthorized {
            fields.append(("WWW-Authenticate", "Basic realm=\"kvd\", charset=\"UTF-8\""))
        }
        if error.code == "TRYAGAIN" { fields.append(("Retry-After", "1")) }
        if let methods = error.allowedMethods { fields.append(("Allow", methods)) }
        if error.status == .upgradeRequired { fields += WebSocketHandshake.versionFields }
        respond(error.status, "application/json", error.json, fields)
        if closes { isClosing = true }
    }

    mutating func beginResponse(
        _ status: HTTPStatus, _ type: String?, length: Int?, _ fields: HeaderFields
    ) {
        beginResponse(status, type.map(Self.lines) ?? Self.commonLines, length: length, fields)
    }

    private static let commonLines = HTTPResponseHead.lines([
        ("Cache-Control", "no-store"), ("X-Content-Type-Options", "nosniff"),
    ])
    private static let valueLines = lines(ofType: "application/octet-stream")

    private static func lines(ofType type: String) -> [UInt8] {
        HTTPResponseHead.lines([("Content-Type", type)]) + commonLines
    }

    private mutating func beginResponse(
        _ status: HTTPStatus, _ lines: [UInt8], length: Int?, _ fields: HeaderFields
    ) {
        var head = HTTPResponseHead(status, length: length)
        head.fields = fields
        if let date { head.fields.append(("Date", date)) }
        if let exchange {
            // The rest of a request that was refused is not waited for.
            if !progress.isWhole, exchange.head.body != .length(0) { progress.closes = true }
            if exchange.route != nil, let origin = WebSite.origin(of: exchange.head) {
                head.fields += [
                    ("Access-Control-Allow-Origin", origin), ("Vary", "Origin"),
                    ("Access-Control-Expose-Headers", "X-KV-TTL, X-KV-Revision"),
                ]
            }
        }
        head.closes = exchange == nil || progress.closes
        progress.isAnswered = true
        output.append { head.append(to: &$0, beginningWith: lines) }
    }

    mutating func show(_ page: WebPage) {
        respond(.ok, page.type, page.bytes, [("Content-Security-Policy", WebPage.policy)])
    }

    /// Tells a browser what pages of other members may ask for.
    mutating func allowPages(_ methods: String?) {
        let allow: HeaderFields = methods.map { [("Allow", $0)] } ?? []
        beginResponse(
            .noContent, nil, length: nil,
            allow + [
                ("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, DELETE"),
                ("Access-Control-Allow-Headers", "Authorization, Content-Type, Idempotency-Key"),
                ("Access-Control-Max-Age", "600"),
            ])
        concludeExchange()
    }
}

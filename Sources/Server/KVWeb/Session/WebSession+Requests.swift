// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftHTTP
internal import SwiftRaftJSON

// From requests to commands.
extension WebSession {
    /// A request begins.
    mutating func begin(_ head: HTTPRequestHead, _ site: WebSite) {
        let exchange = WebExchange(head)
        self.exchange = exchange
        progress = WebExchange.Progress(closes: !head.keepsAlive)
        progress.awaited.reserveCapacity(4)
        if let refusal = site.refusal(of: head, knownHost: knownHost) {
            // Whoever it is, it is told nothing more.
            return fail(refusal, closes: true)
        }
        if knownHost == nil { knownHost = head.host.map { Array($0) } }
        let hasBody: Bool = head.body != .length(0)
        let route: WebRoute
        do throws(WebError) {
            route = try WebRoute(head, database: &exchange.database)
        } catch {
            return fail(error)
        }
        exchange.route = route
        if hasBody, !route.takesValue { return fail(.unexpectedBody, closes: true) }
        switch route {
        case .page, .liveness, .options, .question(.readiness): break
        case .question(.snapshot):
            ask(head)
            // Before all of the store is written to the disk for him.
            send([StoreCommand("KV.SNAPSHOT", "READ")], awaiting: .right)
        case .question: ask(head)
        case .read(let key, let isStale, let element):
            ask(head, isStale: isStale)
            // All are answered from the same state.
            for (opening, awaited) in Self.reading where element == nil || awaited != .value {
                command(opening, key, awaited)
            }
            if let element { send([element], awaiting: .value) }
        case .list(let scan):
            ask(head)
            send([scan], awaiting: .keys)
        case .query(let operation, let isStale):
            ask(head, isStale: isStale)
            exchange.run = OperationRun(operation)
            proceed()
        case .events(let watch, _):
            ask(head)
            send([watch], awaiting: .events)
        case .write, .edit:
            ask(head)
            if case .length(let length) = head.body { exchange.tail = beginWrite(bytes: length) }
        case .delete(let change):
            ask(head)
            make(change, by: change.deleting, endingWith: .removed)
        }
        if head.expectsContinue, hasBody, !isClosing {
            output.append { $0 += HTTPResponseHead.goOn }
        }
    }

    /// Has the gateway say whether the client may ask, and chooses how fresh the answer must be.
    private mutating func ask(_ head: HTTPRequestHead, isStale: Bool = false) {
        commands.reserveCapacity(512)
        let credentials = Credentials(head)
        if credentials != self.credentials {
            // First of all: a wrong password leaves a connection what it was.
            resetConnection()
            if let credentials {
                gate([Array("AUTH".utf8), credentials.user, credentials.password], .signIn)
            }
            self.credentials = credentials
        }
        if let wanted = exchange?.database, wanted != database {
            gate(StoreCommand("SELECT", wanted).words, .database)
        }
        hasReadStale = hasReadStale || isStale
        // A read is refused by its own commands as soon, and is linearizable unless something else was said.
        if case .read = exchange?.route, !hasReadStale { return }
        RequestWriter.append([isStale ? "READONLY" : "READWRITE"], to: &commands)
        progress.awaited.append(.permit)
    }

    /// Ends the transaction, login and database selection of the gateway's connection.
    mutating func resetConnection() {
        RequestWriter.append(["RESET"], to: &commands)
        progress.awaited.append(.reset)
        progress.transaction = .none
        (credentials, database) = (nil, 0)
    }

    /// Adds a command without whose success nothing that follows may be carried out.
    private mutating func gate(_ words: [[UInt8]], _ awaited: WebExchange.Awaited) {
        RequestWriter.append(words, to: &commands)
        progress.awaited.append(awaited)
        gates.append(commands)
        commands = []
    }

    /// Adds the commands of a change, or their beginning.
    private mutating func make(
        _ change: KeyChange, by bytes: ArraySlice<UInt8>, endingWith last: WebExchange.Awaited
    ) {
        if change.revision != nil {
            gate([Array("MULTI".utf8)], .transaction)
            progress.awaited += [.permit, .permit, .condition]
        }
        commands += bytes
        progress.awaited.append(last)
    }

    /// All of a command but its last argument.
    private static func opening(_ words: String...) -> [UInt8] {
        var bytes: [UInt8] = []
        ReplyWriter().beginArray(words.count + 1, to: &bytes)
        for word in words { ReplyWriter().bulk(word, to: &bytes) }
        return bytes
    }

    private static let reading: [(opening: [UInt8], awaited: WebExchange.Awaited)] = [
        (opening("PTTL"), .lifetime), (opening("KV.REVISION"), .revision), (opening("GET"), .value),
    ]

    private mutating func command(
        _ opening: [UInt8], _ last: [UInt8], _ awaited: WebExchange.Awaited
    ) {
        commands += opening
        ReplyWriter().bulk(last, to: &commands)
        progress.awaited.append(awaited)
    }

    private mutating func send(_ round: [StoreCommand], awaiting awaited: WebExchange.Awaited) {
        for command in round { RequestWriter.append(command.words, to: &commands) }
        progress.awaited.append(awaited)
    }

    /// Sends the next round of the request's operation, or its response.
    mutating func proceed() {
        do throws(WebError) {
            switch try exchange?.run?.proceed() {
            case .send(let round): send(round, awaiting: .round)
            case .respond(let json?): respond(.ok, "application/json", json.text() + "\n")
            case .respond(nil), nil: respond(.noContent)
            }
        } catch {
            fail(error)
        }
    }

    /// Adds the commands of a write, up to its value.
    /// - Returns: The bytes that follow the value.
    private mutating func beginWrite(bytes length: Int) -> [UInt8] {
        if case .write(let change) = exchange?.route {
            let (start, tail) = change.setting(bytes: length)
            make(change, by: start, endingWith: .stored)
            return tail
        }
        guard case .edit(let edit) = exchange?.route else { return [] }
        if edit.isTransaction { gate([Array("MULTI".utf8)], .transaction) }
        let (start, tail) = edit.commands(valueBytes: length)
        commands += start
        progress.awaited.append(.round)
        exchange?.run = OperationRun(edit, expectedReplies: edit.replyCount)
        return tail
    }

    /// A part of the body has come.
    mutating func takeBody(_ bytes: ArraySlice<UInt8>) {
        guard let exchange, !progress.isAnswered, exchange.route?.takesValue == true else { return }
        if exchange.isStreamed {
            commands += bytes
        } else if exchange.collected.count + bytes.count > WebExchange.maximumCollectedBytes {
            fail(
                WebError(
                    .contentTooLarge, "TOOLARGE",
                    "a chunked value can have at most \(WebExchange.maximumCollectedBytes)"
                        + " bytes; send a Content-Length header"),
                closes: true)
        } else {
            self.exchange?.collected += bytes
        }
    }

    /// All of the request has come.
    mutating func endRequest() {
        guard let exchange, !progress.isAnswered else { return concludeExchange() }
        switch exchange.route {
        case .page(let page): show(page)
        case .liveness: respond(.ok, "text/plain; charset=utf-8", "ok\n")
        case .options(let methods): allowPages(methods)
        case .question(.readiness(let verbose)): question = .readiness(verbose: verbose)
        case .write, .edit:
            if case .chunked = exchange.head.body {
                exchange.tail = beginWrite(bytes: exchange.collected.count)
                commands += exchange.collected
                exchange.collected = []
            }
            commands += exchange.tail
        case .question, .read, .list, .events, .delete, .query, nil: break
        }
    }
}

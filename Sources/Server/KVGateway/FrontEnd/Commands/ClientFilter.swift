// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// The error reply for invalid arguments of a `CLIENT` subcommand.
struct ClientCommandError: Error {
    let text: [UInt8]

    static var syntax: ClientCommandError { ClientCommandError(ErrorText.syntax) }

    /// The beginning of a client's word in single quotes.
    static func quoted(_ word: [UInt8]) -> String {
        "'\(String(decoding: word.prefix(1024), as: UTF8.self))'"
    }
}

extension ClientCommandError {
    init(_ text: String) { self.init(text: Array(text.utf8)) }
}

/// The filters of `CLIENT LIST` and `CLIENT KILL`. A connection has to match all of them.
struct ClientFilter {
    /// True if the client that asks never matches.
    private var skipsCaller = false
    /// By lower-case name, so that a repeated filter replaces the earlier one.
    private var conditions: [(name: String, isNegated: Bool, test: Test)] = []

    private enum Test {
        case ids(Set<Int64>)
        case type(ClientType)
        case address(String)
        case localAddress(String)
        case host(String)
        case user([UInt8])
        case name(String)
        case libraryName(String)
        case libraryVersion(String)
        case minimumAge(seconds: Int64)
        case minimumIdleTime(seconds: Int64)
        case database(Int64)
        case flags(String)
        case capabilities(String)
    }

    private enum ClientType {
        case normal, pubsub
        /// Members do not replicate over client connections, so no connection has this type.
        case replication
    }

    /// The limit on the arguments in bytes. Every front end gets the filter.
    private static var maximumBytes: Int { 1 << 20 }

    /// The filter of `CLIENT KILL address`.
    init(address: String) { conditions = [("addr", false, .address(address))] }

    init(id: UInt64) { conditions = [("id", false, .ids([Int64(clamping: id)]))] }

    /// Parses the arguments after the subcommand.
    init(_ arguments: RequestArguments, forKill: Bool, users: UserTable) throws(ClientCommandError)
    {
        guard arguments.extent <= Self.maximumBytes else {
            throw ClientCommandError(text: KVError.tooLarge(limit: Self.maximumBytes).text)
        }
        skipsCaller = forKill
        var index = 2
        while index < arguments.count {
            guard index + 1 < arguments.count else { throw .syntax }
            let name = arguments.keyword(at: index)
            index += 1
            if name == "skipme" {
                skipsCaller = arguments.matches(index, "YES")
                guard skipsCaller || arguments.matches(index, "NO") else { throw .syntax }
                index += 1
                continue
            }
            let isNegated = name.hasPrefix("not-") && name != "not-maxage" && name != "not-idle"
            let subject = isNegated ? String(name.dropFirst(4)) : name
            let test: Test
            if subject == "id" {
                test = .ids(try Self.ids(arguments, from: &index, forKill: forKill))
            } else {
                test = try Self.test(subject, arguments, at: index, users: users)
                index += 1
            }
            conditions.removeAll { $0.name == name }
            conditions.append((name, isNegated, test))
        }
    }

    /// The only client ids that can match; nil if any can.
    var requiredIDs: Set<Int64>? {
        for case (_, false, .ids(let ids)) in conditions { return ids }
        return nil
    }

    func matches(_ connection: Connection, caller: UInt64) -> Bool {
        guard !skipsCaller || connection.info.id != caller else { return false }
        return conditions.allSatisfy { Self.passes($0.test, connection) != $0.isNegated }
    }

    private static func passes(_ test: Test, _ connection: Connection) -> Bool {
        let (info, now) = (connection.info, connection.context.now)
        return switch test {
        case .ids(let ids): ids.contains(Int64(info.id))
        case .type(let type): type == (connection.subscriptions.isActive ? .pubsub : .normal)
        case .address(let address): info.address == address
        case .localAddress(let address): info.socket.localAddress == address
        case .host(let host):
            info.address.hasPrefix(host + ":") || info.address.hasPrefix("[\(host)]:")
        case .user(let name): name == (connection.login.user?.name ?? User.defaultName)
        case .name(let name): info.name == name
        case .libraryName(let name): info.libraryName == name
        case .libraryVersion(let version): info.libraryVersion == version
        case .minimumAge(let seconds): (now - info.connectedAt) / 1000 >= seconds
        case .minimumIdleTime(let seconds): (now - info.lastActiveAt) / 1000 >= seconds
        case .database(let number): number == connection.database
        case .flags(let flags): Set(flags).isSubset(of: ClientCommands.flags(of: connection))
        case .capabilities(let letters): letters.isEmpty || info.acceptsRedirects
        }
    }

    /// Takes one or more ids.
    private static func ids(_ arguments: RequestArguments, from index: inout Int, forKill: Bool)
        throws(ClientCommandError) -> Set<Int64>
    {
        var notPositive: ClientCommandError {
            ClientCommandError("ERR client-id should be greater than 0")
        }
        var ids: Set<Int64> = []
        while index < arguments.count, let id = arguments.integer(at: index) {
            guard id > 0 || !forKill else { throw notPositive }
            ids.insert(id)
            index += 1
        }
        guard !ids.isEmpty else {
            throw forKill ? notPositive : ClientCommandError("ERR Invalid client ID")
        }
        return ids
    }

    private static func test(
        _ subject: String, _ arguments: RequestArguments, at index: Int, users: UserTable
    ) throws(ClientCommandError) -> Test {
        let (text, bytes) = (arguments.string(at: index), arguments.bytes(at: index))
        switch subject {
        case "type": return .type(try type(named: bytes))
        case "addr": return .address(text)
        case "laddr": return .localAddress(text)
        case "ip": return .host(text)
        case "name": return .name(text)
        case "lib-name": return .libraryName(text)
        case "lib-ver": return .libraryVersion(text)
        case "maxage": return .minimumAge(seconds: try seconds(subject, arguments, at: index))
        case "idle": return .minimumIdleTime(seconds: try seconds(subject, arguments, at: index))
        case "user":
            guard users.user(named: bytes) != nil else {
                throw ClientCommandError("ERR No such user \(ClientCommandError.quoted(bytes))")
            }
            return .user(bytes)
        case "db":
            guard let number = arguments.integer(at: index) else {
                throw ClientCommandError("ERR DB is not an integer or out of range")
            }
            guard number >= 0, number < KVStore.databaseCount else {
                throw ClientCommandError(
                    "ERR DB number should be between 0 and \(KVStore.databaseCount - 1)")
            }
            return .database(number)
        case "flags": return .flags(try letters(text, of: "OSMPxbtRBdcuAUreTIiEN", "flags"))
        case "capa": return .capabilities(try letters(text, of: "r", "capa"))
        case _: throw .syntax
        }
    }

    private static func type(named name: [UInt8]) throws(ClientCommandError) -> ClientType {
        switch String(decoding: name, as: UTF8.self).lowercased() {
        case "normal": return .normal
        case "pubsub": return .pubsub
        case "master", "primary", "replica", "slave": return .replication
        case _:
            throw ClientCommandError("ERR Unknown client type \(ClientCommandError.quoted(name))")
        }
    }

    private static func seconds(_ name: String, _ arguments: RequestArguments, at index: Int)
        throws(ClientCommandError) -> Int64
    {
        guard let seconds = arguments.integer(at: index) else {
            throw ClientCommandError("ERR \(name) is not an integer or out of range")
        }
        guard seconds > 0 else { throw ClientCommandError("ERR \(name) should be greater than 0") }
        return seconds
    }

    /// The distinct letters of a filter, all of which must be known.
    private static func letters(_ text: String, of known: String, _ name: String)
        throws(ClientCommandError) -> String
    {
        guard text.allSatisfy({ known.contains($0) }) else {
            throw ClientCommandError(
                "ERR Unknown \(name) found in the provided filter: \(text.prefix(128))")
        }
        return known.filter { text.contains($0) }
    }
}

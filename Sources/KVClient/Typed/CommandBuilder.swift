// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Collects the arguments of a typed command, and remembers which of them is the first key.
struct CommandBuilder: Sendable {
    private(set) var arguments: Command
    private(set) var firstKeyIndex: Int?
    /// Why the command must not be sent.
    private var refusal: String?

    init(_ name: String) { arguments = [Array(name.utf8)] }

    init(_ name: String, _ key: any StoredBytes) { self = Self(name).keys([key]) }

    // MARK: Arguments

    /// Adds arguments that are not keys, such as keywords and field names.
    func add(_ words: any StoredBytes...) -> Self { add(all: words) }

    func add(all words: [any StoredBytes]) -> Self {
        var copy = self
        copy.arguments += words.map(\.storedBytes)
        return copy
    }

    func keys(_ keys: [any StoredBytes]) -> Self {
        var copy = add(all: keys)
        if firstKeyIndex == nil, !keys.isEmpty { copy.firstKeyIndex = arguments.count }
        return copy
    }

    /// Adds the number of keys, and then the keys.
    func countedKeys(_ list: [any StoredBytes]) -> Self { integers(list.count).keys(list) }

    func integers(_ numbers: Int...) -> Self { add(all: numbers.map { String($0) }) }

    func doubles(_ numbers: Double...) -> Self { add(all: numbers.map { $0.description }) }

    /// Adds a keyword if the condition holds.
    func flag(_ word: String, if condition: Bool) -> Self { condition ? add(word) : self }

    /// Adds a keyword and a number, unless the number is nil.
    func option(_ word: String, _ number: Int?) -> Self {
        number.map { add(word).integers($0) } ?? self
    }

    /// Adds the timeout of a blocking pop. Redis takes seconds, and 0 for no limit.
    func timeout(_ time: Duration?) -> Self {
        doubles(time.map { Double(max(1, $0.milliseconds)) / 1000 } ?? 0)
    }

    func value(_ value: any Encodable) -> Self { values([value]) }

    func values(_ values: [any Encodable]) -> Self {
        var copy = self
        for value in values { copy.append(value) }
        return copy
    }

    /// Adds a value as JSON text, even if it is a string or bytes.
    func json(_ value: any Encodable) -> Self {
        var copy = self
        copy.append(value, encode: ValueCoding.json(of:))
        return copy
    }

    /// Adds each name and then its value.
    func pairs(_ pairs: [(any StoredBytes, any Encodable)], namesAreKeys: Bool = false) -> Self {
        var copy = self
        if namesAreKeys, !pairs.isEmpty { copy.firstKeyIndex = firstKeyIndex ?? arguments.count }
        for (name, value) in pairs {
            copy.arguments.append(name.storedBytes)
            copy.append(value)
        }
        return copy
    }

    /// Adds each name and then its value, sorted by name.
    func fields(_ fields: [String: any Encodable], namesAreKeys: Bool = false) -> Self {
        let sorted = fields.sorted { $0.key < $1.key }
        return pairs(sorted.map { ($0.key, $0.value) }, namesAreKeys: namesAreKeys)
    }

    private mutating func append(
        _ value: any Encodable, encode: (any Encodable) throws -> [UInt8] = ValueCoding.encode
    ) {
        do {
            arguments.append(try encode(value))
        } catch {
            refusal = refusal ?? "cannot encode \(type(of: value)) for \(arguments.name): \(error)"
        }
    }

    // MARK: Results

    func returning<Output>(_ decode: @escaping @Sendable (Value) throws -> Output)
        -> KV.Command<Output>
    {
        KV.Command(request: self, decode: decode)
    }

    var returningVoid: KV.Command<Void> { returning { _ in } }
    var returningInt: KV.Command<Int> { returning { try $0.asInt() } }
    var returningBool: KV.Command<Bool> { returning { try $0.asInt() > 0 } }
    var returningDouble: KV.Command<Double> { returning { try $0.asDouble() } }

    func returningOptional<T: Decodable & Sendable>(_ type: T.Type) -> KV.Command<T?> {
        returning { try $0.asValueIfPresent(type) }
    }

    func returningEach<T>(_ decode: @escaping @Sendable (Value) throws -> T) -> KV.Command<[T]> {
        returning { try $0.asArray().map(decode) }
    }

    func returningArray<T: Decodable & Sendable>(_ type: T.Type) -> KV.Command<[T]> {
        returningEach { try $0.asValue(type) }
    }

    // MARK: Errors

    /// The arguments, if the command may be sent.
    func validated() throws(ClientError) -> Command {
        if let refusal { throw .notSent(refusal) }
        guard !ConnectionState.isMeant(by: arguments) else {
            let message = "\(arguments.name) changes the connection's state; use call(all:)"
            throw .notSent(message)
        }
        return arguments
    }

    /// The error for a reply that cannot be decoded. After a write, it says that the write ran.
    func undecodable(_ error: any Error) -> ClientError {
        let message = "\(arguments.name): \(error)"
        return CommandEffect(of: arguments) == .read
            ? .server(message: "DECODE \(message)") : .replyGone(endpoint: "", message: message)
    }
}

extension Duration {
    /// In milliseconds, rounded up, from 0 to more than a million years.
    var wholeMilliseconds: Int {
        guard self > .zero else { return 0 }
        let (seconds, attoseconds) = min(self, .seconds(1 << 45)).components
        let fraction = (attoseconds + 999_999_999_999_999) / 1_000_000_000_000_000
        return Int(seconds * 1000 + fraction)
    }
}

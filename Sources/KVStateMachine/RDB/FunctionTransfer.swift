// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua
internal import SwiftRaftRDB

/// Runs `FUNCTION DUMP` and `FUNCTION RESTORE`.
enum FunctionTransfer {
    /// - Returns: nil for the other subcommands of `FUNCTION`.
    static func work(for call: CommandCall) throws(KVError) -> (any StoreWork)? {
        if try isDump(call) { return FunctionDump() }
        var call: CommandCall = call
        guard call.take("RESTORE") else { return nil }
        guard !call.isEmpty else { throw wrongArity("restore") }
        guard !call.has(3) else {
            throw KVError(
                "ERR unknown subcommand or wrong number of arguments for 'RESTORE'. Try FUNCTION HELP."
            )
        }
        let payload: ByteView = call.next()
        let policy: FunctionRestore.Policy =
            call.take("FLUSH") ? .flush : call.take("REPLACE") ? .replace : .append
        guard call.isEmpty || policy == .append && call.take("APPEND") else {
            throw KVError(
                "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
        }
        guard payload.count <= FunctionLibraries.mostBytes else { throw FunctionRestore.tooLarge }
        return FunctionRestore(payload.bytes, policy)
    }

    static func isDump(_ call: CommandCall) throws(KVError) -> Bool {
        var call: CommandCall = call
        guard call.take("DUMP") else { return false }
        guard call.isEmpty else { throw wrongArity("dump") }
        return true
    }

    /// The reply to `FUNCTION DUMP`, made in one step.
    static func dump(_ libraries: FunctionLibraries) -> KVReply {
        var output: RDBOutput = RDBOutput(.redis)
        encode(libraries, to: &output)
        var (payload, steps): ([UInt8], Int) = ([], .max)
        _ = output.move(to: &payload, &steps)
        return .bytes(payload)
    }

    fileprivate static func encode(_ libraries: FunctionLibraries, to output: inout RDBOutput) {
        for library in libraries.all { output.write(library: library.text) }
        output.endPayload()
    }

    private static func wrongArity(_ name: String) -> KVError {
        KVError("ERR wrong number of arguments for 'function|\(name)' command")
    }
}

private struct FunctionDump: StoreWork {
    private var output: RDBOutput = RDBOutput(.redis)
    private var payload: [UInt8] = []
    private var isEncoded: Bool = false

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if !isEncoded {
            do throws(KVError) {
                try store.scripting.charge(microseconds: 100 + store.scripting.libraries.size / 64)
            } catch {
                return .error(error)
            }
            FunctionTransfer.encode(store.scripting.libraries, to: &output)
            isEncoded = true
        }
        return output.move(to: &payload, &steps) ? .bytes(payload) : nil
    }
}

/// Compiles one library per slice, and replaces the store's libraries only when all have been accepted.
private final class FunctionRestore: StoreWork {
    enum Policy { case append, replace, flush }

    /// The next thing to do. An index counts the payload's libraries.
    private enum Stage {
        case decode
        case compile(Int)
        case removeOld(Int)
        case add(Int)
    }

    private let payload: [UInt8]
    private let policy: Policy
    private var stage: Stage = .decode
    private var texts: [[UInt8]] = []
    private var compiled: FunctionLibraries = FunctionLibraries()
    private var result: FunctionLibraries = FunctionLibraries()

    static var tooLarge: KVError {
        .librariesFull(limit: FunctionLibraries.mostBytes, .boundedWork)
    }

    init(_ payload: [UInt8], _ policy: Policy) {
        self.payload = payload
        self.policy = policy
    }

    func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        do throws(KVError) {
            while steps > 0 {
                if try advance(&steps, on: &store) { return .ok }
            }
            return nil
        } catch {
            return .error(error)
        }
    }

    /// - Returns: True when the store has the new libraries.
    private func advance(_ steps: inout Int, on store: inout KVStore) throws(KVError) -> Bool {
        switch stage {
        case .decode:
            try store.scripting.charge(microseconds: 100 + payload.count / 64)
            steps -= 256 + payload.count / Semantics.bytesPerStep
            texts = try decode()
            if policy != .flush { result = store.scripting.libraries }
            stage = .compile(0)
        case .compile(texts.count): stage = .removeOld(0)
        case .compile(let index):
            let microseconds: Int = FunctionLibraries.Library.microseconds(toLoad: texts[index])
            try store.scripting.charge(microseconds: microseconds)
            steps -= microseconds
            let library: FunctionLibraries.Library = try FunctionLibraries.Library(
                texts[index], in: &store.scripting)
            try compiled.add(library, mayReplace: false, in: store.scripting.revision)
            stage = .compile(index + 1)
        case .removeOld(texts.count): stage = .add(0)
        case .removeOld(let index):
            // A function may have moved between two libraries, so all old versions go first.
            let name: String = compiled.all[index].compiled.name
            steps -= 1 + result.all.count / 16
            if result.remove(name), policy == .append {
                throw KVError("ERR Library \(name) already exists")
            }
            stage = .removeOld(index + 1)
        case .add(texts.count):
            store.scripting.libraries = result
            return true
        case .add(let index):
            steps -= 1 + result.all.count / 16 + compiled.all[index].compiled.functions.count
            try result.add(compiled.all[index], mayReplace: false, in: store.scripting.revision)
            stage = .add(index + 1)
        }
        return false
    }

    private func decode() throws(KVError) -> [[UInt8]] {
        let limit: Int = FunctionLibraries.mostBytes
        do throws(RDBError) {
            return try RDBPayloadDecoder.libraries(
                in: payload,
                limits: RDBLimits(stringBytes: limit, packedBytes: limit, entryFields: 0))
        } catch {
            switch error.kind {
            case .versionOrChecksum: throw KVError(error)
            case .unsupported: throw Self.tooLarge
            case .damaged: throw KVError("ERR given type is not a function")
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

public import Raft

// A command is encoded by the limits of the newest machine version. These checks apply those of an earlier one.
extension KVCommand {
    /// A command of up to this size fits every machine version. The limit of a stream entry counts a few more bytes
    /// than the command has.
    @inline(__always)
    package static var assuredBytes: Int { 31 << 20 }

    /// Checks the size of an encoded command, and of its arguments, against the limits of a machine version.
    /// - Throws: The error to send to the client.
    @inline(never)
    package static func checkSize(of bytes: UnsafeRawBufferPointer, in version: MachineVersion)
        throws(KVError)
    {
        let view: ByteView = unsafe ByteView(bytes)
        guard let id = CommandID(logged: view.load(UInt16.self, at: 0)) else { return }
        try CommandCall(id, view[numberBytes..<view.count], now: 0).checkSize(Semantics(version))
    }
}

extension CommandCall {
    fileprivate func checkSize(_ semantics: Semantics) throws(KVError) {
        try forEachCommand { item throws(KVError) in
            var (rest, index): (CommandCall, Int) = (item, 0)
            rest.semantics = semantics
            if item.command.name == "xadd" {
                var checked: CommandCall = rest
                _ = try item.command.spec.action.check?(&checked)
            }
            while !rest.isEmpty {
                index += 1
                let count: Int = rest.next().count
                guard count > KVStore.maximumKeyBytes else { continue }
                let limit: Int = item.command.limit(ofArgument: index, semantics)
                guard count <= limit else { throw .tooLarge(limit: limit) }
            }
        }
        // The commands that members send each other have their own limits.
        guard !command.spec.isInternal else { return }
        // A gateway limits the arguments of a transaction, without its number.
        let size: Int = arguments.count + (command.kind == .transaction ? 0 : KVCommand.numberBytes)
        guard size <= semantics.maximumCommandBytes else { throw semantics.commandTooLarge }
    }
}

extension KVStore {
    /// Returns the first machine version with large values for a command that exceeds the earlier size limits.
    /// - Parameter command: A command that is about to be proposed.
    public static func requiredVersion(of command: borrowing KVCommand) -> MachineVersion {
        guard command.byteCount > KVCommand.assuredBytes else { return .first }
        var contents: KVCommand = copy command
        _ = contents.removeEnvelope()
        let version: MachineVersion = StoreFeature.largeValues.version
        let before: Semantics = Semantics(MachineVersion(version.rawValue - 1))
        let fits: Bool = contents.withCall(at: 0) { (try? $0.checkSize(before)) != nil }
        return fits ? .first : version
    }
}

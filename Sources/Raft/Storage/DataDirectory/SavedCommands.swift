// SPDX-License-Identifier: Apache-2.0

/// The folder `crashed-commands`, which keeps the bytes of the last commands at which the member halted after repeated
/// crashes.
enum SavedCommands {
    static let directory: String = "crashed-commands"
    private static let maximumCount: Int = 8

    /// The file for a command, relative to the data directory.
    static func path(_ position: CommandPosition) -> String {
        Storage.path(position.index.rawValue, in: directory, ending: ".\(position.offset).bin")
    }

    static func save(
        _ bytes: [UInt8], at position: CommandPosition, in fileSystem: any FileSystem
    ) throws(FileError) {
        try fileSystem.createDirectory(directory)
        for name in try fileSystem.list(directory).dropLast(maximumCount - 1) {
            try fileSystem.remove("\(directory)/\(name)")
        }
        let file: FileHandle = try fileSystem.replace(path(position))
        defer { fileSystem.close(file) }
        try fileSystem.write(file, at: 0, bytes)
        try fileSystem.sync(file)
        try fileSystem.syncDirectory(directory)
    }
}

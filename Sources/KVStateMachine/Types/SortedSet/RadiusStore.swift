// SPDX-License-Identifier: Apache-2.0

/// Turns `GEORADIUS … STORE` and `GEORADIUSBYMEMBER … STORE` into `GEOSEARCHSTORE`.
///
/// The two commands are reads in the command table, and ACL rules rely on that. With `STORE` or `STOREDIST` they become a
/// write, which goes through the log and needs the permission of a write.
package enum RadiusStore {
    /// True for the two commands that have the option.
    package static func applies(to command: CommandID) -> Bool {
        command.spec.number == 227 || command.spec.number == 228
    }

    /// - Parameter words: The command's name and arguments. Their number fits its arity.
    /// - Returns: The equivalent `GEOSEARCHSTORE` command; nil if the command stores nothing.
    /// - Throws: If another option asks for details that cannot be stored.
    package static func rewritten(_ command: CommandID, _ words: [[UInt8]]) throws(KVError)
        -> [[UInt8]]?
    {
        guard applies(to: command) else { return nil }
        let optionsStart: Int = abs(command.spec.arity)
        var options: [[UInt8]] = []
        var target: (key: [UInt8], storesDistances: Bool)?
        var hasDetails: Bool = false
        var rest: ArraySlice<[UInt8]> = words[optionsStart...]
        while let word = rest.popFirst() {
            let name: String = String(decoding: word.prefix(16), as: UTF8.self).uppercased()
            if name == "STORE" || name == "STOREDIST" {
                guard let key = rest.popFirst() else { return nil }
                target = (key, name == "STOREDIST")
            } else {
                options.append(word)
                if name == "COUNT", let count = rest.popFirst() { options.append(count) }
                if ["WITHDIST", "WITHHASH", "WITHCOORD"].contains(name) { hasDetails = true }
            }
        }
        guard let target else { return nil }
        guard !hasDetails else {
            throw KVError(
                "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            )
        }
        let centre: ArraySlice<[UInt8]> = words[2..<optionsStart - 2]
        var stored: [[UInt8]] = [Array("GEOSEARCHSTORE".utf8), target.key, words[1]]
        stored.append(Array((centre.count == 1 ? "FROMMEMBER" : "FROMLONLAT").utf8))
        stored += centre
        stored.append(Array("BYRADIUS".utf8))
        stored += words[optionsStart - 2..<optionsStart]
        if target.storesDistances { stored.append(Array("STOREDIST".utf8)) }
        return stored + options
    }
}

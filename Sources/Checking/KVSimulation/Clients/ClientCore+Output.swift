// SPDX-License-Identifier: Apache-2.0

internal import KVClient

extension ClientCore {
    /// Removes the bytes to send on the only connection of a simulated client; nil if there are none.
    mutating func takeOutput() -> [UInt8]? {
        let count: Int = outputCount(0)
        guard count > 0 else { return nil }
        let bytes: [UInt8] = withOutput(of: 0) { output in output.withUnsafeBytes { Array($0) } }
        consumeOutput(count, of: 0)
        return bytes
    }
}

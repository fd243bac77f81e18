// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// Adds elements to a HyperLogLog, and returns whether its estimate may have changed.
    public static func pfadd(_ key: some StoredBytes, elements: [any Encodable]) -> Command<Bool> {
        CommandBuilder("PFADD", key).values(elements).returningBool
    }

    /// Estimates the number of distinct elements in the union of HyperLogLogs.
    public static func pfcount(keys: [any StoredBytes]) -> Command<Int> {
        CommandBuilder("PFCOUNT").keys(keys).returningInt
    }

    /// Adds the elements of HyperLogLogs to `destination`.
    public static func pfmerge(keys: [any StoredBytes], into destination: some StoredBytes)
        -> Command<Void>
    {
        CommandBuilder("PFMERGE", destination).keys(keys).returningVoid
    }
}

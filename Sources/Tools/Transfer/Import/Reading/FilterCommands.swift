// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB

/// Turns a Bloom filter into `BF.LOADCHUNK` commands. Its bits wait in memory, because the header comes last and is needed first.
struct FilterCommands {
    private var layers: [[UInt8]] = []

    private static let chunkBytes: Int = 256 << 10

    mutating func add(_ part: RDBFilterPart, to output: inout KeyOutput) throws {
        switch part {
        case .bits(let bytes): layers.append(bytes)
        case .header(let header):
            try output.emit("BF.LOADCHUNK", [1.word, header.bytes])
            var iterator: Int = 1
            for layer in layers {
                for start in stride(from: 0, to: layer.count, by: Self.chunkBytes) {
                    let chunk: ArraySlice<UInt8> = layer[start...].prefix(Self.chunkBytes)
                    iterator += chunk.count
                    guard chunk.contains(where: { $0 != 0 }) else { continue }
                    try output.emit("BF.LOADCHUNK", [iterator.word, Array(chunk)])
                }
            }
            layers = []
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

extension SimulatedNetwork {
    /// The frames that may still arrive, because they are in flight or in a sender's queue.
    var underWay: [(from: Int, to: Int, bytes: [UInt8])] {
        var frames = flights.compactMap { flight in
            flight.map { (from: $0.from, to: $0.to, bytes: $0.bytes) }
        }
        for connection in alive where !connection.isClosedByAcceptor {
            let (from, to) = (connection.from, connection.to)
            guard max(from, to) < count else { continue }
            let whole =
                secret != nil
                ? connection.bytes.sealedFrames() : connection.bytes.frames(on: connection.channel)
            frames += whole.map { (from: from, to: to, bytes: $0) }
        }
        return frames
    }
}

extension SimulatedStream {
    /// Returns the unconsumed frames that can still arrive whole, or none until the handshake has been consumed.
    fileprivate func frames(on channel: Frame.Channel) -> [[UInt8]] {
        withUntaken { bytes in
            var frames: [[UInt8]] = []
            var offset = 0
            while case .frame(let range)? = try? FrameCodec.decode(bytes, at: offset, on: channel) {
                frames.append(
                    unsafe bytes.extracting(range).withUnsafeBytes { unsafe [UInt8]($0) })
                offset = range.upperBound
            }
            return frames
        }
    }

    /// Returns the unconsumed frames that can still arrive whole on a connection that is authenticated with a secret.
    /// It splits frames by their lengths, without verifying them.
    fileprivate func sealedFrames() -> [[UInt8]] {
        withUntaken { bytes in
            let all = unsafe bytes.withUnsafeBytes { unsafe [UInt8]($0) }
            var frames: [[UInt8]] = []
            var offset = 0
            while offset + FrameSeal.headerLength <= all.count {
                var reader = ByteReader(all, in: offset..<offset + 8)
                offset += FrameSeal.headerLength
                guard let length = try? reader.read(UInt64.self),
                    length > 0, length <= UInt64(all.count - offset)
                else { break }
                frames.append(Array(all[offset..<offset + Int(length)]))
                offset += Int(length)
            }
            return frames
        }
    }
}

// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import KVStateMachine
package import Raft

extension TrackingNotice: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.read(UInt8.self) {
        case 0: self = .stopped
        case 1:
            // Only the front end tells the other modes apart.
            self = .started(
                TrackingSettings(
                    mode: try reader.next() as Bool ? .broadcast : .reads,
                    prefixes: try reader.next(),
                    ignoresOwnWrites: try reader.next()))
        case 2:
            self = .request(
                TrackedRequest(
                    reply: try reader.read(), keys: try reader.next(),
                    fingerprint: (try reader.next() as UInt64?).map(Fingerprint.init(value:)),
                    tracksScriptReads: try reader.next()))
        case _: throw reader.invalid("tracking notice")
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .stopped: writer.write(UInt8(0))
        case .started(let settings):
            writer.write(
                tag: 1, settings.mode == .broadcast, settings.prefixes, settings.ignoresOwnWrites)
        case .request(let request):
            writer.write(
                tag: 2, request.reply, request.keys, request.fingerprint?.value,
                request.tracksScriptReads)
        case .redirect: preconditionFailure("a redirected invalidation on a link")
        }
    }
}

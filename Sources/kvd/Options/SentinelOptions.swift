// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The settings of the Sentinel port: a second client port, on which a follower reports the replica role.
struct SentinelOptions: Equatable {
    enum Address: Equatable {
        case off
        /// The client address with its port raised by ``SentinelOptions/portOffset``.
        case derived
        case given(SocketAddress)
    }

    var address = Address.derived
    /// The address to announce, if it differs from the listening address.
    var advertised: String?

    static let names = ["sentinel-address", "advertise-sentinel-address"]
    /// As between the default ports of Redis (6379) and Redis Sentinel (26379).
    static let portOffset = 20_000

    /// The listening address, if the operator has chosen one.
    var givenAddress: SocketAddress? {
        if case .given(let address) = address { address } else { nil }
    }

    init(_ settings: Settings, _ addresses: AddressReader) throws(OptionsError) {
        advertised = try settings["advertise-sentinel-address"].map(addresses.advertised)
        guard let setting = settings["sentinel-address"] else { return }
        address = setting.value == "off" ? .off : .given(try addresses.listening(setting))
        if address == .off, advertised != nil {
            throw setting.error(
                "'off' conflicts with --advertise-sentinel-address: remove one of the two")
        }
    }
}

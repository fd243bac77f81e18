// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The members' addresses as this member's log has them. See "Addresses" in `docs/internals/transport.md`.
package struct AddressBook: Sendable {
    /// All members, including this one.
    package var members: [Peer]
    /// How recent these addresses are: the term of the log's last entry and the index of its newest configuration. It
    /// is nil until the log has been read.
    package var version: LogEnd?

    package init(members: [Peer] = [], version: LogEnd? = nil) {
        (self.members, self.version) = (members, version)
    }

    /// Returns the address that this member's log has for a dialer, if the dialer claims a different one and its log
    /// is not newer. Otherwise returns nil.
    func conflict(with claim: AddressClaim, of member: MemberID) -> String? {
        guard let logged = members.first(where: { $0.id == member })?.address,
            !claim.address.isEmpty, claim.address != logged
        else { return nil }
        if let version, let theirs = claim.version, theirs > version { return nil }
        return logged
    }
}

/// The address field of a ``Hello``: `HOST:PORT`, or `HOST:PORT TERM INDEX` after a refusal for a wrong address.
///
/// Releases before 0.4.0 never refuse a dialer for its address, so they never get the long form.
struct AddressClaim {
    /// The address that the dialer claims as its own; empty if it has none to advertise. A dialer of release 0.4.0 also
    /// leaves it empty if the acceptor has connected to that dialer.
    let address: String
    /// How recent the dialer's log is (``AddressBook/version``), if that log lists the dialer at the claimed address.
    /// The acceptor compares it with its own, to tell which of them has missed a move.
    var version: LogEnd?

    var encoded: String {
        version.map { "\(address) \($0.term.rawValue) \($0.index.rawValue)" } ?? address
    }
}

extension AddressClaim {
    init(decoding text: String) {
        let words: [Substring] = text.split(separator: " ")
        guard words.count == 3, let term = UInt64(words[1]), let index = UInt64(words[2]) else {
            self.init(address: text)
            return
        }
        self.init(
            address: String(words[0]), version: LogEnd(term: Term(term), index: LogIndex(index)))
    }
}

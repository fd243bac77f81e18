// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
package import Testing

extension Certificates {
    /// Whether tests of TLS run. They always do on Linux, so that a missing OpenSSL is noticed there.
    package static let areAvailable: Bool = HostSystem.description.hasPrefix("Linux") || hasOpenSSL

    /// The `openssl` that comes with macOS is LibreSSL, which cannot create these certificates.
    private static var hasOpenSSL: Bool {
        guard (try? TLSContext(TLSFiles())) != nil,
            let child = try? Process.spawn(
                "/bin/sh", arguments: ["-c", "openssl version | grep -q '^OpenSSL [3-9]'"])
        else { return false }
        return (try? child.wait(timeoutMilliseconds: 60_000)) == .exited(0)
    }
}

extension Trait where Self == ConditionTrait {
    /// Marks a test that uses TLS.
    package static var needsOpenSSL: Self {
        .enabled(if: Certificates.areAvailable, "install OpenSSL 3 to run it")
    }
}

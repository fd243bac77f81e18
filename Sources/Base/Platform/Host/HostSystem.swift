// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// Facts about the machine that this process runs on.
package enum HostSystem {
    /// The name, release and architecture of the kernel, such as `Linux 6.8.0 x86_64`.
    package static var description: String {
        var names: utsname = utsname()
        guard uname(&names) >= 0 else { return "unknown" }
        return "\(text(of: names.sysname)) \(text(of: names.release)) \(text(of: names.machine))"
    }

    /// The physical memory of the machine; nil if the system does not report it.
    package static var memoryBytes: Int? {
        let pages: Int = sysconf(Int32(_SC_PHYS_PAGES))
        return pages > 0 ? pages * sysconf(Int32(_SC_PAGESIZE)) : nil
    }

    /// Decodes a C array of characters, whose length differs between systems.
    private static func text(of array: some BitwiseCopyable) -> String {
        withUnsafeBytes(of: array) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}

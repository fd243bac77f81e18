// SPDX-License-Identifier: Apache-2.0

/// Information about this package.
public enum SwiftRaft {
    /// The release version of the libraries, kvd and kvcli, such as `1.2.0`.
    public static let version = "0.5.0"
}

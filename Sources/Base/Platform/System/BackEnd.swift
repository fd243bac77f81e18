// SPDX-License-Identifier: Apache-2.0

/// The operations that the two back ends implement differently.
///
/// The folders `Linux` and `Portable` each extend this type with the same members, and each define a `Poller`. Only one
/// of them is compiled, so every call is direct. The members are documented in `Linux`.
///
/// A member that does not throw and returns a number follows the system calls: it returns -1 and sets `errno` if it fails.
enum BackEnd {}

// SPDX-License-Identifier: Apache-2.0

#if canImport(Darwin)
    import Darwin
#else
    import Glibc
#endif

/// Limits the tests of all targets that run at once to the number of threads that run tasks.
///
/// By default the testing library starts every test at once. A test that awaits then resumes only after thousands of
/// others, which can take minutes, and its timeouts expire. The loader calls this before `main`, so that a plain
/// `swift test` has the setting too.
#if canImport(Darwin)
    @section("__DATA,__mod_init_func")
#else
    @section(".init_array")
#endif
@used
let limitTestWidth: @convention(c) () -> Void = setTestWidth

func setTestWidth() {
    let cores = max(2, sysconf(Int32(_SC_NPROCESSORS_ONLN)))
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "\(cores)", 0)
}

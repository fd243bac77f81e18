// SPDX-License-Identifier: Apache-2.0

#if LINUX_BACK_END
    internal import CSwiftRaftLinux
    internal import CSwiftRaftPOSIX

    extension BackEnd {
        static var isPortable: Bool { false }

        /// Fills the start of a buffer with random bytes, and returns their number.
        static func readRandom(into buffer: UnsafeMutableRawBufferPointer) -> Int {
            getrandom(buffer.baseAddress, buffer.count, 0)
        }

        /// The symbolic name of an error number, if it is known.
        static func errorName(_ code: Int32) -> String? {
            clinux_error_name(code).map { String(cString: $0) }
        }

        /// The English text for an error number, if it is known.
        static func errorText(_ code: Int32) -> String? {
            clinux_error_text(code).map { String(cString: $0) }
        }

        /// The CPU time that has been used. The other fields may be unset.
        static func usage(of scope: ProcessorTime.Scope) -> rusage {
            var usage: rusage = rusage()
            _ = getrusage(scope.rawValue, &usage)
            return usage
        }

        static func tuneAllocator(_ setting: ProcessMemory.AllocatorSetting, _ value: Int) {
            let parameter: Int32 =
                switch setting {
                case .largestUnmergedPiece: M_MXFAST
                case .smallestMappedPiece: M_MMAP_THRESHOLD
                case .idleBytes: M_TRIM_THRESHOLD
                case .arenas: M_ARENA_MAX
                }
            _ = mallopt(parameter, Int32(clamping: value))
        }

        static func disableHugePages() { _ = clinux_disable_huge_pages() }
    }
#endif

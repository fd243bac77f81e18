// SPDX-License-Identifier: Apache-2.0
//
// Detects the optional instructions of 64-bit Arm processors. A build for Apple silicon may assume them. A default build
// for Linux may not, so it asks at run time. A Raspberry Pi 4, for example, has CRC32C but not SHA-256.
#ifndef CCHECKSUM_ARM_FEATURES_H
#define CCHECKSUM_ARM_FEATURES_H

#if defined(__aarch64__)
/// Whether Linux has set this bit of `AT_HWCAP`. It makes no system call. False on other systems.
static inline _Bool cchecksum_arm_has_capability(int bit) {
#if defined(__linux__)
    // Including <sys/auxv.h> would make it visible to the deterministic modules that import this one.
    extern unsigned long getauxval(unsigned long);
    const unsigned long at_hwcap = 16;
    return getauxval(at_hwcap) >> bit & 1;
#else
    (void)bit;
    return 0;
#endif
}

static inline _Bool cchecksum_arm_has_crc32c(void) {
#if defined(__ARM_FEATURE_CRC32)
    return 1;
#else
    return cchecksum_arm_has_capability(7);  // HWCAP_CRC32
#endif
}

static inline _Bool cchecksum_arm_has_sha256(void) {
#if defined(__ARM_FEATURE_SHA2)
    return 1;
#else
    return cchecksum_arm_has_capability(6);  // HWCAP_SHA2
#endif
}
#endif

#endif

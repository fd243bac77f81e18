// SPDX-License-Identifier: Apache-2.0
//
// The processor's own CRC32C, which Swift cannot reach. Header only, and a pure function: nothing here
// but arithmetic, so that deterministic code may use it.
#ifndef CCHECKSUM_CRC32C_H
#define CCHECKSUM_CRC32C_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "arm_features.h"

#if defined(__x86_64__)
#define CCHECKSUM_TARGET __attribute__((target("sse4.2")))
#define CCHECKSUM_STEP8(crc, word) ((uint32_t)__builtin_ia32_crc32di((crc), (word)))
#define CCHECKSUM_STEP1(crc, byte) (__builtin_ia32_crc32qi((crc), (byte)))
/// Whether this processor has the instruction.
static inline _Bool cchecksum_has_crc32c(void) { return __builtin_cpu_supports("sse4.2"); }
#elif defined(__aarch64__)
#define CCHECKSUM_TARGET __attribute__((target("crc")))
#define CCHECKSUM_STEP8(crc, word) (__builtin_arm_crc32cd((crc), (word)))
#define CCHECKSUM_STEP1(crc, byte) (__builtin_arm_crc32cb((crc), (byte)))
/// Whether this processor has the instruction.
static inline _Bool cchecksum_has_crc32c(void) { return cchecksum_arm_has_crc32c(); }
#else
/// Whether this processor has the instruction.
static inline _Bool cchecksum_has_crc32c(void) { return 0; }
#endif

#if defined(CCHECKSUM_TARGET)
CCHECKSUM_TARGET static inline uint32_t cchecksum_crc32c_word(uint32_t crc, const uint8_t *_Nonnull at) {
    uint64_t word;
    memcpy(&word, at, 8);
    return CCHECKSUM_STEP8(crc, word);
}

/// Multiplies two polynomials without carries. Products of every fourth bit have room for their carries.
static inline uint64_t cchecksum_multiply(uint64_t a, uint64_t b) {
    const uint64_t mask = 0x1111111111111111;
    uint64_t product = 0;
#pragma clang loop unroll(full)
    for (int sum = 0; sum < 4; sum++) {
        uint64_t part = 0;
#pragma clang loop unroll(full)
        for (int shift = 0; shift < 4; shift++) {
            part ^= (a & mask << shift) * (b & mask << ((sum - shift) & 3));
        }
        product |= part & mask << sum;
    }
    return product;
}

/// Continues a checksum over three blocks at once, because one instruction takes three cycles.
///
/// `one` and `two` are x^(8n - 33) modulo the polynomial, for the n bytes of one and of two blocks.
CCHECKSUM_TARGET __attribute__((always_inline)) static inline uint32_t cchecksum_crc32c_blocks(
    uint32_t first, const uint8_t *_Nonnull at, size_t block, uint32_t one, uint32_t two) {
    uint32_t second = 0, third = 0;
#pragma clang loop unroll_count(8)
    for (size_t offset = 0; offset < block; offset += 8) {
        first = cchecksum_crc32c_word(first, at + offset);
        second = cchecksum_crc32c_word(second, at + block + offset);
        third = cchecksum_crc32c_word(third, at + 2 * block + offset);
    }
    return third ^ CCHECKSUM_STEP8(0, cchecksum_multiply(first, two) ^ cchecksum_multiply(second, one));
}

/// Continues a checksum, inverted as the algorithm keeps it, over bytes.
CCHECKSUM_TARGET static inline uint32_t cchecksum_crc32c(
    uint32_t crc, const void *_Nonnull bytes, size_t count) {
    const uint8_t *at = (const uint8_t *)bytes;
    for (; count >= 3 * 4096; at += 3 * 4096, count -= 3 * 4096) {
        crc = cchecksum_crc32c_blocks(crc, at, 4096, 0x82f89c77, 0x54a86326);
    }
    for (; count >= 3 * 256; at += 3 * 256, count -= 3 * 256) {
        crc = cchecksum_crc32c_blocks(crc, at, 256, 0xb9e02b86, 0xdd7e3b0c);
    }
    for (; count >= 32; at += 32, count -= 32) {
#pragma clang loop unroll(full)
        for (int offset = 0; offset < 32; offset += 8) crc = cchecksum_crc32c_word(crc, at + offset);
    }
    for (; count >= 8; at += 8, count -= 8) crc = cchecksum_crc32c_word(crc, at);
    for (; count > 0; at += 1, count -= 1) crc = CCHECKSUM_STEP1(crc, *at);
    return crc;
}
#else
/// Never called: this processor has no such instruction.
static inline uint32_t cchecksum_crc32c(uint32_t crc, const void *_Nonnull bytes, size_t count) {
    (void)bytes;
    (void)count;
    return crc;
}
#endif

#endif

// SPDX-License-Identifier: Apache-2.0
//
// SHA-256 (FIPS 180-4) and HMAC (RFC 2104) with it, by the processor's own instructions where it has them. A
// header and pure functions, like crc32c.h.
#ifndef CCHECKSUM_SHA256_H
#define CCHECKSUM_SHA256_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "arm_features.h"

static const uint32_t cchecksum_sha256_constants[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

typedef uint32_t cchecksum_words __attribute__((vector_size(16)));

#if defined(__x86_64__)
#include <cpuid.h>

typedef int32_t cchecksum_lanes __attribute__((vector_size(16)));
typedef uint8_t cchecksum_octets __attribute__((vector_size(16)));

/// Whether this processor has the instructions. Asking takes long: ask once.
static inline _Bool cchecksum_has_sha256(void) {
    unsigned a = 0, b = 0, c = 0, d = 0;
    return __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b >> 29 & 1) != 0;
}

#define CCHECKSUM_ROUNDS(x, y, w) \
    ((cchecksum_words)__builtin_ia32_sha256rnds2( \
        (cchecksum_lanes)(x), (cchecksum_lanes)(y), (cchecksum_lanes)(w)))

__attribute__((target("sha,sse4.1"))) static inline void cchecksum_sha256_fast(
    uint32_t state[_Nonnull 8], const uint8_t *_Nonnull at, size_t blocks) {
    // The order of words is the instructions'.
    cchecksum_words abef = {state[5], state[4], state[1], state[0]};
    cchecksum_words cdgh = {state[7], state[6], state[3], state[2]};
    for (; blocks > 0; blocks--, at += 64) {
        const cchecksum_words abef_before = abef, cdgh_before = cdgh;
        cchecksum_words w[4], k;
        for (int i = 0; i < 16; i++) {
            if (i < 4) {
                cchecksum_octets o;
                memcpy(&o, at + 16 * i, 16);
                w[i] = (cchecksum_words)__builtin_shufflevector(
                    o, o, 3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12);
            } else {
                const cchecksum_words last = w[(i + 3) & 3], second_last = w[(i + 2) & 3];
                const cchecksum_words sum =
                    (cchecksum_words)__builtin_ia32_sha256msg1(
                        (cchecksum_lanes)w[i & 3], (cchecksum_lanes)w[(i + 1) & 3])
                    + __builtin_shufflevector(second_last, last, 1, 2, 3, 4);
                w[i & 3] = (cchecksum_words)__builtin_ia32_sha256msg2(
                    (cchecksum_lanes)sum, (cchecksum_lanes)last);
            }
            memcpy(&k, cchecksum_sha256_constants + 4 * i, 16);
            k += w[i & 3];
            cdgh = CCHECKSUM_ROUNDS(cdgh, abef, k);
            k = __builtin_shufflevector(k, k, 2, 3, 0, 0);
            abef = CCHECKSUM_ROUNDS(abef, cdgh, k);
        }
        abef += abef_before;
        cdgh += cdgh_before;
    }
    const uint32_t after[8] = {
        abef[3], abef[2], cdgh[3], cdgh[2], abef[1], abef[0], cdgh[1], cdgh[0]};
    memcpy(state, after, 32);
}
#elif defined(__aarch64__)
/// Whether this processor has the instructions.
static inline _Bool cchecksum_has_sha256(void) { return cchecksum_arm_has_sha256(); }

// This uses inline assembly, because <arm_neon.h> would add thousands of functions to every module that imports this one.
__attribute__((target("sha2"))) static inline void cchecksum_sha256_fast(
    uint32_t state[_Nonnull 8], const uint8_t *_Nonnull at, size_t blocks) {
    cchecksum_words abcd, efgh;
    memcpy(&abcd, state, 16);
    memcpy(&efgh, state + 4, 16);
    for (; blocks > 0; blocks--, at += 64) {
        const cchecksum_words abcd_before = abcd, efgh_before = efgh;
        // Each step makes four rounds. `w` holds the last 16 words of the message schedule.
        cchecksum_words w[4], k;
#pragma clang loop unroll(full)
        for (int i = 0; i < 16; i++) {
            if (i < 4) {
                memcpy(&w[i], at + 16 * i, 16);
                __asm__("rev32 %0.16b, %0.16b" : "+w"(w[i]));
            } else {
                __asm__("sha256su0 %0.4s, %1.4s" : "+w"(w[i & 3]) : "w"(w[(i + 1) & 3]));
                __asm__("sha256su1 %0.4s, %1.4s, %2.4s"
                        : "+w"(w[i & 3]) : "w"(w[(i + 2) & 3]), "w"(w[(i + 3) & 3]));
            }
            memcpy(&k, cchecksum_sha256_constants + 4 * i, 16);
            k += w[i & 3];
            const cchecksum_words previous = abcd;
            __asm__("sha256h %q0, %q1, %2.4s" : "+w"(abcd) : "w"(efgh), "w"(k));
            __asm__("sha256h2 %q0, %q1, %2.4s" : "+w"(efgh) : "w"(previous), "w"(k));
        }
        abcd += abcd_before;
        efgh += efgh_before;
    }
    memcpy(state, &abcd, 16);
    memcpy(state + 4, &efgh, 16);
}
#else
/// Whether this processor has the instructions.
static inline _Bool cchecksum_has_sha256(void) { return 0; }

/// Never called: there are no such instructions, or this file does not know them.
static inline void cchecksum_sha256_fast(
    uint32_t state[_Nonnull 8], const uint8_t *_Nonnull at, size_t blocks) {
    (void)state, (void)at, (void)blocks;
}
#endif

static inline uint32_t cchecksum_turned(uint32_t word, int bits) {
    return word >> bits | word << (32 - bits);
}

static inline void cchecksum_sha256_portable(
    uint32_t state[_Nonnull 8], const uint8_t *_Nonnull at, size_t blocks) {
    for (; blocks > 0; blocks--, at += 64) {
        uint32_t w[64], s[8];
        for (int i = 0; i < 16; i++) {
            w[i] = (uint32_t)at[4 * i] << 24 | (uint32_t)at[4 * i + 1] << 16
                | (uint32_t)at[4 * i + 2] << 8 | at[4 * i + 3];
        }
        for (int i = 16; i < 64; i++) {
            const uint32_t a = w[i - 15], b = w[i - 2];
            w[i] = w[i - 16] + w[i - 7]
                + (cchecksum_turned(a, 7) ^ cchecksum_turned(a, 18) ^ a >> 3)
                + (cchecksum_turned(b, 17) ^ cchecksum_turned(b, 19) ^ b >> 10);
        }
        memcpy(s, state, 32);
        // Unrolled, the state stays in registers.
#pragma clang loop unroll(full)
        for (int i = 0; i < 64; i++) {
            const uint32_t first = s[7] + cchecksum_sha256_constants[i] + w[i]
                + (cchecksum_turned(s[4], 6) ^ cchecksum_turned(s[4], 11) ^ cchecksum_turned(s[4], 25))
                + ((s[4] & s[5]) ^ (~s[4] & s[6]));
            const uint32_t second =
                (cchecksum_turned(s[0], 2) ^ cchecksum_turned(s[0], 13) ^ cchecksum_turned(s[0], 22))
                + ((s[0] & s[1]) ^ (s[0] & s[2]) ^ (s[1] & s[2]));
            s[7] = s[6], s[6] = s[5], s[5] = s[4], s[4] = s[3] + first;
            s[3] = s[2], s[2] = s[1], s[1] = s[0];
            s[0] = first + second;
        }
        for (int i = 0; i < 8; i++) state[i] += s[i];
    }
}

/// A message on its way through SHA-256.
typedef struct {
    uint32_t state[8];
    uint8_t rest[64];
    uint64_t count;
    _Bool is_fast;
} cchecksum_sha256;

static inline void cchecksum_sha256_take(
    cchecksum_sha256 *_Nonnull sum, const uint8_t *_Nonnull at, size_t blocks) {
    if (sum->is_fast) {
        cchecksum_sha256_fast(sum->state, at, blocks);
    } else {
        cchecksum_sha256_portable(sum->state, at, blocks);
    }
}

/// Begins a message.
static inline cchecksum_sha256 cchecksum_sha256_begin(_Bool is_fast) {
    const cchecksum_sha256 sum = {
        {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19},
        {0}, 0, is_fast};
    return sum;
}

/// Adds bytes.
static inline void cchecksum_sha256_add(
    cchecksum_sha256 *_Nonnull sum, const void *_Nullable bytes, size_t count) {
    const uint8_t *at = (const uint8_t *)bytes;
    const size_t used = sum->count % 64;
    sum->count += count;
    if (used > 0) {
        const size_t part = count < 64 - used ? count : 64 - used;
        memcpy(sum->rest + used, at, part);
        if (used + part < 64) return;
        cchecksum_sha256_take(sum, sum->rest, 1);
        at += part;
        count -= part;
    }
    if (count >= 64) cchecksum_sha256_take(sum, at, count / 64);
    if (count % 64 > 0) memcpy(sum->rest, at + count / 64 * 64, count % 64);
}

/// Ends the message and gives its 32 bytes.
static inline void cchecksum_sha256_end(
    cchecksum_sha256 *_Nonnull sum, uint8_t digest[_Nonnull 32]) {
    const uint64_t bits = sum->count * 8;
    size_t used = sum->count % 64;
    sum->rest[used] = 0x80;
    used += 1;
    if (used > 56) {
        memset(sum->rest + used, 0, 64 - used);
        cchecksum_sha256_take(sum, sum->rest, 1);
        used = 0;
    }
    memset(sum->rest + used, 0, 56 - used);
    for (int i = 0; i < 8; i++) sum->rest[56 + i] = (uint8_t)(bits >> (56 - 8 * i));
    cchecksum_sha256_take(sum, sum->rest, 1);
    for (int i = 0; i < 32; i++) digest[i] = (uint8_t)(sum->state[i / 4] >> (24 - 8 * (i % 4)));
}

/// A key, as HMAC uses it: both hashes, each with its first block taken in.
typedef struct {
    cchecksum_sha256 inner;
    cchecksum_sha256 outer;
} cchecksum_hmac;

/// Prepares a key of any length.
static inline cchecksum_hmac cchecksum_hmac_key(
    const void *_Nullable key, size_t count, _Bool is_fast) {
    uint8_t block[64] = {0};
    cchecksum_hmac made = {cchecksum_sha256_begin(is_fast), cchecksum_sha256_begin(is_fast)};
    if (count > 64) {
        cchecksum_sha256 sum = cchecksum_sha256_begin(is_fast);
        cchecksum_sha256_add(&sum, key, count);
        cchecksum_sha256_end(&sum, block);
    } else if (count > 0) {
        memcpy(block, key, count);
    }
    for (int i = 0; i < 64; i++) block[i] ^= 0x36;
    cchecksum_sha256_add(&made.inner, block, 64);
    for (int i = 0; i < 64; i++) block[i] ^= 0x36 ^ 0x5c;
    cchecksum_sha256_add(&made.outer, block, 64);
    return made;
}

/// The 32 bytes of a code.
typedef struct {
    uint64_t first, second, third, fourth;
} cchecksum_code;

/// The code of a message that stands in three places.
static inline cchecksum_code cchecksum_hmac_code(
    const cchecksum_hmac *_Nonnull key, const void *_Nullable head, size_t head_count,
    const void *_Nullable body, size_t body_count, const void *_Nullable tail, size_t tail_count) {
    uint8_t digest[32];
    cchecksum_sha256 sum = key->inner;
    cchecksum_sha256_add(&sum, head, head_count);
    cchecksum_sha256_add(&sum, body, body_count);
    cchecksum_sha256_add(&sum, tail, tail_count);
    cchecksum_sha256_end(&sum, digest);
    sum = key->outer;
    cchecksum_sha256_add(&sum, digest, 32);
    cchecksum_sha256_end(&sum, digest);
    cchecksum_code code;
    memcpy(&code, digest, 32);
    return code;
}

#endif

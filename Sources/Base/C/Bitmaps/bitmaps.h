// SPDX-License-Identifier: Apache-2.0

// Loops over bitmaps, HyperLogLog registers and hashed strings with the processor's widest instructions. Every variant has the same result.
#ifndef CBITMAPS_H
#define CBITMAPS_H

#include <stdint.h>

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "the registers are unpacked in little-endian words"
#endif

#define CBITMAPS_LOOP __attribute__((always_inline)) static inline

// Defines `cbitmaps_NAME`, which runs `cbitmaps_NAME_loop` as compiled for this processor.
#if defined(__x86_64__)
#define CBITMAPS_DEFINE(Result, name, parameters, arguments)                                          \
    __attribute__((target("avx2,popcnt"))) static inline Result cbitmaps_##name##_avx2 parameters {   \
        return cbitmaps_##name##_loop arguments;                                                      \
    }                                                                                                 \
    static inline Result cbitmaps_##name parameters {                                                 \
        return __builtin_cpu_supports("avx2") ? cbitmaps_##name##_avx2 arguments                      \
                                              : cbitmaps_##name##_loop arguments;                     \
    }
#else
#define CBITMAPS_DEFINE(Result, name, parameters, arguments) \
    static inline Result cbitmaps_##name parameters { return cbitmaps_##name##_loop arguments; }
#endif

typedef uint8_t cbitmaps_half __attribute__((vector_size(16), aligned(1), may_alias));
typedef uint8_t cbitmaps_bytes __attribute__((vector_size(32), aligned(1), may_alias));
typedef uint32_t cbitmaps_words __attribute__((vector_size(32)));
typedef uint64_t cbitmaps_lanes __attribute__((vector_size(32), aligned(1), may_alias));

CBITMAPS_LOOP long cbitmaps_count_loop(const uint8_t *_Nonnull bytes, long count) {
    typedef uint64_t Word __attribute__((aligned(1), may_alias));
    const Word *words = (const Word *)bytes;
    long sum = 0, index = 0;
    for (; index + 4 <= count / 8; index += 4) {
        sum += __builtin_popcountll(words[index]) + __builtin_popcountll(words[index + 1]) +
               __builtin_popcountll(words[index + 2]) + __builtin_popcountll(words[index + 3]);
    }
    for (index *= 8; index < count; index++) sum += __builtin_popcount(bytes[index]);
    return sum;
}

/// The number of set bits in `count` bytes.
CBITMAPS_DEFINE(long, count, (const void *_Nonnull bytes, long count), (bytes, count))

CBITMAPS_LOOP void cbitmaps_merge_registers_loop(uint8_t *_Nonnull registers, const uint8_t *_Nonnull packed, long count) {
    for (; count >= 32; count -= 32, registers += 32, packed += 24) {
        // The two halves overlap by eight bytes. Each word gets the three bytes of four registers.
        cbitmaps_words four = (cbitmaps_words)__builtin_shufflevector(
            *(const cbitmaps_half *)packed, *(const cbitmaps_half *)(packed + 8),
            0, 1, 2, 2, 3, 4, 5, 5, 6, 7, 8, 8, 9, 10, 11, 11,
            20, 21, 22, 22, 23, 24, 25, 25, 26, 27, 28, 28, 29, 30, 31, 31);
        four = (four & 0x3F) | (four << 2 & 0x3F00) | (four << 4 & 0x3F0000) | (four << 6 & 0x3F000000);
        cbitmaps_bytes *target = (cbitmaps_bytes *)registers;
        *target = __builtin_elementwise_max(*target, (cbitmaps_bytes)four);
    }
}

/// Raises each of `count` bytes to the register of six bits with the same index. `count` is a multiple of 32.
CBITMAPS_DEFINE(void, merge_registers, (void *_Nonnull registers, const void *_Nonnull packed, long count),
                (registers, packed, count))

CBITMAPS_LOOP void cbitmaps_pack_registers_loop(uint8_t *_Nonnull packed, const uint8_t *_Nonnull registers, long count) {
    for (; count >= 32; count -= 32, registers += 32, packed += 24) {
        cbitmaps_words four = (cbitmaps_words)(*(const cbitmaps_bytes *)registers);
        four = (four & 0x3F) | (four >> 2 & 0xFC0) | (four >> 4 & 0x3F000) | (four >> 6 & 0xFC0000);
        cbitmaps_bytes bytes = (cbitmaps_bytes)four;
        *(cbitmaps_half *)packed =
            __builtin_shufflevector(bytes, bytes, 0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 16, 17, 18, 20);
        *(cbitmaps_half *)(packed + 8) =
            __builtin_shufflevector(bytes, bytes, 10, 12, 13, 14, 16, 17, 18, 20, 21, 22, 24, 25, 26, 28, 29, 30);
    }
}

/// Stores `count` bytes as registers of six bits, least significant bits first. `count` is a multiple of 32.
CBITMAPS_DEFINE(void, pack_registers, (void *_Nonnull packed, const void *_Nonnull registers, long count),
                (packed, registers, count))

CBITMAPS_LOOP void cbitmaps_tally_registers_loop(long *_Nonnull tallies, const uint8_t *_Nonnull registers, long count) {
    for (; count >= 1024; count -= 1024, registers += 1024) {
        const cbitmaps_bytes *part = (const cbitmaps_bytes *)registers;
        // High values are rare, so a few passes find all registers.
        for (long value = 0, left = 1024; left > 0 && value < 64; value++) {
            cbitmaps_bytes matches = {0};
            for (int index = 0; index < 32; index++) matches -= (cbitmaps_bytes)(part[index] == (uint8_t)value);
            cbitmaps_lanes lanes = (cbitmaps_lanes)matches;
            uint64_t sum = lanes[0] + lanes[1] + lanes[2] + lanes[3];
            sum = ((sum & 0x00FF00FF00FF00FF) + (sum >> 8 & 0x00FF00FF00FF00FF)) * 0x0001000100010001 >> 48;
            tallies[value] += (long)sum;
            left -= (long)sum;
        }
    }
}

/// Adds to each of 64 tallies the number of bytes that equal its index. `count` is a multiple of 1024.
CBITMAPS_DEFINE(void, tally_registers, (void *_Nonnull tallies, const void *_Nonnull registers, long count),
                (tallies, registers, count))

CBITMAPS_LOOP void cbitmaps_accumulate_stripes_loop(cbitmaps_lanes *_Nonnull lanes, const uint8_t *_Nonnull input,
                                                    const uint8_t *_Nonnull secret, long count) {
    cbitmaps_lanes sums[2] = {lanes[0], lanes[1]}, plain[2] = {{0}, {0}};
    for (; count > 0; count--, input += 64, secret += 8) {
        for (int half = 0; half < 2; half++) {
            cbitmaps_lanes words = ((const cbitmaps_lanes *)input)[half];
            cbitmaps_lanes keyed = words ^ ((const cbitmaps_lanes *)secret)[half];
            sums[half] += (keyed & 0xFFFFFFFF) * (keyed >> 32);
            plain[half] += words;
        }
    }
    for (int half = 0; half < 2; half++) {
        lanes[half] = sums[half] + __builtin_shufflevector(plain[half], plain[half], 1, 0, 3, 2);
    }
}

/// Adds `count` stripes of 64 bytes to the eight accumulators of XXH3. Each stripe's secret begins 8 bytes after the previous one's.
CBITMAPS_DEFINE(void, accumulate_stripes,
                (void *_Nonnull lanes, const void *_Nonnull input, const void *_Nonnull secret, long count),
                (lanes, input, secret, count))

#endif

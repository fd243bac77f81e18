// SPDX-License-Identifier: Apache-2.0

// The inner product of small integers with the processor's widest instructions. Every variant has the same result.
#ifndef CCHECKSUM_INNER_PRODUCT_H
#define CCHECKSUM_INNER_PRODUCT_H

#include <stdint.h>

__attribute__((always_inline)) static inline int32_t cchecksum_inner_product_loop(
    const int16_t *_Nonnull a, const int8_t *_Nonnull b, long count) {
    int32_t sum = 0;
    for (long index = 0; index < count; index++) sum += a[index] * b[index];
    return sum;
}

#if defined(__x86_64__)
__attribute__((target("avx2"))) static inline int32_t cchecksum_inner_product_avx2(
    const int16_t *_Nonnull a, const int8_t *_Nonnull b, long count) {
    typedef int8_t Bytes __attribute__((vector_size(16), aligned(1), may_alias));
    typedef int16_t Shorts __attribute__((vector_size(32), aligned(1), may_alias));
    int32_t __attribute__((vector_size(32))) lanes = {0};
    long index = 0;
    for (; index + 32 <= count; index += 32) {
        // The caller reads consecutive rows.
        __builtin_prefetch((const void *)((uintptr_t)b + index + 2048));
        const Shorts *left = (const Shorts *)(a + index);
        const Bytes *right = (const Bytes *)(b + index);
        lanes += __builtin_ia32_pmaddwd256(left[0], __builtin_convertvector(right[0], Shorts));
        lanes += __builtin_ia32_pmaddwd256(left[1], __builtin_convertvector(right[1], Shorts));
    }
    return __builtin_reduce_add(lanes) + cchecksum_inner_product_loop(a + index, b + index, count - index);
}
#endif

/// `b` has signed bytes. The sum of the products' magnitudes must fit the result.
static inline int32_t cchecksum_inner_product(const int16_t *_Nonnull a, const void *_Nonnull b, long count) {
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) return cchecksum_inner_product_avx2(a, b, count);
#endif
    return cchecksum_inner_product_loop(a, b, count);
}

#endif

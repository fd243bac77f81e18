// SPDX-License-Identifier: Apache-2.0
//
// The processor's hint that memory will be needed, which Swift cannot reach either. It changes nothing but time.
#ifndef CCHECKSUM_PREFETCH_H
#define CCHECKSUM_PREFETCH_H

#include <stdint.h>

/// Begins to fetch the lines of `count` bytes, which need not be anybody's.
static inline void cchecksum_prefetch(const void *bytes, long count) {
    uintptr_t end = (uintptr_t)bytes + count;
    for (uintptr_t line = (uintptr_t)bytes & ~(uintptr_t)63; line < end; line += 64) {
        __builtin_prefetch((const void *)line);
    }
}

#endif

// SPDX-License-Identifier: Apache-2.0
//
// Anonymous memory from the kernel, for the store's allocator. Like malloc, these functions affect nothing
// but addresses and memory use, so deterministic code may call them.
#ifndef CPAGES_PAGES_H
#define CPAGES_PAGES_H

#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/// Maps `count` bytes, which take physical memory once they are written. Returns null on failure.
static inline void *_Nullable cpages_map(long count) {
    void *start = mmap(0, (size_t)count, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return start == MAP_FAILED ? 0 : start;
}

/// Removes a mapping that `cpages_map` returned.
static inline void cpages_unmap(void *_Nonnull start, long count) { munmap(start, (size_t)count); }

/// Returns the physical memory of the whole pages within a range to the kernel. Their contents are lost.
static inline void cpages_discard(void *_Nonnull start, long count) {
    uintptr_t mask = (uintptr_t)sysconf(_SC_PAGESIZE) - 1;
    uintptr_t first = ((uintptr_t)start + mask) & ~mask;
    uintptr_t end = ((uintptr_t)start + (uintptr_t)count) & ~mask;
    if (first < end) madvise((void *)first, end - first, MADV_DONTNEED);
}

/// Asks for huge pages within a range, which take less time to touch and to free.
static inline void cpages_prefer_huge(void *_Nonnull start, long count) {
    uintptr_t mask = (uintptr_t)sysconf(_SC_PAGESIZE) - 1;
    uintptr_t first = ((uintptr_t)start + mask) & ~mask;
    uintptr_t end = ((uintptr_t)start + (uintptr_t)count) & ~mask;
    if (first < end) madvise((void *)first, end - first, MADV_HUGEPAGE);
}

#endif

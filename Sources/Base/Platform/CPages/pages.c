// SPDX-License-Identifier: Apache-2.0

#include "pages.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

typedef struct {
    void *start;
    size_t count;
} range;

/// The whole pages within a range. The page size is asked for, because Arm systems also use 16 and 64 KiB.
static range whole_pages(void *start, long count) {
    uintptr_t mask = (uintptr_t)sysconf(_SC_PAGESIZE) - 1;
    uintptr_t first = ((uintptr_t)start + mask) & ~mask;
    uintptr_t end = ((uintptr_t)start + (uintptr_t)count) & ~mask;
    return (range){(void *)first, first < end ? end - first : 0};
}

static void *map(void *start, size_t count, int flags) {
    void *result = mmap(start, count, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | flags, -1, 0);
    return result == MAP_FAILED ? 0 : result;
}

void *cpages_map(long count) { return map(0, (size_t)count, 0); }

void cpages_unmap(void *start, long count) { munmap(start, (size_t)count); }

void cpages_advise_unused(void *start, long count) {
    range pages = whole_pages(start, count);
    if (pages.count > 0) madvise(pages.start, pages.count, MADV_DONTNEED);
}

#ifdef LINUX_BACK_END

void cpages_discard(void *start, long count) { cpages_advise_unused(start, count); }

void cpages_prefer_huge(void *start, long count) {
    range pages = whole_pages(start, count);
    if (pages.count > 0) madvise(pages.start, pages.count, MADV_HUGEPAGE);
}

#else

// Outside Linux, MADV_DONTNEED is only a hint. A new mapping in the same place frees the pages everywhere.
void cpages_discard(void *start, long count) {
    range pages = whole_pages(start, count);
    // After a failure the old mapping may be gone too, so the range cannot be used any more.
    if (pages.count > 0 && !map(pages.start, pages.count, MAP_FIXED)) abort();
}

void cpages_prefer_huge(void *start, long count) {
    (void)start;
    (void)count;
}

#endif

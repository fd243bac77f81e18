// SPDX-License-Identifier: Apache-2.0
//
// Anonymous memory from the kernel, for the store's allocator. Like malloc, these functions affect nothing
// but addresses and memory use, so deterministic code may call them. This header includes no system header,
// so that none becomes visible in that code.
#ifndef CPAGES_PAGES_H
#define CPAGES_PAGES_H

/// Maps `count` bytes, which take physical memory once they are written. Returns null on failure.
void *_Nullable cpages_map(long count);

/// Removes a mapping that `cpages_map` returned.
void cpages_unmap(void *_Nonnull start, long count);

/// Returns the physical memory of the whole pages within a range to the kernel. Their contents are lost.
/// The range must come from `cpages_map`.
void cpages_discard(void *_Nonnull start, long count);

/// The same for memory that malloc owns. Outside Linux it is only a hint.
void cpages_advise_unused(void *_Nonnull start, long count);

/// Asks for huge pages within a range, which take less time to touch and to free. Only the Linux back end has them.
void cpages_prefer_huge(void *_Nonnull start, long count);

#endif

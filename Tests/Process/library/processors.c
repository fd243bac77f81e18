// SPDX-License-Identifier: Apache-2.0
//
// The driver of processors.py: processors DATA_FILE [crc32] [sha2]
//
// Each input line names a function, and an offset and a length in the data. Each output line has the result. On Arm, the
// arguments after the file name are capabilities to hide from the headers.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "assets.h"
#include "bitmaps.h"
#include "crc32c.h"
#include "inner_product.h"
#include "prefetch.h"
#include "sha256.h"

#if defined(__aarch64__) && defined(__linux__)
#include <sys/auxv.h>

static unsigned long hidden;

// The linker's option --wrap sends the calls of getauxval here.
unsigned long __real_getauxval(unsigned long type);
unsigned long __wrap_getauxval(unsigned long type) {
    return __real_getauxval(type) & ~(type == AT_HWCAP ? hidden : 0);
}

static void hide(const char *name) { hidden |= strcmp(name, "crc32") == 0 ? HWCAP_CRC32 : HWCAP_SHA2; }
#else
static void hide(const char *name) { (void)name; }
#endif

static _Alignas(64) uint8_t data[1 << 16], output[1 << 16];

static void print_hex(const void *bytes, size_t count) {
    for (size_t index = 0; index < count; index++) {
        const uint8_t byte = ((const uint8_t *)bytes)[index];
        putchar("0123456789abcdef"[byte >> 4]);
        putchar("0123456789abcdef"[byte & 15]);
    }
}

static void answer(const char *name, long offset, long count) {
    const uint8_t *at = data + offset;
    uint8_t *result = output + offset % 64;
    // The functions that can continue get their input in two parts.
    const long head = count / 7;
    if (strcmp(name, "crc32c") == 0) {
        // Without the instruction, the Swift code uses tables.
        if (!cchecksum_has_crc32c()) return;
        printf("%08x", ~cchecksum_crc32c(cchecksum_crc32c(~0u, at, head), at + head, count - head));
    } else if (strcmp(name, "sha256") == 0) {
        cchecksum_sha256 sum = cchecksum_sha256_begin(cchecksum_has_sha256());
        cchecksum_sha256_add(&sum, at, head);
        cchecksum_sha256_add(&sum, at + head, count - head);
        cchecksum_sha256_end(&sum, result);
        print_hex(result, 32);
    } else if (strcmp(name, "hmac") == 0) {
        const cchecksum_hmac key = cchecksum_hmac_key(at, count / 2, cchecksum_has_sha256());
        const cchecksum_code code =
            cchecksum_hmac_code(&key, at, head, at + head, count - 2 * head, at + count - head, head);
        print_hex(&code, 32);
    } else if (strcmp(name, "inner_product") == 0) {
        int16_t *left = (int16_t *)output + offset % 32;
        memcpy(left, at + count, 2 * count);
        for (long index = 0; index < count; index++) left[index] >>= 3;
        cchecksum_prefetch(at, count);
        printf("%d", cchecksum_inner_product(left, at, count));
    } else if (strcmp(name, "count_bits") == 0) {
        printf("%ld", cbitmaps_count(at, count));
    } else if (strcmp(name, "accumulate_stripes") == 0) {
        memcpy(result, at, 64);
        cbitmaps_accumulate_stripes(result, at + 64, at + 5, count);
        print_hex(result, 64);
    } else {
        for (long index = 0; index < count; index++) result[index] = at[index] & 63;
        if (strcmp(name, "merge_registers") == 0) {
            cbitmaps_merge_registers(result, at + count, count);
            print_hex(result, count);
        } else if (strcmp(name, "pack_registers") == 0) {
            cbitmaps_pack_registers(result + count, result, count);
            print_hex(result + count, count / 4 * 3);
        } else if (strcmp(name, "tally_registers") == 0) {
            long tallies[64] = {0};
            cbitmaps_tally_registers(tallies, result, count);
            for (int value = 0; value < 64; value++) printf("%ld,", tallies[value]);
        } else {
            const char *text = kvweb_asset(name);
            if (text) print_hex(text, strlen(text));
        }
    }
}

int main(int count, char **arguments) {
    FILE *file = count > 1 ? fopen(arguments[1], "rb") : NULL;
    if (!file || fread(data, 1, sizeof data, file) != sizeof data) return EXIT_FAILURE;
    for (int index = 2; index < count; index++) hide(arguments[index]);
    char name[64];
    for (long offset, length; scanf("%63s %ld %ld", name, &offset, &length) == 3; putchar('\n')) {
        answer(name, offset, length);
    }
    return EXIT_SUCCESS;
}

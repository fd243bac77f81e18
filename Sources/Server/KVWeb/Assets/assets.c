// SPDX-License-Identifier: Apache-2.0

#include "assets.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

// The files are text, so a zero byte can end each.
static const struct {
    const char *name;
    const unsigned char *text;
} files[] = {
    {"api.js", (const unsigned char[]){
#embed "api.js" suffix(, 0)
    }},
    {"bytes.js", (const unsigned char[]){
#embed "bytes.js" suffix(, 0)
    }},
    {"changes.js", (const unsigned char[]){
#embed "changes.js" suffix(, 0)
    }},
    {"cluster.js", (const unsigned char[]){
#embed "cluster.js" suffix(, 0)
    }},
    {"dashboard.css", (const unsigned char[]){
#embed "dashboard.css" suffix(, 0)
    }},
    {"dashboard.js", (const unsigned char[]){
#embed "dashboard.js" suffix(, 0)
    }},
    {"editor.js", (const unsigned char[]){
#embed "editor.js" suffix(, 0)
    }},
    {"favicon.svg", (const unsigned char[]){
#embed "favicon.svg" suffix(, 0)
    }},
    {"form.js", (const unsigned char[]){
#embed "form.js" suffix(, 0)
    }},
    {"groups.js", (const unsigned char[]){
#embed "groups.js" suffix(, 0)
    }},
    {"index.html", (const unsigned char[]){
#embed "index.html" suffix(, 0)
    }},
    {"inspect.js", (const unsigned char[]){
#embed "inspect.js" suffix(, 0)
    }},
    {"keys.js", (const unsigned char[]){
#embed "keys.js" suffix(, 0)
    }},
    {"members.js", (const unsigned char[]){
#embed "members.js" suffix(, 0)
    }},
    {"score.js", (const unsigned char[]){
#embed "score.js" suffix(, 0)
    }},
    {"search.js", (const unsigned char[]){
#embed "search.js" suffix(, 0)
    }},
    {"table.js", (const unsigned char[]){
#embed "table.js" suffix(, 0)
    }},
    {"types.js", (const unsigned char[]){
#embed "types.js" suffix(, 0)
    }},
    {"words.js", (const unsigned char[]){
#embed "words.js" suffix(, 0)
    }},
};

const char *kvweb_asset(const char *name) {
    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (__builtin_strcmp(files[i].name, name) == 0) return (const char *)files[i].text;
    }
    return 0;
}

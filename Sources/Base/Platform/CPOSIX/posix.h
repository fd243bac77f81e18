// SPDX-License-Identifier: Apache-2.0
//
// The system's headers, as the platform layer sees them on every system.
//
// The wrappers here stand for what Swift does not import (variadic functions and most macros), or imports with a
// different type on each system. Their names have a prefix, so that they cannot collide with the Glibc and Darwin modules.
//
// Do not define _GNU_SOURCE: it turns sockaddr parameters into a transparent union that Swift cannot call.
#ifndef CPOSIX_POSIX_H
#define CPOSIX_POSIX_H

// On Linux, a type from a system header belongs to whichever module has included it first. If that were this one, Swift
// would hide the type's members from a program that imports Glibc.
#if defined(__linux__) && defined(__swift__)
#pragma clang module import SwiftGlibc
// Glibc's other C module, in the same order as there. Without it, `pthread_attr_t` can be hidden in the same way.
#if __has_include(<shims/LibcOverlayShims.h>)
#pragma clang module import SwiftOverlayShims
#endif
#endif

#include <arpa/inet.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

// What POSIX does not specify. Both headers define the same names, which glibc.h documents.
#ifdef __APPLE__
#include "darwin.h"
#else
#include "glibc.h"
#endif

static inline int cposix_errno(void) { return errno; }

static inline void cposix_set_errno(int code) { errno = code; }

static const clockid_t cposix_wall_clock = CLOCK_REALTIME;
static const clockid_t cposix_thread_clock = CLOCK_THREAD_CPUTIME_ID;
static const clockid_t cposix_process_clock = CLOCK_PROCESS_CPUTIME_ID;

static const int cposix_stream_socket = SOCK_STREAM;

static const mode_t cposix_type_mask = S_IFMT;
static const mode_t cposix_regular_type = S_IFREG;
static const mode_t cposix_directory_type = S_IFDIR;
static const mode_t cposix_socket_type = S_IFSOCK;

// Descriptors

static inline int cposix_open(const char *path, int flags, mode_t mode) { return open(path, flags | O_CLOEXEC, mode); }

static inline int cposix_fcntl(int fd, int command, int argument) { return fcntl(fd, command, argument); }

/// Raises the soft limit as far as possible, and returns how many descriptors the process can use.
static inline uint64_t cposix_raise_descriptor_limit(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
    rlim_t highest = limit.rlim_max < cposix_most_descriptors ? limit.rlim_max : cposix_most_descriptors;
    struct rlimit raised = {highest, limit.rlim_max};
    return limit.rlim_cur >= highest || setrlimit(RLIMIT_NOFILE, &raised) == 0 ? highest : limit.rlim_cur;
}

/// Gives zeros if the terminal does not know its size.
static inline void cposix_terminal_size(int fd, int *columns, int *rows) {
    struct winsize size = {0, 0, 0, 0};
    if (ioctl(fd, TIOCGWINSZ, &size) != 0) size.ws_col = size.ws_row = 0;
    *columns = size.ws_col;
    *rows = size.ws_row;
}

/// Maps the start of a file, or private memory if `fd` is -1. A `place` that is not null replaces the mapping there.
/// Returns null on failure.
static inline void *cposix_map(void *place, size_t count, int fd) {
    int flags = (fd < 0 ? MAP_PRIVATE | MAP_ANONYMOUS : MAP_SHARED) | (place ? MAP_FIXED : 0);
    void *start = mmap(place, count, PROT_READ | PROT_WRITE, flags, fd, 0);
    return start == MAP_FAILED ? NULL : start;
}

// Threads

/// A number above 1 that no other running thread has.
static inline uintptr_t cposix_thread_id(void) { return (uintptr_t)pthread_self(); }

/// Starts a detached thread whose stack has at least the given size. Returns an error number, or 0.
static inline int cposix_start_thread(size_t least_stack, void *(*body)(void *), void *argument) {
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    size_t stack = 0;
    pthread_attr_getstacksize(&attributes, &stack);
    pthread_attr_setstacksize(&attributes, stack > least_stack ? stack : least_stack);
    pthread_t thread;
    int code = pthread_create(&thread, &attributes, body, argument);
    pthread_attr_destroy(&attributes);
    return code;
}

// Signals

static inline int cposix_handle_signal(int number, void (*handler)(int)) {
    struct sigaction action = {.sa_flags = SA_RESTART};
    action.sa_handler = handler;
    return sigaction(number, &action, NULL);
}

static inline void cposix_ignore_signal(int number) { cposix_handle_signal(number, SIG_IGN); }

static inline void cposix_reset_signal(int number) { cposix_handle_signal(number, SIG_DFL); }

/// Installs a handler that runs on the thread's signal stack.
static inline void cposix_handle_fault(int number, void (*handler)(int, siginfo_t *, void *), struct sigaction *previous) {
    struct sigaction action = {.sa_flags = SA_SIGINFO | SA_ONSTACK};
    action.sa_sigaction = handler;
    sigaction(number, &action, previous);
}

static inline void *cposix_handler_address(struct sigaction action) { return (void *)action.sa_sigaction; }

static inline pid_t cposix_sender(const siginfo_t *info) { return info->si_pid; }

// Child processes

/// The members are structures on some systems and pointers on others.
typedef struct {
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
} cposix_spawn_settings;

static inline _Bool cposix_exited(int status) { return WIFEXITED(status); }

static inline int cposix_exit_code(int status) { return WEXITSTATUS(status); }

static inline int cposix_exit_signal(int status) { return WTERMSIG(status); }

/// Blocks until a child has ended or been reaped, and leaves its status for `waitpid`.
static inline void cposix_await_exit(pid_t child) {
    for (;;) {
        siginfo_t info = {0};
        if (waitid(P_PID, (id_t)child, &info, WEXITED | WNOWAIT) != 0 && errno != EINTR) return;
        if (info.si_code == CLD_EXITED || info.si_code == CLD_KILLED || info.si_code == CLD_DUMPED) return;
        // Some systems also report a child that has only stopped.
        poll(NULL, 0, 10);
    }
}

#endif

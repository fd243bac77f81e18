// SPDX-License-Identifier: Apache-2.0
//
// What only the Linux back end uses. Header only: everything is a declaration or a static inline wrapper.
#ifndef CLINUX_SHIM_H
#define CLINUX_SHIM_H

// First, so that the shared types belong to that module. Otherwise Swift would hide their members from files that do not
// import this one.
#include "../CPOSIX/posix.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>

// Same numbers on every architecture since Linux 5.1; older C libraries lack the wrappers.
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#ifndef SYS_epoll_pwait2
#define SYS_epoll_pwait2 441
#endif
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif

extern int accept4(int fd, struct sockaddr *__restrict address,
                   socklen_t *__restrict length, int flags);
extern int pipe2(int fds[2], int flags);
extern int fallocate(int fd, int mode, off_t offset, off_t length);
extern long syscall(long number, ...);
extern const char *strerrorname_np(int code);
extern const char *strerrordesc_np(int code);

static inline int clinux_accept4(int fd, struct sockaddr *address, socklen_t *length, int flags) {
    return accept4(fd, address, length, flags);
}

// The flag is MFD_CLOEXEC.
static inline int clinux_memfd_create(const char *name) {
    return (int)syscall(SYS_memfd_create, name, 1u);
}

// The flag is RWF_NOWAIT. The kernel takes the offset in two halves, and ignores the upper one on 64-bit systems.
static inline long clinux_pread_nowait(int fd, void *buffer, size_t count, off_t offset) {
    struct iovec part = {buffer, count};
    return syscall(SYS_preadv2, (long)fd, &part, 1l, (long)offset, 0l, 8l);
}

static inline int clinux_pipe2(int *fds, int flags) { return pipe2(fds, flags); }

static inline int clinux_fallocate(int fd, int mode, off_t offset, off_t length) {
    return fallocate(fd, mode, offset, length);
}

static inline int clinux_set_direct(int fd, _Bool is_direct) {
    int flags = fcntl(fd, F_GETFL);
    return flags < 0 ? flags : fcntl(fd, F_SETFL, is_direct ? flags | __O_DIRECT : flags & ~__O_DIRECT);
}

static inline const char *clinux_error_name(int code) { return strerrorname_np(code); }

static inline const char *clinux_error_text(int code) { return strerrordesc_np(code); }

// epoll_wait with a timeout in nanoseconds (Linux 5.11). ENOSYS on older kernels.
static inline int clinux_epoll_pwait2(int fd, struct epoll_event *events, int count,
                                      int64_t nanoseconds) {
    // The kernel's 64-bit layout, whatever the C library's time_t.
    struct { int64_t seconds; int64_t nanoseconds; } timeout = {
        nanoseconds / 1000000000, nanoseconds % 1000000000
    };
    return (int)syscall(SYS_epoll_pwait2, fd, events, count, &timeout, NULL, (size_t)8);
}

static inline int clinux_pidfd_open(pid_t pid) {
    return (int)syscall(SYS_pidfd_open, pid, 0u);
}

// prctl is variadic, which Swift does not import.
static inline int clinux_disable_huge_pages(void) { return prctl(PR_SET_THP_DISABLE, 1ul, 0ul, 0ul, 0ul); }

// Whether nobody else has the file open, in any process: only then is a lease for writing granted. Who came upon the
// lease in that moment would send a signal; SIGURG is one that ends no process.
static inline _Bool clinux_is_only_user(int fd) {
    enum { set_signal = 10, set_lease = 1024 };
    return fcntl(fd, set_signal, SIGURG) == 0 && fcntl(fd, set_lease, F_WRLCK) == 0
        && fcntl(fd, set_lease, F_UNLCK) == 0;
}

#endif

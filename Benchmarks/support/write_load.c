// SPDX-License-Identifier: Apache-2.0
//
// A load generator for writes that can send WAITAOF once the replies to a pipeline have arrived.
//
// WAITAOF asks the replicas for their offsets once. If they answer before their sync, it stalls until their next
// periodic report, for up to a second. That is usual when it is part of the pipeline, as with valkey-benchmark, and
// still happens otherwise. So the first connection repeats it after 3 ms, which also releases the other connections.
//
// Usage: write_load PORT CONNECTIONS DEPTH KEYS SECONDS WAITS < PIPELINE
// PIPELINE is DEPTH commands in RESP, in which each __rand_int__ becomes a number below KEYS. WAITS is 0 or 1.
// It prints the writes per second, and the p50 and p99 latency of a pipeline in microseconds.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

enum { MAX_PLACEHOLDERS = 1024, MAX_LATENCIES = 1 << 22, DIGITS = 12 };

struct client {
    int socket, missing_replies;
    bool has_timeout, is_waiting, is_inside_line;
    // True if the current reply has the digit 0. For WAITAOF, that means that a sync is missing.
    bool has_zero;
    double start;
};

static char pipeline[1 << 20], *placeholders[MAX_PLACEHOLDERS];
static size_t pipeline_bytes, placeholder_count, completed;
static float latencies[MAX_LATENCIES];
static int depth, keys, waits;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void request(struct client *client, const char *bytes, ssize_t size, int replies) {
    if (send(client->socket, bytes, size, MSG_NOSIGNAL) != size) err(1, "cannot send");
    client->missing_replies = replies;
    client->has_zero = false;
}

static void send_pipeline(struct client *client) {
    for (size_t index = 0; index < placeholder_count; index++) {
        long number = random() % keys;
        for (int digit = DIGITS - 1; digit >= 0; digit--, number /= 10) placeholders[index][digit] = '0' + number % 10;
    }
    client->is_waiting = false;
    client->start = now();
    request(client, pipeline, pipeline_bytes, depth);
}

// Counts the lines that are not headers. That suffices for statuses, integers and stream IDs.
static void receive(struct client *client) {
    char input[4096];
    const int count = recv(client->socket, input, sizeof input, 0);
    if (count <= 0) errx(1, "the server closed a connection");
    for (int index = 0; index < count; index++) {
        const char byte = input[index];
        if (!client->is_inside_line) {
            if (byte == '-') errx(1, "%.*s", count - index, input + index);
            client->missing_replies += byte == '$' || byte == '*';
        }
        client->has_zero |= byte == '0';
        client->is_inside_line = byte != '\n';
        client->missing_replies -= byte == '\n';
    }
    if (client->missing_replies > 0) return;
    if (waits && (!client->is_waiting || client->has_zero)) {
        const char *wait = client->has_timeout ? "WAITAOF 1 1 3\r\n" : "WAITAOF 1 1 0\r\n";
        client->is_waiting = true;
        // The reply has two integers.
        request(client, wait, strlen(wait), 2);
    } else {
        latencies[completed++ % MAX_LATENCIES] = 1e6 * (now() - client->start);
        send_pipeline(client);
    }
}

static void read_pipeline(void) {
    pipeline_bytes = fread(pipeline, 1, sizeof pipeline - 1, stdin);
    if (!feof(stdin)) errx(2, "the pipeline is too long");
    for (char *next = pipeline; (next = strstr(next, "__rand_int__")); next += DIGITS) {
        if (placeholder_count == MAX_PLACEHOLDERS) errx(2, "the pipeline has too many placeholders");
        placeholders[placeholder_count++] = next;
    }
}

static int ascending(const void *left, const void *right) {
    const float a = *(const float *)left, b = *(const float *)right;
    return (a > b) - (a < b);
}

int main(int count, char **words) {
    if (count != 7) errx(2, "expected PORT CONNECTIONS DEPTH KEYS SECONDS WAITS");
    const int connections = atoi(words[2]), poller = epoll_create1(0);
    const double seconds = atof(words[5]);
    depth = atoi(words[3]);
    keys = atoi(words[4]);
    waits = atoi(words[6]);
    srandom((long long)(now() * 1e6));
    read_pipeline();

    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(atoi(words[1])), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct client clients[connections];
    for (struct client *client = clients; client < clients + connections; client++) {
        *client = (struct client){.socket = socket(AF_INET, SOCK_STREAM, 0), .has_timeout = client == clients};
        setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        if (connect(client->socket, (const void *)&address, sizeof address) != 0) err(1, "cannot connect");
        epoll_ctl(poller, EPOLL_CTL_ADD, client->socket, &(struct epoll_event){.events = EPOLLIN, .data.ptr = client});
    }

    const double start = now();
    for (int index = 0; index < connections; index++) send_pipeline(&clients[index]);
    while (now() < start + seconds) {
        struct epoll_event events[256];
        const int ready = epoll_wait(poller, events, 256, 10);
        for (int index = 0; index < ready; index++) receive(events[index].data.ptr);
    }
    const double rate = completed * depth / (now() - start);
    const size_t kept = completed < MAX_LATENCIES ? completed : MAX_LATENCIES;
    qsort(latencies, kept, sizeof *latencies, ascending);
    printf("%f %f %f\n", rate, latencies[kept / 2], latencies[kept * 99 / 100]);
}

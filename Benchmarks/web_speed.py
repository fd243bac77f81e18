# SPDX-License-Identifier: Apache-2.0
"""What HTTP costs beside Redis' protocol, and what being watched costs.

GET and PUT of 256 bytes by wrk, at 50 connections, are at least 0.6 times as many as by redis-benchmark. SETs with the
dashboard open in a browser and every member scraped once a second are at least 0.95 times as many as without. Both are
measured in pairs, each side first by turns: what counts is the median of the ratios.
"""

# [test]
# topic = "benchmarks"
# tier = "manual"
# needs = ["binaries"]
# seconds = 200
# timed = true

import re
import shutil
import statistics
import subprocess
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import environment

from cluster import Cluster, expect, free_ports
from script import run, say, target

from playwright.sync_api import sync_playwright

environment.require_tools("wrk", "chromium", "redis-benchmark")

SECONDS = 2


def benchmark(member, test, connections, requests, pipeline, size=256):
    """(requests per second, p50 ms, p99 ms); fails on any error or warning."""
    done = subprocess.run(
        ["redis-benchmark", "-p", str(member.client_port), "-t", test, "-c", str(connections),
         "-n", str(requests), "-d", str(size), "-P", str(pipeline), "--csv"],
        capture_output=True, text=True, timeout=120)
    row = re.search(rf'^"{test.upper()}",(.*)$', done.stdout, re.MULTILINE)
    complaints = re.findall(r".*(?:WARN|[Ee]rror).*", done.stdout + done.stderr)
    expect(
        done.returncode == 0 and row and not complaints,
        f"redis-benchmark -t {test} -c {connections} -P {pipeline} at port {member.client_port}: "
        f"exit code {done.returncode}, {complaints or done.stdout[-300:] + done.stderr[-300:]}")
    values = [float(value) for value in re.findall(r'"([\d.]+)"', row[1])]
    return values[0], values[3], values[5]


def by_resp(member, test):
    """What measures requests a second, for about as long as wrk does."""
    requests = int(SECONDS * benchmark(member, test, 50, 30_000, 1)[0])
    return lambda: benchmark(member, test, 50, requests, 1)[0]


def by_http(member, method):
    """Requests a second, for the key of redis-benchmark; fails on any error."""
    script = member.folder / "request.lua"
    script.write_text('wrk.method = "PUT"; wrk.body = string.rep("x", 256)' if method == "PUT" else "")
    text = subprocess.run(
        ["wrk", "-t", "1", "-c", "50", "-d", str(SECONDS), "-s", script,
         f"http://127.0.0.1:{member.http_port}/v1/kv/key:__rand_int__"],
        capture_output=True, text=True, check=True).stdout
    expect("Non-2xx" not in text and "Socket errors" not in text, f"wrk {method}: {text}")
    return float(re.search(r"Requests/sec: +([\d.]+)", text)[1])


def watched(cluster, page, measure):
    """Measures with the dashboard open, and a scrape a second."""
    done = threading.Event()

    def scrape():
        while not done.is_set():
            for member in cluster.members:
                with urllib.request.urlopen(f"http://127.0.0.1:{member.http_port}/metrics", timeout=10) as answer:
                    answer.read()
            done.wait(1)

    page.goto(f"http://127.0.0.1:{cluster.leader().http_port}/")
    page.locator("#key-list button").wait_for()
    # It has come to rest when it has spoken with all.
    page.get_by_text("unreachable from here").first.wait_for(state="detached")
    with ThreadPoolExecutor() as pool:
        scraper = pool.submit(scrape)
        try:
            rate = measure()
        finally:
            done.set()
        scraper.result()
    page.goto("about:blank")
    return rate


def compare(name, measure, base, count, least):
    """A few words on the ratio, and whether it is enough."""
    pairs = [(measure(), base()) if turn % 2 else (base(), measure())[::-1] for turn in range(count)]
    ratios = [one / other for one, other in pairs]
    ratio = statistics.median(ratios)
    one, other = map(statistics.median, zip(*pairs))
    say(f"{name}: {one:,.0f} beside {other:,.0f} a second; {count} ratios from {min(ratios):.2f} to {max(ratios):.2f}")
    return f"{name} {ratio:.3f} (at least {least})", ratio >= least


def body(options):
    with Cluster() as cluster:
        for member, port in zip(cluster.members, free_ports(3)):
            member.http_port = port
        leader = cluster.start().leader()
        sets, gets = by_resp(leader, "set"), by_resp(leader, "get")
        results = [
            compare("PUT", lambda: by_http(leader, "PUT"), sets, options.http_pairs, 0.6),
            compare("GET", lambda: by_http(leader, "GET"), gets, options.http_pairs, 0.6)]
        with sync_playwright() as playwright:
            browser = playwright.chromium.launch(
                executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"])
            page = browser.new_page()
            # A browser is busy with itself in its first seconds.
            watched(cluster, page, lambda: [sets() for _ in range(6)])

            def settled():
                """The first run would measure how a page is loaded, or left."""
                sets()
                return sets()

            results.append(
                compare("SET while watched", lambda: watched(cluster, page, settled), settled, options.pairs, 0.95))
            browser.close()
        expect(cluster.leader() is leader, "the leader changed during a benchmark")
    summary = ", ".join(text for text, _ in results)
    target(all(is_enough for _, is_enough in results), summary)


def options(parser):
    parser.add_argument("--pairs", type=int, default=15, help="of SETs with and without watchers")
    parser.add_argument("--http-pairs", type=int, default=15, help="of HTTP and Redis' protocol, for GET and for PUT")


if __name__ == "__main__":
    run(__doc__, body, options, limit=600)

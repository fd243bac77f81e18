# SPDX-License-Identifier: Apache-2.0
"""The manual's Python, Ruby and PHP examples work as written, and survive the leader's death.

Only the port numbers are replaced. Each example of docs/start/clients.md creates a client and sets
a key. The same client must then write again after the leader is killed. The Python Sentinel client
does so with `exactly_once` of docs/concepts/retries.md.
"""

# [test]
# topic = "documentation"
# tier = "change"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold"]
# arguments.change = "python"
# no_sharded_setting = "the examples use the client ports of an unsharded cluster"

import re
import subprocess
import sys

import _harness  # noqa: F401
import environment
from cluster import Cluster, expect
from script import run, say

PORTS = ("6379", "6380", "6381")

# What follows an example: report that it is done, wait for the failover, and write again. A client
# may report errors while it looks for the new leader, so the write is retried.
PYTHON = """
print("ready", flush=True)
input()
for _ in range(100):
    try:
        if isinstance(kv, redis.RedisCluster):  # it would ask the dead leader for KV.IDEM's keys
            kv.set("after", 1)
        else:
            exactly_once(kv, "INCR", "after")
        break
    except redis.ConnectionError:
        time.sleep(0.1)
"""
RUBY = """
puts "ready"
$stdout.flush
gets
100.times do
  kv.set("after", 1)
  break
rescue Redis::BaseConnectionError
  sleep 0.1
end
"""
PHP = """
echo "ready\\n";
fgets(STDIN);
for ($attempt = 0; $attempt < 100; $attempt++) {
    try {
        $kv->set("after", 1);
        break;
    } catch (Predis\\CommunicationException $error) {
        usleep(100000);
    }
}
"""
PHP_AUTOLOADER = 'require "Predis/Autoloader.php"; Predis\\Autoloader::register();\n'

#: For each language: its Debian packages, the command that runs source text, and the continuation.
LANGUAGES = {
    "python": ([], [sys.executable, "-c"], PYTHON),
    "ruby": (["ruby", "ruby-redis"], ["ruby", "-e"], RUBY),
    "php": (["php-cli", "php-predis"], ["php", "-r"], PHP),
}


def examples(page, language):
    text = (environment.REPOSITORY / page).read_text()
    found = re.findall(rf"^```{language}\n(.*?)^```", text, re.DOTALL | re.MULTILINE)
    expect(found, f"{page} has no example in {language}")
    return found


def check(name, command, code):
    with Cluster() as cluster:
        cluster.start()
        ports = {port: str(m.client_port) for port, m in zip(PORTS, cluster.members, strict=True)}
        code = re.sub("|".join(PORTS), lambda port: ports[port[0]], code)
        client = subprocess.Popen(
            [*command, code], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        try:
            line = client.stdout.readline()
            expect(line == "ready\n", f"{name} failed: {line}")
            cluster.leader().kill()
            output, _ = client.communicate("\n", timeout=60)
        finally:
            client.kill()
            client.wait()
        expect(client.returncode == 0, f"{name} failed after the failover: {output}")
        with cluster.leader().connect() as connection:
            values = connection.call("MGET", "greeting", "after")
        expect(values == [b"hello", b"1"], f"{name} left {values}, expected hello and 1")
    say(f"{name}: writes before and after a failover")


def body(options):
    for language in options.languages or LANGUAGES:
        expect(language in LANGUAGES, f"unknown language {language}: choose from {list(LANGUAGES)}")
        packages, command, continuation = LANGUAGES[language]
        if packages:
            environment.require_packages(packages)
        if language == "python":
            continuation = examples("docs/concepts/retries.md", language)[0] + continuation
        for number, code in enumerate(examples("docs/start/clients.md", language), 1):
            program = (PHP_AUTOLOADER if language == "php" else "") + code + continuation
            check(f"{language} example {number}", command, program)


def add_options(parser):
    parser.add_argument("languages", nargs="*", help="python, ruby or php; all by default")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=600)

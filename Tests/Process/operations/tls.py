# SPDX-License-Identifier: Apache-2.0
"""Everything encrypted: three members, and clients as their users start them.

The CA and the certificates are made by the commands of docs/operating/tls.md, as they are written. redis-cli, redis-py, kvcli, curl and a
browser use any member. Certificates that have expired, were revoked, are of another CA, old protocols
and plain text are refused, and told so; hundreds of connections that never finish their handshake delay nobody. New files
count without a restart; a plain cluster is changed over while clients write. At last SET with 50 connections, in pairs
with and without TLS to clients: at least 0.7 times as many.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 45
# timed = true
# settings = ["io-threads"]
# arguments.nightly = "--repeats 1"
# no_sharded_setting = "the harness cannot yet ask a sharded cluster for its groups over TLS"

import os
import re
import shutil
import socket
import ssl
import statistics
import subprocess
import time
from pathlib import Path

import _harness  # noqa: F401
import environment

import redis

from cluster import Cluster, Failure, binary, clean_environment, expect, free_ports, wait_until
from script import run, say, target
from encryption import Encrypted, encrypt, make_certificates, shell

environment.require_tools("redis-cli", "redis-benchmark", "curl", "openssl", "unshare")

#: A connection is served within this, whoever else is shaking hands.
PROMPT = 1.0
LEAST_RATIO = 0.7


def output(*command, folder):
    """What a program says, good or bad, and its exit code."""
    done = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, timeout=30, env=clean_environment())
    return done.returncode, (done.stdout + done.stderr).strip()


def check_clients(cluster):
    one, two, three = cluster.members
    folder = cluster.folder
    trust = ["--tls", "--cacert", "ca.crt"]
    expect(output("redis-cli", *trust, "-p", str(one.client_port), "set", "k", "v", folder=folder) == (0, "OK"),
           "redis-cli --tls can't write")
    endpoint = ["--endpoints", f"127.0.0.1:{two.client_port}"]
    expect(output(binary("kvcli"), *trust, *endpoint, "get", "k", folder=folder) == (0, "v"), "kvcli --tls can't read")
    code, text = output(binary("kvcli"), *trust, *endpoint, "endpoint", "status", folder=folder)
    expect(code == 0 and text.count("yes") == 3, f"kvcli endpoint status says {text}")
    code, text = output(binary("kvcli"), *trust, *endpoint, "bench", "-t", "set", "-n", "500", folder=folder)
    expect(code == 0, f"kvcli bench says {text}")
    web = f"127.0.0.1:{two.http_port}"
    code, text = output(binary("kvcli"), *trust, *endpoint, "debug", "bundle", "report", "--http", web, folder=folder)
    expect(code == 0 and "raft_term" in (folder / "report").read_text(), f"kvcli debug bundle says {text}")
    expect(cluster.redis(three, ssl_check_hostname=True).get("k") == b"v", "redis-py can't read")
    large = os.urandom(2 << 20)
    cluster.redis(one).set("large", large)
    expect(cluster.redis(two).get("large") == large, "2 MiB came back changed")
    url = f"https://127.0.0.1:{three.http_port}/v1/kv/k"
    expect(output("curl", "-s", "--cacert", "ca.crt", url, folder=folder) == (0, "v"), "curl can't read")
    say("clients: redis-cli, redis-py, kvcli and curl, at any member; 2 MiB there and back")


def check_page(cluster):
    from playwright.sync_api import sync_playwright

    chromium = shutil.which("chromium")
    if not chromium:
        environment.install_packages(["chromium"])
        chromium = shutil.which("chromium")
    leader = cluster.leader()
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=["--no-sandbox"])
        page = browser.new_context(ignore_https_errors=True).new_page()
        page.goto(f"https://127.0.0.1:{cluster.members[0].http_port}/")
        page.get_by_role("heading", name=f"Member {leader.id} is the leader").wait_for()
        browser.close()
    say("a browser shows the dashboard, with all members in step")


def refused(cluster, member, words, **options):
    """Whoever connects so is refused: his program says why, with one of the words."""
    try:
        cluster.redis(member, **options).get("k")
    except redis.ConnectionError as error:
        expect(any(word in str(error).lower() for word in words), f"refused, but told {error}")
        return
    raise Failure(f"somebody is served who has {options}")


def check_refusals(cluster):
    """At a member that demands certificates, and knows which were revoked."""
    folder, member = cluster.folder, cluster.members[2]
    restart(cluster, member, KVD_TLS_AUTH_CLIENTS="yes", KVD_TLS_CRL_FILE=str(folder / "revoked.pem"))

    def certificate(path):
        return {"ssl_certfile": str(folder / f"{path}.crt"), "ssl_keyfile": str(folder / f"{path}.key")}

    expect(cluster.redis(member).get("k") == b"v", "a good certificate is refused")
    refused(cluster, member, ["certificate required"], ssl_certfile=None, ssl_keyfile=None)
    refused(cluster, member, ["expired"], **certificate("old"))
    refused(cluster, member, ["unknown ca"], **certificate("other/a"))
    refused(cluster, member, ["revoked"], **certificate("left"))
    code, text = output(
        binary("kvcli"), "--tls", "--cacert", "ca.crt", "--endpoints", f"127.0.0.1:{member.client_port}", "set", "k", "x",
        folder=folder)
    expect(code == 2 and "certificate" in text, f"kvcli without a certificate ends with {code}: {text}")
    log = member.log.read_text()
    for reason in ("did not return a certificate", "has expired", "local issuer", "revoked"):
        expect(reason in log, f"the log says nothing of a certificate that {reason}")

    old = ssl.create_default_context(cafile=folder / "ca.crt")
    old.set_ciphers("ALL:@SECLEVEL=0")
    old.minimum_version, old.maximum_version = ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_1
    with socket.create_connection(("127.0.0.1", member.client_port)) as plain:
        try:
            old.wrap_socket(plain, server_hostname="127.0.0.1")
            raise Failure("TLS 1.1 is spoken")
        except ssl.SSLError as error:
            expect("protocol" in str(error).lower(), f"TLS 1.1 was refused with {error}")
    code, text = output("redis-cli", "-p", str(member.client_port), "ping", folder=folder)
    expect("requires TLS" in text, f"redis-cli without --tls is told {text}")
    code, text = output("curl", "-s", f"http://127.0.0.1:{member.http_port}/", folder=folder)
    expect("requires TLS" in text, f"curl without https is told {text}")
    say("refused, and told on both sides: no certificate, expired, of another CA, revoked; TLS 1.1, plain text")


def check_join_with_wrong_host(cluster):
    """A process whose certificate is for another host exits before the cluster adds it."""
    folder = cluster.folder
    shell("openssl req -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=b "
          "-addext subjectAltName=DNS:b -addext basicConstraints=CA:FALSE -keyout b.key -out b.crt", folder)
    member = cluster.newcomer(*free_ports(2))
    encrypt(member, folder, KVD_TLS_CERT_FILE=str(folder / "b.crt"), KVD_TLS_KEY_FILE=str(folder / "b.key"))
    member.start()
    code = member.wait(10)
    cluster.members.remove(member)
    expect(code == 2 and "not valid for the advertised host 127.0.0.1" in member.tail(1),
           f"kvd --join with a certificate for another host exits with {code}: {member.tail(2)}")
    say("kvd --join refuses a certificate for another host")


def restart(cluster, member, **more):
    expect(member.terminate() == 0, f"member {member.id} did not end well: {member.tail(2)}")
    encrypt(member, cluster.folder, **more)
    member.start()
    member.wait_ready()
    wait_until("it follows", lambda: cluster.ask(member).get("raft_leader_id", "0") not in ("0", 0), 10)


def check_slow(cluster):
    """Connections that say nothing, or half of a word, or one byte after the other, at all ports of a member."""
    member = cluster.members[0]
    slow = []
    for port in (member.client_port, member.http_port, member.peer_port):
        for number in range(200):
            connection = socket.create_connection(("127.0.0.1", port))
            if number % 2:
                # The head of a record of 16 KiB.
                connection.sendall(b"\x16\x03\x01\x40\x00")
            slow.append(connection)
    term, longest = cluster.ask(member)["raft_term"], 0
    for _ in range(20):
        for connection in slow[1::2]:
            try:
                connection.send(b"\x01")
            except ConnectionError:
                pass
        start = time.monotonic()
        expect(cluster.redis(member).get("k") == b"v", "a read has failed")
        longest = max(longest, time.monotonic() - start)
    expect(longest < PROMPT, f"beside slow handshakes a new client waits {longest:.2f} s")
    for connection in slow:
        # Each is sent away within 5 s.
        connection.settimeout(10)
        try:
            while connection.recv(100):
                pass
        except ConnectionError:
            pass
        connection.close()
    expect(cluster.ask(member)["raft_term"] == term, "there was an election meanwhile")
    say(f"600 handshakes that never end: a new client waits {longest * 1000:.0f} ms at most; all are sent away")


def check_reload(cluster):
    """New files count for new connections; those of no use change nothing."""
    folder, member = cluster.folder, cluster.members[0]

    def serial():
        text = ssl.get_server_certificate(("127.0.0.1", member.client_port))
        return subprocess.run(
            ["openssl", "x509", "-noout", "-serial"], input=text, capture_output=True, text=True, check=True).stdout

    before, open_connection = serial(), cluster.redis(member, single_connection_client=True)
    open_connection.ping()
    kept = {name: (folder / name).read_bytes() for name in ("a.crt", "a.key")}
    (folder / "a.crt").write_bytes((folder / "other/a.crt").read_bytes())
    member.signal(1)
    wait_until("a certificate without its key is reported",
               lambda: "cannot reload TLS certificates" in member.log.read_text(), 5)
    expect(serial() == before, "a certificate without its key is used")
    text = (environment.REPOSITORY / "docs/operating/tls.md").read_text()
    shell(re.findall(r"```sh\n(openssl.*?)```", text, re.DOTALL)[1], folder)
    member.signal(1)
    wait_until("SIGHUP brings the new certificate", lambda: serial() != before, 5)
    wait_until("the others look by themselves",
               lambda: all("reloaded TLS certificates" in m.log.read_text() for m in cluster.members), 15)
    open_connection.ping()
    expect(kept["a.crt"] != (folder / "a.crt").read_bytes(), "the certificate is the old one")
    cluster.redis(member).set("k", "v")
    say("new certificates: at SIGHUP, and by themselves; connections that were open go on")


def check_missing(cluster):
    """Without OpenSSL nothing is started, rather than something in plain text."""
    library = subprocess.run(
        "ldconfig -p | awk '/libssl.so.3 /{print $NF; exit}'", shell=True, capture_output=True, text=True).stdout.strip()
    member = cluster.members[1]
    done = subprocess.run(
        ["unshare", "-m", "sh", "-c", f'mount --bind /dev/null "$(readlink -f {library})" && exec "$@"', "sh",
         binary("kvd"), "--id", "1", "--data-dir", str(cluster.folder / "none"), "--initial-cluster", "1=127.0.0.1:1",
         *[f"--{name[4:].lower().replace('_', '-')}={value}" for name, value in member.environment.items()]],
        capture_output=True, text=True, timeout=10, env=clean_environment())
    expect(done.returncode == 2 and "OpenSSL 3" in done.stderr and done.stderr.count("\n") == 1,
           f"without OpenSSL kvd ends with {done.returncode}: {done.stderr}")
    say(f"without OpenSSL: {done.stderr.strip()}")


def check_changeover():
    """A cluster that is not encrypted becomes one that is, one member after the other; clients are changed over between."""
    with Cluster() as cluster:
        make_certificates(cluster.folder)
        (cluster.folder / "secret").write_text("of members who trust each other\n")
        for member in cluster.members:
            member.environment = {"KVD_CLUSTER_SECRET_FILE": str(cluster.folder / "secret")}
        cluster.start()
        writes, longest = 0, 0
        for optional in ("true", "false"):
            files = {"ssl": True, "ssl_ca_certs": str(cluster.folder / "ca.crt")} if optional == "false" else {}
            for member in cluster.members:
                expect(member.terminate() == 0, f"member {member.id} did not end well: {member.tail(2)}")
                encrypt(member, cluster.folder, KVD_TLS_OPTIONAL=optional)
                member.start()
                member.wait_ready()
                # Through each of them: so each has found the others.
                for other in cluster.members:
                    start = time.monotonic()
                    client = redis.Redis(host="127.0.0.1", port=other.client_port, socket_timeout=5, **files)
                    writes += 1
                    expect(client.incr("count") == writes, "a write was lost, or done twice")
                    longest = max(longest, time.monotonic() - start)
    say(f"a plain cluster was changed over, one member after the other; {writes} writes meanwhile, "
        f"{longest:.1f} s at most")


def check_new_secret():
    """What members know each other by is replaced, one member after the other."""
    with Cluster() as cluster:
        old, new = (str(cluster.folder / name) for name in ("old", "new"))
        for path in (old, new):
            Path(path).write_text(f"{path}, of members who trust each other\n")
        for member in cluster.members:
            member.environment = {"KVD_CLUSTER_SECRET_FILE": old}
        cluster.start()
        writes = 0
        for own, other in ((old, new), (new, old), (new, None)):
            for member in cluster.members:
                expect(member.terminate() == 0, f"member {member.id} did not end well: {member.tail(2)}")
                member.environment = {"KVD_CLUSTER_SECRET_FILE": own}
                if other:
                    member.environment["KVD_OTHER_CLUSTER_SECRET_FILE"] = other
                member.start()
                member.wait_ready()
                for place in cluster.members:
                    writes += 1
                    client = redis.Redis(port=place.client_port, socket_timeout=5)
                    expect(client.incr("count") == writes, "a write was lost, or done twice")
    say(f"the members' secret was replaced in three rounds of restarts; {writes} writes meanwhile")


def benchmark(member, folder, *more):
    done = subprocess.run(
        ["redis-benchmark", "-p", str(member.client_port), "-t", "set", "-c", "50", "-n", "50000", "-d", "256", "--csv",
         *more], cwd=folder, capture_output=True, text=True, timeout=120)
    row = re.search(r'^"SET","([\d.]+)"', done.stdout, re.MULTILINE)
    expect(row, f"redis-benchmark {more}: {done.stdout[-300:]}{done.stderr[-300:]}")
    return float(row[1])


def check_speed(repeats):
    """The same members, which speak with clients as these like: only TLS to clients makes the difference."""
    with Encrypted(KVD_TLS_OPTIONAL="true") as cluster:
        cluster.start()
        leader = cluster.leader()
        ratios, figures = [], []
        for _ in range(repeats):
            plain = benchmark(leader, cluster.folder)
            secure = benchmark(leader, cluster.folder, "--tls", "--cacert", "ca.crt")
            ratios.append(secure / plain)
            figures.append((plain, secure))
    ratio = statistics.median(ratios)
    plain, secure = (statistics.median(column) for column in zip(*figures))
    say(f"SET c=50: {plain:,.0f}/s without TLS, {secure:,.0f}/s with: {ratio:.2f} times, "
        f"{min(ratios):.2f} to {max(ratios):.2f} in {repeats} pairs")
    target(ratio >= LEAST_RATIO, f"at least {LEAST_RATIO} of the writes with TLS")


def body(options):
    if not options.only_speed:
        with Encrypted() as cluster:
            shell(cluster.revoke.replace("shop.crt", "left.crt"), cluster.folder)
            cluster.start()
            check_clients(cluster)
            if not options.no_page:
                check_page(cluster)
            check_join_with_wrong_host(cluster)
            check_refusals(cluster)
            check_slow(cluster)
            check_reload(cluster)
            check_missing(cluster)
        check_changeover()
    check_new_secret()
    check_speed(options.repeats)


def options(parser):
    parser.add_argument("--repeats", type=int, default=5, help="pairs of benchmarks")
    parser.add_argument("--only-speed", action="store_true")
    parser.add_argument("--no-page", action="store_true", help="leave the browser out")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)

# SPDX-License-Identifier: Apache-2.0
"""redis-py's search tests pass through a follower, and words have the stems that Snowball gives.

The tests run in RESP2 and RESP3. Each one that fails must need a feature that kvd lacks.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries"]
# seconds = 500
# settings = ["io-threads", "cold"]
# no_sharded_setting = "it needs exact scores, and flushes that drop indexes"

import json
import re
import subprocess
import tempfile
from collections import Counter, defaultdict
from xml.etree import ElementTree

import _harness  # noqa: F401
import environment
from cluster import Cluster, clean_environment, expect
from redis_py_suite import PACKAGES, fetch_suite
from script import run, say

#: The fewest tests that pass, by protocol. Two expect the client's default, which `3` overrides.
LEAST_PASSED = {"2": 70, "3": 68}
#: Parts of the names of tests, by what they need.
LACKING = {
    "DIALECT 4": "aggregations_hybrid_scoring",
    "cursors in FT.HYBRID": "hybrid_search_query_with_cursor",
    "RediSearch's scores, or its order of equal hits from one transaction": (
        r"hybrid_search_query_with_(scorer|vsim_knn|combine|load(_and_apply|_apply_and_params)?)$"
    ),
    "the index type SVS-VAMANA": "vamana",
    "suggestions, dictionaries and synonyms": "auto_complete|spell_?check|dict_op|test_syn",
    "phonetic matching and other languages": "phonetic|non_english|language|chinese",
    "SUMMARIZE and HIGHLIGHT": "summarize",
    "the deprecated FT.DEL": "test_client$",
    "GEOSHAPE": "geoshape",
    "FT.EXPLAIN, FT.PROFILE, FT.CONFIG and FT.MGET": r"explain|test_dialect|profile|test_get$",
    "FILTER and SKIPINITIALSCAN in FT.CREATE": r"test_index_definition$|skip_initial_scan",
    "partial results after a TIMEOUT": "query_with_timeout",
    "the client's default protocol, and pass with it": "default-resp3",
}
STEMS = """
import bz2, json, re, snowballstemmer
text = bz2.open("tests/testdata/will_play_text.csv.bz2", "rt").read().lower()
words = sorted(set(re.findall("[a-z]+", text)))
print(json.dumps(dict(zip(words, snowballstemmer.stemmer("english").stemWords(words)))))
"""


def run_tests(python, port, protocol, selection=""):
    url = f"redis://127.0.0.1:{port}/0"
    with tempfile.NamedTemporaryFile() as report:
        subprocess.run(
            [python, "-m", "pytest", "-p", "no:cacheprovider", f"--protocol={protocol}"]
            + [f"--redis-url={url}", f"--redis-mod-url={url}", f"--junit-xml={report.name}"]
            + ["tests/test_search.py", "-k", selection],
            cwd=fetch_suite(python),
            env=clean_environment(),
            capture_output=True,
            check=False,
        )
        return list(ElementTree.parse(report.name).iter("testcase"))


def run_suite(python, port, protocol):
    cases = run_tests(python, port, protocol)
    problems = {c.get("name"): p for c in cases for p in c if p.tag in ("failure", "error")}
    skipped = sum(case.find("skipped") is not None for case in cases)
    passed = len(cases) - len(problems) - skipped
    say(f"RESP{protocol}: {passed} of {len(cases)} pass, {len(problems)} fail, {skipped} skipped")
    reasons = {
        name: next((what for what, part in LACKING.items() if re.search(part, name)), None)
        for name in problems
    }
    for reason, count in Counter(filter(None, reasons.values())).most_common():
        say(f"  {count:3} need {reason}")
    wrong = {name: problems[name].get("message")[:200] for name in problems if not reasons[name]}
    expect(not wrong and passed >= LEAST_PASSED[protocol], f"RESP{protocol}: {wrong}")


def compare_stems(python, connection):
    """A word finds the words with its stem, and the stem itself."""
    output = subprocess.check_output([python, "-c", STEMS], cwd=fetch_suite(python))
    stems, families = json.loads(output), defaultdict(set)
    connection.call("FLUSHALL")
    connection.call("FT.CREATE", "words", "STOPWORDS", 0, "SCHEMA", "w", "TEXT")
    script = "for _, word in ipairs(ARGV) do redis.call('HSET', word, 'w', word) end"
    connection.call("EVAL", script, 0, *stems)
    for word, stem in stems.items():
        families[stem] |= {word} | {stem} & stems.keys()
    wrong = []
    for word, stem in stems.items():
        found = connection.call("FT.SEARCH", "words", word, "NOCONTENT", "LIMIT", 0, 99)[1:]
        if {key.decode() for key in found} != families[stem]:
            wrong.append(f"{word}: {found} instead of {families[stem]}")
    expect(not wrong, f"{len(wrong)} of {len(stems)} words differ: {wrong[:20]}")
    say(f"{len(stems):,} words find the same words as with Snowball 2.2")


def body(_):
    python = environment.python([*PACKAGES, "ujson", "snowballstemmer==2.2.0"])
    with Cluster(3) as cluster:
        cluster.start().wait_caught_up()
        follower = cluster.followers()[0]
        cases = run_tests(python, follower.client_port, "", "default-resp3 and not spellcheck")
        expect([len(case) for case in cases] == [0, 0], "a test of the default protocol fails")
        for protocol in LEAST_PASSED:
            run_suite(python, follower.client_port, protocol)
        with cluster.leader().connect(60) as connection:
            compare_stems(python, connection)
        cluster.wait_equal()


if __name__ == "__main__":
    run(__doc__, body, limit=1500)

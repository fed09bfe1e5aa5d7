"""Tests the MirrorMaker 2 reader: links, findings and their locations, and copy counts against a simulation."""

from __future__ import annotations

import random
import re
from collections import Counter
from pathlib import Path

import pytest

from momlint.base.regex.syntax import Malformed, Unsupported, parse
from momlint.checking import Options
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.flows import glob_covers, globs_of
from momlint.readers.products.properties_syntax import read_properties
from momlint.source.decoding import Text
from tests.readers.products.judging import copies, net_of_files
from tests.readers.products.kafka.mirror_flows import IDENTITY, accepted, clusters, flow
from tests.readers.products.memory_files import read_bytes
from tests.readers.products.told import codes, verdict
from tests.support.budget import SCALE, seeds
from tests.support.checking import lint_files
from tests.support.repositories import check, write
from tests.support.verdicts import verdict_text


def read(text: str) -> BrokerBuilder:
    return read_bytes("mm2", text.encode(), "mm2.properties")


# -- properties and regular expressions ------------------------------------------------------------------------------


def test_properties_as_java_reads_them() -> None:
    text = "# no\n! no\n  a = 1 \nb:2\nc 3\nd\\ e = f\\\n   g\\u0041\\\\\r\nh=\n=i\nj\n"
    found = [(setting.key.text, setting.value.text) for setting in read_properties(Text(text))]
    assert found == [("a", "1 "), ("b", "2"), ("c", "3"), ("d e", "fgA\\"), ("h", ""), ("j", "")]
    places = [setting.value.at[:4] for setting in read_properties(Text(text))]
    assert places[:4] == [(2, 6, 2, 8), (3, 2, 3, 3), (4, 2, 4, 3), (5, 7, 6, 12)]


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("orders", ["orders"]),
        (".*", ["*"]),
        ("orders-.+", ["orders-?*"]),
        (r"a\.b", ["a.b"]),
        ("(a|b)c", ["ac", "bc"]),
        ("[ab]x?", ["a", "ax", "b", "bx"]),
        ("a[0-2]", ["a0", "a1", "a2"]),
        ("a.*|ab", ["a*"]),
        ("^a$", ["a"]),
        ("(?:a|)", ["a", ""]),
        ("a{2}", None),
        ("a*", None),
        ("[^a]", None),
        (r"\w+", None),
        ("(?!a).*", None),
        ("[a-z]" * 9, None),
    ],
)
def test_wildcards_for_regular_expressions(expression: str, expected: list[str] | None) -> None:
    assert globs_of(parse(expression)) == expected


@pytest.mark.parametrize("expression", ["a.*|a.*.*", "a.*.*|a.*", "a.*|ab|a.*.*"])
def test_one_of_two_equivalent_globs_remains(expression: str) -> None:
    (glob,) = globs_of(parse(expression))
    assert glob_covers(glob, "a*")
    assert glob_covers("a*", glob)


@pytest.mark.slow
def test_wildcards_match_what_the_expressions_match() -> None:
    rng = random.Random("globs")
    said = 0
    for _ in range(400 * SCALE):
        expression = "".join(
            rng.choice(["a", "b", ".", ".*", ".+", "|", "(", ")", "?", "[ab]", r"\.", "-", "(a|b)"])
            for _ in range(rng.randint(1, 7))
        )
        try:
            found = globs_of(parse(expression))
        except (Malformed, Unsupported):
            continue
        if found is None:
            continue
        said += 1
        for _ in range(20):
            name = "".join(rng.choice("ab.-") for _ in range(rng.randint(0, 5)))
            by_glob = any(
                re.fullmatch(
                    "".join({"*": ".*", "?": "."}.get(character, re.escape(character)) for character in glob), name
                )
                for glob in found
            )
            assert by_glob == bool(re.fullmatch(expression, name)), (expression, found, name)
    assert said > 100


def test_one_wildcard_covers_another() -> None:
    assert glob_covers("*", "")
    assert glob_covers("a*", "a?*")
    assert glob_covers("*a*", "?a")
    assert glob_covers("?*", "?")
    assert not glob_covers("?", "*")
    assert not glob_covers("a", "?")
    assert not glob_covers("a*", "*")
    assert not glob_covers("?*", "*")


# -- links ------------------------------------------------------------------------------------------------------------


def test_a_flow_that_is_enabled_renames() -> None:
    native = read(clusters("A", "B", "C") + flow("A", "B", "A->B.topics = x, y.*\n") + "B->C.enabled = false\n")
    assert accepted(native) == [("A->B", [("x", "A."), ("y*", "A.")])]
    assert [broker.key for broker in native.nodes] == ["A", "B", "C"]
    assert native.problems == ()


def test_a_flow_inherits_global_settings() -> None:
    head = clusters("A", "B") + "topics = x\n" + "replication.policy.separator = _\n"
    native = read(head + flow("A", "B") + flow("B", "A", "B->A.replication.policy.separator = -\nB->A.topics = y\n"))
    assert accepted(native) == [("A->B", [("x", "A_")]), ("B->A", [("y", "B-")])]
    # Without a list, a flow replicates all topics. Its own policy overrides the global one.
    assert accepted(read(clusters("A", "B") + IDENTITY + flow("A", "B"))) == [("A->B", [("*", "")])]


def test_excluded_topics_are_not_replicated() -> None:
    native = read(clusters("A", "B") + flow("A", "B", "A->B.topics.exclude = secret.*\n"))
    denied = [entry.pattern for entry in native.routes[0].filters if entry.denied]
    assert "secret*" in denied
    assert "__*" in denied
    assert "*.replica" not in denied
    older = read(clusters("A", "B") + flow("A", "B", "topics.blacklist = secret.*\n"))
    assert "secret*" in [entry.pattern for entry in older.routes[0].filters if entry.denied]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "state"), [("", "holds"), (IDENTITY, "holds"), ("heartbeats.replication.enabled = false\n", "fails")]
)
def test_a_required_heartbeat_topic_bypasses_the_topic_list(setting, state, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    requirement = "heartbeats: {publishers: [A], subscribers: [B], arrives_as: A.heartbeats}"
    write(
        {
            "mm2.properties": clusters("A", "B")
            + setting
            + flow("A", "B", "topics = orders\n")
            + flow("B", "A", "B->A.topics = stock\n")
        }
    )
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {requirement}\n"})
    report = check()
    assert [required.state for required in report.verdict.requirements] == [state]
    assert [finding.code for finding in report.findings] == (["MOM803"] if state == "fails" else [])


def test_link_and_filter_locations() -> None:
    text = clusters("A", "B") + flow("A", "B", "A->B.topics = x, \\\n   y.*\n")
    for written in (text, text.replace("\n", "\r\n")):
        (link,) = read(written).routes
        assert link.at[:4] == (3, 0, 3, len("A->B.enabled = true"))
        assert [entry.at[:4] for entry in link.filters if not entry.denied] == [(4, 14, 4, 15), (5, 3, 5, 6)]


# -- invalid input ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("A->C.enabled = true\n", [("MOM808", 4, 1)]),
        ("A->B.topics = x\n", [("MOM805", 4, 1)]),
        (flow("A", "B", "A->B.topics = (x\n"), [("MOM813", 5, 15)]),
        (flow("A", "B") + "replication.policy.class = com.example.Mine\n", [("MOM816", 5, 28)]),
        ("A->B.enabeld = true\n", [("MOM805", 4, 1), ("MOM814", 4, 1)]),
        ("topic = x\n", [("MOM814", 4, 1)]),
        ("producer.linger.ms = 5\nA.ssl.keystore.location = /x\nrefresh.topics.enabled = true\n", []),
        ("topic.filter.class = com.example.Mine\n" + flow("A", "B"), [("MOM816", 4, 22)]),
    ],
)
def test_finding_codes_and_locations(lines: str, expected: list[tuple[str, int, int]]) -> None:
    assert codes(read(clusters("A", "B") + lines)) == expected


def test_clusters_need_bootstrap_servers() -> None:
    assert codes(read("clusters = A, B\nA.bootstrap.servers = a:1\n")) == [("MOM813", 1, 15)]
    assert codes(read("A->B.enabled = true\n")) == [("MOM813", 1, 1), ("MOM808", 1, 1)]


# -- whole topologies -------------------------------------------------------------------------------------------------


def test_a_pair_that_renames_is_fine(tmp_path: Path) -> None:
    both = clusters("A", "B") + flow("A", "B") + flow("B", "A")
    assert verdict({"mm2.properties": both}, tmp_path) == []


@pytest.mark.slow
def test_a_pair_that_keeps_names_loops(tmp_path: Path) -> None:
    """The identity policy has no loop prevention. The loop is reported at the later flow."""
    both = clusters("A", "B") + IDENTITY + flow("A", "B") + flow("B", "A")
    assert verdict({"mm2.properties": both}, tmp_path) == [("MOM801", "mm2.properties", 6)]
    apart = (
        clusters("A", "B") + IDENTITY + flow("A", "B", "A->B.topics = a.*\n") + flow("B", "A", "B->A.topics = b.*\n")
    )
    assert verdict({"mm2.properties": apart}, tmp_path) == []


@pytest.mark.slow
def test_formatting_does_not_change_the_verdict(tmp_path: Path) -> None:
    both = clusters("A", "B") + IDENTITY + flow("A", "B") + flow("B", "A")
    for text in (
        both.replace("\n", "\r\n"),
        both + "# the end\n! or not\ntasks.max = 4\n",
        both.replace("A", "east").replace("B", "west").replace("westootstrap", "Bootstrap"),
        both.replace(" = ", "="),
        both.replace(" = ", ": "),
    ):
        assert verdict({"mm2.properties": text}, tmp_path) == [("MOM801", "mm2.properties", 6)]


@pytest.mark.slow
def test_bootstrap_servers_identify_a_cluster_across_files(tmp_path: Path) -> None:
    """Each site runs a separate MirrorMaker process with its own file."""
    east = clusters("A", "B") + IDENTITY + flow("A", "B")
    west = clusters("A", "B") + IDENTITY + flow("B", "A")
    assert verdict({"east.properties": east, "west.properties": west}, tmp_path) == [("MOM801", "west.properties", 5)]
    # Different servers are different clusters, even if their aliases are equal.
    west = west.replace("A:9092", "C:9092").replace("B:9092", "D:9092")
    assert verdict({"east.properties": east, "west.properties": west}, tmp_path) == []


def test_the_same_flow_in_two_files_sends_one_copy(tmp_path: Path) -> None:
    """Processes that run the same flow share its work."""
    text = clusters("A", "B") + flow("A", "B")
    assert verdict({"one.properties": text, "two.properties": text}, tmp_path) == []


@pytest.mark.slow
def test_mismatched_aliases_grow_topic_names_without_limit(tmp_path: Path) -> None:
    """A flow cannot tell that a topic came from A if the other file uses a different alias for A."""
    east = clusters("A", "B") + flow("A", "B")
    west = (clusters("X", "Y") + flow("Y", "X")).replace("X:9092", "A:9092").replace("Y:9092", "B:9092")
    assert verdict({"east.properties": east, "west.properties": west}, tmp_path) == [("MOM807", "west.properties", 4)]


def test_an_alias_with_the_separator_defeats_loop_prevention(tmp_path: Path) -> None:
    text = clusters("a.b", "c.d") + flow("a.b", "c.d") + flow("c.d", "a.b")
    assert verdict({"mm2.properties": text}, tmp_path) == [("MOM807", "mm2.properties", 5)]


def test_a_comment_suppresses_a_finding(tmp_path: Path) -> None:
    both = clusters("A", "B") + IDENTITY + flow("A", "B") + "# momlint: ignore[MOM801] on purpose\n" + flow("B", "A")
    assert verdict({"mm2.properties": both}, tmp_path) == []


@pytest.mark.slow
def test_the_imported_topology_has_the_same_findings(tmp_path: Path) -> None:
    from momlint.cli.converting.importing import import_files

    for number, text in enumerate(
        (
            clusters("A", "B") + IDENTITY + flow("A", "B") + flow("B", "A"),
            clusters("A", "B", "C") + flow("A", "B") + flow("B", "C") + flow("C", "A"),
            clusters("a.b", "c.d") + flow("a.b", "c.d") + flow("c.d", "a.b"),
        )
    ):
        (tmp_path / "mm2.properties").write_text(text)
        files = [str(tmp_path / "mm2.properties")]
        import_files(files, None, None, str(tmp_path / f"{number}.yaml"))
        finding_codes = [finding.code for finding in lint_files(files, Options()).findings]
        assert [
            finding.code for finding in lint_files([str(tmp_path / f"{number}.yaml")], Options()).findings
        ] == finding_codes


# -- random topologies against an independent simulation --------------------------------------------------------------

Rule = tuple[str, str, str, "str | None", list[str], list[str]]


def _is_cycle(name: str, separator: str, target: str) -> bool:
    """Look for the target's alias in each prefix of a topic name, as the source connector does."""
    parts = name.split(separator)
    return target in parts[:-1]


def _simulate(rules: list[Rule], at: str, topic: str) -> tuple[str, dict[tuple[str, str], int]]:
    """`rules`: (from, to, alias of the target, separator or None, topics, excluded, alias of the source)."""
    arrived: Counter[tuple[str, str]] = Counter()
    waiting = [(at, topic, frozenset({(at, topic)}))]
    ended = "ends"
    while waiting:
        here, name, path = waiting.pop()
        sent = set()
        for source, target, alias, prefix, wanted, excluded in rules:
            if source != here or any(re.fullmatch(pattern, name) for pattern in excluded):
                continue
            if not any(re.fullmatch(pattern, name) for pattern in wanted):
                continue
            own, separator = (prefix[:-1], prefix[-1]) if prefix else ("", ".")
            if prefix and separator not in alias and _is_cycle(name, separator, alias):
                continue
            after = (target, f"{own}{separator}{name}" if prefix else name)
            if after in sent:
                continue
            sent.add(after)
            if len(after[1]) > len(topic) + 60:
                return "grows", {}
            if after in path:
                ended = "loops"
                continue
            arrived[after] += 1
            waiting.append((*after, path | {after}))
    return ended, dict(arrived) if ended == "ends" else {}


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(7))
def test_copies_match_the_simulation(seed: int) -> None:
    rng = random.Random(f"mm2 {seed}")
    names = ["A", "B", "C", "D"][: rng.randint(2, 4)]
    several = rng.random() < 0.3
    files: dict[str, str] = {}
    rules: list[Rule] = []
    keeps_names = rng.random() < 0.3
    for number in range(2 if several else 1):
        # In small topologies, a second file may use different aliases.
        other = number and len(names) == 2 and rng.random() < 0.5
        aliases = {name: f"{name}{number}" if other else name for name in names}
        lines = [f"clusters = {', '.join(aliases.values())}"]
        lines += [f"{alias}.bootstrap.servers = {name}:9092" for name, alias in aliases.items()]
        identity = (rng.random() < 0.3) if len(names) == 2 else keeps_names
        lines += [IDENTITY.strip()] if identity else []
        for source in names:
            for target in names:
                if source == target or rng.random() < 0.45:
                    continue
                wanted = rng.choice([[".*"], ["a.*"], ["a", "b.*"], [".+b"], ["(a|b)x?"], [r".*\.b", "a"]])
                # Filters on parts of topic names are slow to analyse.
                wanted = rng.choice([[".*"], ["a.*"]]) if several and len(names) == 2 else wanted
                key = f"{aliases[source]}->{aliases[target]}"
                lines += [f"{key}.enabled = true", f"{key}.topics = {', '.join(wanted)}".replace("\\", "\\\\")]
                excluded = rng.choice([[], [], [".*b"], ["bx"]])
                lines += [f"{key}.topics.exclude = {', '.join(excluded)}"] if excluded else []
                prefix = None if identity else aliases[source] + "."
                rules.append((source, target, aliases[target], prefix, wanted, excluded))
        rng.shuffle(lines)
        files[f"f{number}.properties"] = "\n".join(lines) + "\n"
    net = net_of_files(files, "mm2")
    for topic in ("a", "b", "ab", "bx", "abx", "x.b"):
        for name in names:
            if name in net.names:
                assert copies(net, name, topic) == _simulate(rules, name, topic), (files, name, topic)


@pytest.mark.parametrize("separator", [".", "_"])
@pytest.mark.parametrize("parts", ["a eu b", "eu a", "a eu", "a europe b", "us a", "a asia b"])
def test_a_required_topic_that_names_the_target_is_skipped(parts: str, separator: str, tmp_path: Path) -> None:
    topic = separator.join(parts.split())
    settings = clusters("us", "eu", "asia") + f"replication.policy.separator = {separator}\n" + flow("us", "eu")
    requirement = f"{topic}: {{publishers: [us], subscribers: [eu], arrives_as: us{separator}{topic}}}"
    write(
        {"mm2.properties": settings, "topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {requirement}"}, tmp_path
    )
    expected = ["MOM803"] if _is_cycle(topic, separator, "eu") else []
    assert [finding.code for finding in check(str(tmp_path)).findings] == expected


@pytest.mark.parametrize(
    ("topics", "expected"), [(r"a\\.eu\\..+", ["MOM805"]), (r"eu\\.a", ["MOM805"]), ("a.eu.*", [])]
)
def test_a_topic_list_that_names_the_target(topics: str, expected: list[str], tmp_path: Path) -> None:
    write({"mm2.properties": clusters("us", "eu") + flow("us", "eu", f"us->eu.topics = {topics}\n")}, tmp_path)
    assert [finding.code for finding in check(str(tmp_path)).findings] == expected


@pytest.mark.parametrize(("key", "status"), [("a.*.v1", "proved"), ("a.eu.*.v1", "failed")])
def test_a_wildcard_assumes_that_no_topic_names_the_target(key: str, status: str, tmp_path: Path) -> None:
    requirement = f'"{key}": {{publishers: [us], subscribers: [eu], arrives_as: "us.{key}"}}'
    topology = f"momlint: 1\ndeployment: .\ntopics:\n  {requirement}"
    write({"mm2.properties": clusters("us", "eu") + flow("us", "eu"), "topology.yaml": topology}, tmp_path)
    report = check(str(tmp_path))
    assert (report.verdict.status, ("topic-names", 1) in report.verdict.assumptions) == (status, True)
    assert ("No topic's name has the alias of a cluster" in verdict_text(report)) == (status == "proved")


def test_the_identity_policy_needs_two_aliases() -> None:
    broker = read(clusters("a", "b") + IDENTITY + flow("a", "b", "a->b.source.cluster.alias = b\n"))
    assert ([problem.code for problem in broker.problems], accepted(broker)) == (["MOM805"], [])


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("a->b.topics = orders.*  # only these", ["MOM805"]),
        ('a->b.topics = "orders"', ["MOM805"]),
        ("a->b.topics = orders refunds", ["MOM805"]),
        ("a->b.topics = orders;refunds", ["MOM805"]),
        ("a->b.topics = orders , refunds, ", []),
        ("a->b.topics = orders|a b", []),
        ("a->b.topics = orders ?", []),
        ("topics.exclude = secret.* # stays here", ["MOM805"]),
        ("a->b.enabled = true # for now", ["MOM813"]),
        ('a->b.enabled = "true"', ["MOM813"]),
        ("a->b.enabled = yes", ["MOM813"]),
        ("a->b.enabled = TRUE ", []),
        ("a->b.enabled = true \nemit.heartbeats.enabled = false", ["MOM805"]),
        ("b->a.enabled = false # for now", []),
        ("replication.factor = 3 # production", ["MOM813"]),
        ("replication.factor = 3 ", []),
        ("replication.factor = REPLICAS", []),
        ("b.bootstrap.servers = b:9092 # backup", ["MOM813"]),
        ('b.bootstrap.servers = "b:9092,c:9092"', ["MOM813"]),
        ('replication.policy.separator = ""', ["MOM813"]),
        ("replication.policy.separator = _ ", ["MOM813"]),
        (IDENTITY + "replication.policy.separator = _ ", []),
    ],
)
def test_values_as_people_type_them(lines: str, expected: list[str]) -> None:
    """The results follow ``java.util.Properties``, and Kafka's ``ConfigDef`` and ``MirrorMakerConfig``."""
    broker = read(clusters("a", "b") + flow("a", "b", lines + "\n"))
    assert [problem.code for problem in broker.problems] == expected

"""MirrorMaker's topic lists: Java regular expressions, heartbeat topics and internal topics."""

import random
import re
import shutil
import subprocess
from collections import Counter

import pytest

from momlint.base.regex.syntax import Malformed, Unsupported
from momlint.model.bridged.filters import Language
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from tests.readers.inputs.packagings.common import dump, resource
from tests.readers.products.kafka.mirror_flows import IDENTITY, clusters, flow
from tests.support.paths import TESTS
from tests.support.repositories import check, codes, run, verdict, write

REPOSITORIES = TESTS / "readers" / "inputs" / "repositories"
PIECES = r"""a b A 1 - . .* * + ? | ( ) (?: (?! (?= (?i) ^ $ [ ] [^ [a-b] [^a] [\w-] \d \W \. {2} {1,2} {1,} { }
(a|b) (?!ab) ((?!a).)* \Qa.\E \p{Lower} \P{Alpha} \ && a b ."""
ORACLE = """import java.util.regex.*;
public class Oracle {
  public static void main(String[] names) {
    for (var lines = new java.util.Scanner(System.in); lines.hasNextLine(); ) {
      var row = new StringBuilder();
      try {
        var pattern = Pattern.compile(lines.nextLine());
        for (var name : names) row.append(pattern.matcher(name).matches() ? 1 : 0);
      } catch (PatternSyntaxException error) {
        row.append("invalid");
      }
      System.out.println(row);
    }
  }
}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def mirror(there, back, more=""):
    flows = flow("A", "B", f"A->B.topics = {there}\n") + flow("B", "A", f"B->A.topics = {back}\n")
    write({"mm2.properties": (clusters("A", "B") + IDENTITY + flows + more).replace("\\", "\\\\")})


@pytest.mark.slow
@pytest.mark.skipif(shutil.which("javac") is None, reason="needs a Java compiler")
def test_automata_agree_with_java():
    rng = random.Random("java")
    expressions = ["".join(rng.choices(PIECES.split(), k=rng.randint(1, 6))) for _ in range(10_000)]
    names = sorted({"".join(rng.choices("aaabbA1.-", k=rng.randint(1, 4))) for _ in range(150)})
    write({"Oracle.java": ORACLE})
    rows = subprocess.check_output(
        ["java", "-XX:TieredStopAtLevel=1", "Oracle.java", *names], input="\n".join(expressions), text=True
    ).split()
    sets, seen = TopicSets(Language("kafka")), Counter()
    previous, previous_row = whole(sets.language.filter("a*")), [str(int(name[0] == "a")) for name in names]
    for expression, row in zip(expressions, rows, strict=True):
        try:
            pattern = whole(sets.language.filter(f"/{expression}/"))
        except Unsupported:
            continue
        except Malformed:
            assert row == "invalid", expression
            seen["invalid"] += 1
            continue
        assert "".join(str(int(sets.matches(pattern, tuple(name)))) for name in names) == row, expression
        if ("0", "1") in zip(row, previous_row, strict=True):
            assert sets.example(Constrained((previous,), (pattern,))), expression
        previous, previous_row = pattern, row
        seen["matching"] += "1" in row
    assert min(seen["invalid"], seen["matching"]) > 1_500


@pytest.mark.parametrize(
    ("there", "back", "loops"),
    [
        (r"orders-\d+", r"orders-\w{3}", True),
        (r"orders-\d+", "orders-[a-z]+", False),
        ("^(?!eu-).*", "eu-.*", False),
        ("(?!eu-).*", "e.*", True),
        ("(?i)ORDERS", "orders", True),
        ("(ab)+", "a(ba)*", False),
    ],
)
@pytest.mark.slow
def test_opposite_flows_loop_only_if_their_expressions_overlap(there, back, loops):
    mirror(there, back)
    report = check()
    assert codes(report) == ["MOM801 error"] * loops
    assert report.summary.complete
    for finding in report.findings:
        assert all(re.fullmatch(pattern, finding.data["topic"]) for pattern in (there, back))
    write({"imported/topology.yaml": run("import", "mm2.properties")[1]})
    assert codes(check("imported")) == codes(report)


@pytest.mark.parametrize(
    ("topics", "expected"),
    [
        (r"(a)\1", "MOM816 note"),
        (".*(?<!b)", "MOM816 note"),
        (".*a.{20}", "MOM816 note"),
        ("((a{200}){200}){200}", "MOM816 note"),
        ("a{1,3}", "MOM813 error"),
        ("*", "MOM813 error"),
        ("(aa, b)", "MOM801 error"),
        ("(?i)b, AA", "MOM801 error"),
    ],
)
@pytest.mark.slow
def test_unusual_lists(topics, expected):
    mirror(topics, "aa")
    assert codes(check()) == [expected]


def test_an_invalid_expression_in_a_topology_is_reported():
    head = "momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay, syntax: kafka}\n"
    write({"topology.yaml": head + "links: [{from: a, to: b, topics: [{filter: '/(a/'}]}]\n"})
    assert [(finding.code, finding.span.start.line) for finding in check().findings] == [("MOM102", 4)]


@pytest.mark.parametrize("setting", ["emit.heartbeats.enabled", "heartbeats.replication.enabled"])
def test_disabled_heartbeats_do_not_loop(setting):
    for file in (REPOSITORIES / "kafka-heartbeats-pass-filters").glob("*/*"):
        write({file.name: f"{file.read_text()}{setting} = false\n"}, file.parent.name)
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(("more", "expected"), [({}, []), ({"heartbeatConnector": {}}, ["MOM807 error"])])
def test_strimzi_heartbeats_loop_only_with_their_connector(more, expected):
    for here, there in ("ab", "ba"):
        ends = [{"alias": "target", "bootstrapServers": here}, {"alias": "source", "bootstrapServers": there}]
        mirrors = [{"sourceCluster": "source", "topicsPattern": "orders", "sourceConnector": {}, **more}]
        spec = {"connectCluster": "target", "clusters": ends, "mirrors": mirrors}
        write({f"{here}.yaml": dump(resource("kafka.strimzi.io/v1beta2", "KafkaMirrorMaker2", here, spec=spec))})
    assert codes(check()) == expected


def test_internal_topics_depend_on_the_version():
    mirror("audit-internal", "audit-.*")
    assert codes(check()) == ["MOM801 error"]
    write({"topology.yaml": "momlint: 1\nbrokers: {mirror: {config: mm2.properties, version: 3.9}}\n"})
    (finding,) = check().findings
    assert finding.code == "MOM805"
    assert finding.message.endswith("this assumes Kafka 3.9, from the topology file")


def test_an_interceptor_is_not_modelled():
    mirror("a", "b", "B.producer.interceptor.classes = com.example.Router\n")
    assert codes(check()) == ["MOM816 note"]


@pytest.mark.slow
def test_a_connector_parallel_to_a_dedicated_process_is_not_proved():
    mirror("a", "b")
    servers = "source.cluster.bootstrap.servers = A:9092\ntarget.cluster.bootstrap.servers = B:9092\n"
    write({"copy.properties": f"name = copy\nconnector.class = MirrorSourceConnector\ntopics = a\n{IDENTITY}{servers}"})
    assert any("duplicates are not checked" in finding.message for finding in check().findings)

"""After an edit of the network, planned tables give one finding, and ``plan --in-place`` updates them."""

import re
import shlex
from pathlib import Path
from random import Random

import networkx as nx
import pytest
import yaml

import momlint
from bench.topologies.large_shapes import write_shape
from momlint.cli import main
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT, TESTS

pytestmark = pytest.mark.usefixtures("empty_folder")

FILE = Path("t.yaml")
SQUARE = """momlint: 1
brokers: [a, b, c, d]
links: [[a, b], [b, c], [c, d], [d, a], [a, c]]
"""
TOLERATE = "failures:\n  tolerate: single-link\n"


def plan(text, *options):
    FILE.write_text(text)
    assert main(["plan", "--in-place", str(FILE), *options]) == 0
    return FILE.read_text()


def faults(text, **options):
    FILE.write_text(text)
    return [
        finding for finding in momlint.check(FILE, engine="graph", **options).findings if finding.severity != "note"
    ]


@pytest.mark.parametrize("options", [(), ("--names",), ("--output", "t.csv")])
@pytest.mark.parametrize(
    ("before", "after", "severity"),
    [
        (", [a, c]]", "]", "error"),
        ("[a, c]]", "[a, c], [b, d]]", "error"),
        ("[a, c]]", "{between: [a, c], cost: 9}]", "warning"),
        (", d]\nlinks: [[a, b], [b, c], [c, d], [d, a]", "]\nlinks: [[a, b], [b, c]", "error"),
    ],
    ids=["removed link", "new link", "cost", "removed broker"],
)
@pytest.mark.sample(4)
def test_the_help_of_the_one_finding_works(before, after, severity, options):
    (finding,) = faults(plan(SQUARE + TOLERATE, *options).replace(before, after))
    assert (finding.code, finding.severity) == ("MOM411", severity)
    assert main(shlex.split(re.search("`momlint (.*)`", finding.help)[1])) == 0
    assert faults(FILE.read_text()) == []


def test_ignoring_the_finding_shows_those_that_it_replaces():
    text = plan(SQUARE + TOLERATE).replace(", [a, c]]", "]")
    assert {finding.code for finding in faults(text, ignore=["MOM411"])} == {"MOM108", "MOM304"}


@pytest.mark.parametrize(("ignore", "cited"), [([], "MOM411"), (["MOM411"], "MOM304")])
def test_a_failed_requirement_cites_the_finding_that_the_report_shows(ignore, cited):
    topics = "topics: {prices: {publishers: [a], subscribers: [c]}}\n"
    FILE.write_text(plan(SQUARE + topics + TOLERATE).replace(", [a, c]]", "]"))
    (requirement,) = momlint.check(FILE, engine="graph", ignore=ignore).verdict.requirements
    assert requirement.state == "fails"
    assert requirement.reason.endswith(f"({cited})")


def test_a_failover_fault_is_replaced_only_if_a_new_plan_removes_it():
    topics = "topics: {prices: {publishers: [a], subscribers: [c]}}\n"
    text = plan(
        SQUARE + topics + "failures:\n  colours: {green: [], red: [a]}\n  takeover: {a: b}\n  tolerate: single-link\n"
    )
    grown = text.replace("[a, b, c, d]", "[a, b, c, d, e]").replace("subscribers: [c]", "subscribers: [c, e]")
    linked = grown.replace("[a, c]]", "[a, c], [e, c], [e, d]]")
    assert "MOM409" in {finding.code for finding in faults(linked, ignore=["MOM411"])}
    assert {finding.code for finding in faults(linked)} == {"MOM411"}
    assert faults(plan(linked)) == []
    stranded = grown.replace("[a, c]]", "[a, c], [e, a]]")
    assert "MOM409" in {finding.code for finding in faults(stranded)}


def test_a_loop_in_outdated_tables_keeps_its_error():
    topology = yaml.safe_load(plan(SQUARE + TOLERATE))
    topology["links"].append(["b", "d"])
    for at, via in ("ab", "ba"):
        for route in topology["failures"]["recovery"][at]:
            if route["to"] == route["via"] == "c":
                route["via"] = via
    assert {finding.code for finding in faults(yaml.safe_dump(topology))} == {"MOM302", "MOM411"}


def test_an_edited_route_is_not_called_outdated():
    text = plan(SQUARE + TOLERATE).replace("{to: a, via: a", "{to: a, via: d", 1)
    assert [finding.code for finding in faults(text)] == ["MOM304"]


def test_the_users_colour_is_never_removed(run):
    text = plan(SQUARE + "colours: {mine: [a--c]}\n" + TOLERATE).replace(", [a, c]]", "]")
    assert "MOM108" in {finding.code for finding in faults(text)}
    assert run("plan", "--in-place", str(FILE)).code == 2
    assert FILE.read_text() == text


def test_a_plan_without_a_record_loses_the_colours_that_are_named_after_a_removed_link():
    text = re.sub(r"  planned:\n.*\n.*\n", "", plan(SQUARE + "colours: {b: [b]}\n" + TOLERATE))
    colours = yaml.safe_load(plan(text.replace(", [a, c]]", "]")))["colours"]
    assert [*colours] == ["b", "none", "a--b", "b--c", "c--d", "d--a"]


@pytest.mark.parametrize(
    "failures",
    [
        "failures:  # first\n    # second\n    tolerate: single-link  # third\n    colours:\n      x: [a]  # fourth\n",
        "failures: {tolerate: single-link,  # first\n  colours: {x: [a],  # second\n  y: [b]}}  # third\n# fourth\n",
        "colours:  # first\nfailures:  # second\n  recovery:  # third\n  tolerate: single-link  # fourth",
        "colours: {x: [a]}  # first\n# second\nfailures:  # third\n# fourth\n",
    ],
    ids=["block", "flow", "empty entries", "empty section"],
)
def test_comments_stay_and_a_second_plan_changes_nothing(failures):
    text = plan(SQUARE + failures)
    assert sorted(re.findall("# (.*)", text)) == ["first", "fourth", "second", "third"]
    assert plan(text) == text
    assert faults(text) == []


def test_a_comment_stays_with_its_route_or_its_broker():
    text = re.sub(r"(to: (.), via: \2.*)", r"\1  # to \2", plan(SQUARE + TOLERATE), count=2)
    text = plan(text.replace(", [a, c]]", "]"))
    assert re.search(r"# to c\n    a:\n      - \{to: b, via: b.*  # to b\n", text)


def test_the_lines_of_the_first_example_stay():
    text = (CHECKOUT / "examples/first/topology.yaml").read_text()
    assert set(text.splitlines()) <= set(plan(text).splitlines())


@pytest.fixture(scope="module")
def rail(tmp_path_factory):
    file = tmp_path_factory.mktemp("rail") / "topology.yaml"
    file.write_text((TESTS / "journeys/rail/topology.yaml").read_text())
    assert main(["plan", "--in-place", str(file)]) == 0
    return file.read_text()


def edited(text, rng):
    """Add, remove, rename or change one broker, link or colour."""
    link = rng.choice(re.findall(r"  - \{between.*\n", text)[1:])
    number = rng.choice([*range(3, 21), *range(22, 40)])
    broker, left, right, far = (f"r{(number + step - 1) % 40 + 1:02}" for step in (0, -1, 1, rng.randint(3, 17)))

    def with_links(text, *links):
        lines = "".join(f"  - {{between: [{tail}, {head}], latency_ms: 3}}\n" for tail, head in links)
        return text.replace("topics:\n", lines + "topics:\n")

    network, colours, rest = text.partition("colours:\n")
    without_broker = re.sub(rf"  - \{{between.*{broker}.*\n", "", text).replace(f"{broker}, ", "", 1)
    edits = [
        with_links(text, (broker, far)),
        text.replace(link, ""),
        text.replace(link, link.replace("}", f", cost: {rng.randint(2, 5)}}}")),
        text.replace(link, re.sub(r"latency_ms: \d+", f"latency_ms: {rng.randint(1, 40)}", link)),
        with_links(text.replace("r40]", "r40, r41]", 1), ("r41", broker), ("r41", far)),
        with_links(without_broker, (left, right)),
        network.replace(broker, "renamed") + colours + rest,
        f"{network}{colours}  blue: [{rng.choice([broker, f'{broker}--{right}'])}]\n{rest}",
    ]
    return rng.choice(edits)


def meets_its_requirements(text):
    """Follow shortest paths after each failure. A tie goes to the broker that is listed first."""
    topology = yaml.safe_load(text.partition("failures:")[0])
    order = topology["brokers"].index
    links = {"--".join(link["between"]): {"cost": 1, **link} for link in topology["links"]}
    for failed in ([], topology["colours"].get("blue", []), *([name] for name in links)):
        graph = nx.Graph((*link["between"], link) for name, link in links.items() if name not in failed)
        graph.add_nodes_from(topology["brokers"])
        graph.remove_nodes_from(failed)
        if not nx.is_connected(graph):
            return False
        for dest in graph:
            nearer, distances = nx.dijkstra_predecessor_and_distance(graph, dest, weight="cost")
            hops, latency = {dest: 0}, {dest: 0}
            for at in [*distances][1:]:
                hop = min(nearer[at], key=order)
                hops[at], latency[at] = hops[hop] + 1, latency[hop] + graph[at][hop]["latency_ms"]
            if latency["r01"] > 60 or (dest in ("r01", "r21") and max(hops.values()) > 16):
                return False
    return True


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
def test_a_random_edit_of_the_railway(rail, run, seed, record_property):
    text = edited(rail, Random(seed))
    FILE.write_text(text)
    report = run("check", "--engine", "graph", str(FILE)).out
    is_feasible = meets_its_requirements(text)
    record_property("lines", len(report.splitlines()))
    # Each requirement that the new network breaks has its own error, so that report can be longer.
    assert len(report.splitlines()) <= 60 or not is_feasible, report
    codes = re.findall(r"(?m)^(?:error|warning)\[(\w+)", report)
    assert [code for code in codes if code not in ("MOM502", "MOM601", "MOM602")] in ([], ["MOM411"]), report
    text = plan(text)
    assert "  red: [r01--r02]      # the tunnel\n" in text
    assert "  tolerate: single-link   # contract with the operator\n" in text
    assert (momlint.check(FILE, engine="graph").verdict.status == "proved") == is_feasible


def test_a_baseline_with_outdated_tables_does_not_hide_a_later_loss(run):
    text = plan(SQUARE + TOLERATE).replace("[a, c]]", "{between: [a, c], cost: 9}]")
    FILE.write_text(text)
    assert run("baseline", "write", str(FILE), "--output", "known.json").code == 0
    FILE.write_text("# A comment moves every line.\n" + text)
    assert run("check", str(FILE), "--baseline", "known.json", "--fail-on", "warning").code == 0
    FILE.write_text(text.replace("[[a, b], ", "[[b, d], "))
    assert run("check", str(FILE), "--baseline", "known.json").code == 1


@pytest.mark.slow
def test_a_missing_file_of_planned_tables_ends_a_long_check(tmp_path):
    file = write_shape("tables", tmp_path / "backbone", 0.12)
    file.with_name("tables.csv").unlink()
    report = momlint.check(file)
    assert [finding.code for finding in report.findings] == ["MOM102"]
    assert report.proof.questions == 0

"""Test estates with few brokers and many listed topics, against the plain search of the benchmark."""

import cProfile
import pstats
from random import Random

import pytest

from bench.topologies.catalogues import SHAPES, Size, as_text, write
from bench.topologies.plain_catalogue import broken_topics
from momlint.base.access import Access
from momlint.checking import Options
from momlint.checking.adjusting import analyse_input
from momlint.checking.reading import open_bytes
from momlint.rules.interface import FleetServices
from tests.support.budget import seeds
from tests.support.checking import lint_files

pytestmark = pytest.mark.slow

LISTS = ["kafka-lists", "rabbit-lists", "mqtt-lists", "nats-lists"]
#: The codes of a lost message, in normal operation and after a tolerated failure.
LOSSES = {"MOM803", "MOM502"}


def check(estate, folder):
    """Check an estate, without the search for a correction, which would repeat the check many times."""
    file = folder / "topology.yaml"
    file.write_text(as_text(estate))
    opened = open_bytes(file.read_bytes(), str(file), Access.of(str(file)))
    return analyse_input(opened, Options(), FleetServices())


def failing_topics(result):
    requirements = result.proof.requirements
    assert not [record for record in requirements if record.undecided or record.unchecked]
    assert all(record.violated <= LOSSES for record in requirements)
    return {record.topic for record in requirements if record.violated}


def make_one_filter_wrong(estate, random):
    """Misspell the start or the end of a filter, or lengthen it."""
    names = random.choice([link["topics"] for link in estate["links"] if "topics" in link])
    position = random.randrange(len(names))
    name = names[position]
    names[position] = random.choice([name + "x", name[:-1] + "x", name.replace("dc", "cd"), name + "00000"])


@pytest.mark.parametrize("topics", [150, pytest.param(1000, marks=pytest.mark.release)])
@pytest.mark.parametrize("shape", LISTS)
@pytest.mark.parametrize("seed", seeds(1))
def test_exactly_the_topics_of_a_wrong_filter_fail(tmp_path, seed, shape, topics):
    estate = SHAPES[shape](Size(topics=topics, seed=seed))
    make_one_filter_wrong(estate, Random(f"{shape} {seed}"))
    expected = broken_topics(estate)
    assert len(expected) == 1
    assert failing_topics(check(estate, tmp_path)) == expected


def test_a_name_with_the_prefix_of_another_cluster_fails_alone(tmp_path):
    estate = SHAPES["kafka-prefixes"](Size(brokers=8, topics=60))
    name, topic = next((name, topic) for name, topic in estate["topics"].items() if "tolerate" not in topic)
    topic["arrives_as"] = topic["arrives_as"].replace("hub-a", "hub-b")
    assert failing_topics(check(estate, tmp_path)) == {name}


def test_the_default_prefixes_add_no_filter_for_each_topic(tmp_path):
    def exclusions(topics):
        file = write("kafka-prefixes", Size(brokers=8, topics=topics), tmp_path)
        (loaded,) = open_bytes(file.read_bytes(), str(file), Access.of(str(file))).topologies
        return max(sum(entry.deny for entry in link.filters) for link in loaded.topology.links)

    assert exclusions(100) == exclusions(50)


@pytest.mark.parametrize("listed", [["other"], ["west.orders"], ["*"]])
def test_mirrormaker_skips_a_name_with_the_alias_of_its_target_whatever_the_link_lists(tmp_path, listed):
    estate = {
        "routing": {"product": "kafka"},
        "brokers": {"east": {}, "west": {}},
        "links": [{"from": "east", "to": "west", "topics": listed}],
        "topics": {"west.orders": {"publishers": ["east"], "subscribers": ["west"], "arrives_as": "east.west.orders"}},
    }
    (loss,) = [finding for finding in check(estate, tmp_path).findings if finding.code == "MOM803"]
    assert "rename the topic" in loss.help


def test_an_exclusion_stops_only_the_topics_with_its_end(tmp_path):
    estate = SHAPES["kafka-lists"](Size(topics=100))
    link = next(link for link in estate["links"] if link["from"] == "hub-a" and len(link["topics"]) > 6)
    end = link["topics"][0][-1]
    expected = {name for name in link["topics"] if name.endswith(end)}
    link["topics"].insert(0, {"filter": f"*{end}", "deny": True})
    assert failing_topics(check(estate, tmp_path)) == expected


def test_only_the_filter_without_a_topic_is_unused(tmp_path):
    estate = SHAPES["mqtt-lists"](Size(topics=150))
    estate["links"][-1]["topics"].append("dc00/std/retired")
    findings = check(estate, tmp_path).findings
    assert [(finding.code, finding.data["filter"]) for finding in findings] == [("MOM805", "dc00/std/retired")]


def calls_of_check(shape, topics, folder):
    file = write(shape, Size(brokers=8, topics=topics), folder)
    with cProfile.Profile() as profile:
        result = lint_files([str(file)], Options())
    assert not result.findings
    return pstats.Stats(profile).total_calls


@pytest.mark.release
@pytest.mark.parametrize("shape", [*LISTS, "kafka-prefixes", "kafka-regexes", "kafka-members"])
def test_the_calls_of_a_check_grow_with_its_topics_and_no_faster(tmp_path, shape):
    # The first check also imports modules. A catalogue of 300 topics takes other paths than the larger ones.
    calls_of_check(shape, 600, tmp_path)
    small, medium, large = (calls_of_check(shape, topics, tmp_path) for topics in (600, 1200, 1800))
    # With quadratic growth, the second step would be five thirds of the first.
    assert large - medium < 1.2 * (medium - small)

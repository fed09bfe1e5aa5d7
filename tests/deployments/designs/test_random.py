"""Compares random deployments and filters with their designs."""

from itertools import product
from random import Random

import pytest

from momlint.deployments.designs.links import FilterComparison
from momlint.model.topology.resolved import NOWHERE, Link, LinkFilter
from tests.deployments.designs.estates import KINDS, design_of, files_of, generate, make_mistake
from tests.support.budget import SCALE, seeds
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow


def without_replays(report):
    """Return the findings, except the notes that the incoming bridges with a standby get in any version."""
    return [finding for finding in report.findings if (finding.code, finding.severity) != ("MOM804", "note")]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.sample(2)
def test_each_difference_fails_and_most_have_one_finding(kind, tmp_path):
    count, several = 6 * SCALE, {}
    for seed in range(count):
        random = Random(f"{kind} {seed}")
        estate = generate(kind, random)
        design = design_of(estate)
        mistake = make_mistake(estate, random)
        write({"topology.yaml": design, **files_of(estate)}, tmp_path / str(seed))
        report = check(tmp_path / str(seed))
        codes = [finding.code for finding in without_replays(report)]
        assert "MOM855" in codes, (seed, mistake, [finding.message for finding in without_replays(report)])
        assert "MOM902" not in codes
        assert report.verdict.status == "failed"
        if len(codes) > 1:
            several[seed] = mistake, codes
    print(f"{kind}: {count - len(several)} of {count} differences have one finding; {several}")
    assert len(several) <= count // 10


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.sample(2)
def test_no_equivalent_rewrite_has_a_finding(kind, tmp_path):
    for seed in seeds(3):
        random = Random(f"{kind} {seed}")
        estate = generate(kind, random)
        write({"topology.yaml": design_of(estate), **files_of(estate, random)}, tmp_path / str(seed))
        report = check(tmp_path / str(seed))
        assert [finding.message for finding in without_replays(report)] == [], seed
        assert report.verdict.status == "proved"


def matches(pattern, topic):
    """Match lists of levels, as section 4.7 of MQTT 3.1.1 specifies."""
    if pattern == ["#"] or not (pattern or topic):
        return True
    return bool(pattern and topic) and pattern[0] in ("+", topic[0]) and matches(pattern[1:], topic[1:])


def names_of(links, topic):
    names = set()
    for link in links:
        entry = next((entry for entry in link.filters if matches(entry.filter.split("/"), topic.split("/"))), None)
        if entry and not entry.deny:
            names.add(entry.to or entry.add + topic.removeprefix(entry.strip) or topic)
    return names


def random_links(random):
    patterns = ["#", "a/#", "a", "a/+/#", "a/b", "+/b", "b/#", "a/b/#"]
    effects = [{}, {}, {}, {"deny": True}, {"add": "a/"}, {"strip": "a/"}, {"strip": "a/", "add": "a/"}, {"to": "a/b"}]
    links = []
    for _ in range(random.randint(1, 2)):
        chosen = random.sample(patterns, random.randint(1, 3))
        filters = tuple(LinkFilter(NOWHERE, pattern, **random.choice(effects)) for pattern in chosen)
        links.append(Link("link", NOWHERE, 0, 1, filters=filters))
    return links


def test_filters_agree_with_a_list_of_all_short_topics():
    topics = ["/".join(levels) for size in range(1, 5) for levels in product("abx", repeat=size)]
    for seed in seeds(200):
        random = Random(seed)
        first, second = random_links(random), random_links(random)
        comparison = FilterComparison(first, second, "mqtt")
        found = [*comparison.only_first()]
        for unmatched in found:
            assert unmatched.name in names_of(first, unmatched.topic) - names_of(second, unmatched.topic), seed
        assert found or all(names_of(first, topic) <= names_of(second, topic) for topic in topics), seed
        through = comparison.through_both()
        tried = [through[0]] if through else topics
        assert any(names_of(second, name) for topic in tried for name in names_of(first, topic)) == bool(through), seed

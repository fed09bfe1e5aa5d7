"""Tests that the checks of an edit repeat only the topics that it can affect, and give the report of whole checks."""

import json
import random
import shutil

import pytest

from momlint.checking.advice import trials
from momlint.rules.bridged.analyser import BridgedAnalyser
from tests.comparison.estates import compared, text_of
from tests.deployments.changes.effects.histories import commit
from tests.support.budget import seeds
from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.skipif(shutil.which("git") is None, reason="needs git")]

TOPICS = 16
SITES = ["north", "south", "east", "west"]
HUBS = ["hub-a", "hub-b"]


@pytest.fixture
def checked_topics(tmp_path, monkeypatch):
    """Narrow the trials of small files, and return the number of topics in each check."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(trials, "NARROW_FROM", 0)
    monkeypatch.setattr(trials, "NARROW_SHARE", 0.9)
    counts, analyse = [], BridgedAnalyser.analyse

    def counting(self, loaded, request):
        counts.append(len(loaded.topology.topics))
        return analyse(self, loaded, request)

    monkeypatch.setattr(BridgedAnalyser, "analyse", counting)
    return counts


def catalogue(rng):
    """Return links that list their topics, and the topics. Every fourth takes both hubs, and survives either."""
    filters, topics = {}, {}
    for number in range(TOPICS):
        source, target, other = rng.sample(SITES, 3)
        name = f"{source}/t{number}/data"
        topics[name] = {"publishers": [source], "subscribers": [target], "never": [other]}
        hubs = HUBS[:1]
        if number % 4 == 0:
            hubs = HUBS
            topics[name] |= {"tolerate": {"brokers": 1, "among": HUBS}, "duplicates": "allow"}
        for hub in hubs:
            filters.setdefault((source, hub), []).append(name)
            filters.setdefault((hub, target), []).append(name)
    return filters, topics


def save(filters, topics):
    lines = ["momlint: 1", "routing: {product: mosquitto}", f"brokers: {json.dumps(HUBS + SITES)}", "links:"]
    lines += [f"  - {json.dumps({'from': a, 'to': b, 'topics': names})}" for (a, b), names in filters.items()]
    lines += ["topics:", *(f"  {name}: {json.dumps(entry)}" for name, entry in topics.items())]
    write({"topology.yaml": "\n".join(lines) + "\n"})


def drop_filter(filters, topics, rng):
    names = rng.choice([names for names in filters.values() if len(names) > 1])
    names.pop(rng.randrange(len(names)))


def misspell_filter(filters, topics, rng):
    names = rng.choice([*filters.values()])
    position = rng.randrange(len(names))
    names[position] = names[position].replace("data", "dtaa")


def leak_topic(filters, topics, rng):
    name = rng.choice([name for name in topics if ("hub-a", topics[name]["never"][0]) in filters])
    filters["hub-a", topics[name]["never"][0]].append(name)


def widen_filter(filters, topics, rng):
    name = rng.choice([name for name in topics if ("hub-a", topics[name]["never"][0]) in filters])
    filters["hub-a", topics[name]["never"][0]].insert(0, name.split("/")[0] + "/#")


def move_subscriber(filters, topics, rng):
    entry = rng.choice([*topics.values()])
    entry["subscribers"] = sorted(set(SITES).difference(entry["publishers"], entry["subscribers"], entry["never"]))


def make_two_mistakes(filters, topics, rng):
    drop_filter(filters, topics, rng)
    leak_topic(filters, topics, rng)


COSTLY_EDITS = drop_filter, leak_topic, widen_filter, move_subscriber, make_two_mistakes


def edited(edit, seed):
    rng = random.Random(seed)
    filters, topics = catalogue(rng)
    save(filters, topics)
    commit()
    edit(filters, topics, rng)
    save(filters, topics)


@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("run", [check, compared], ids=["alone", "with a base"])
@pytest.mark.parametrize(
    "edit", [misspell_filter, *(pytest.param(edit, marks=pytest.mark.release) for edit in COSTLY_EDITS)]
)
def test_the_report_is_that_of_whole_checks(edit, run, seed, checked_topics, monkeypatch):
    edited(edit, seed)
    narrowed = run()
    monkeypatch.setattr(trials, "NARROW_FROM", TOPICS + 1)
    assert narrowed.verdict.status != "proved"
    assert text_of(narrowed) == text_of(run())


def test_a_base_adds_no_check_of_all_topics_to_those_of_a_plain_check(checked_topics):
    edited(drop_filter, seed=0)
    check()
    plain = [*checked_topics]
    checked_topics.clear()
    assert "every requirement then holds" in text_of(compared())
    assert checked_topics[0] == TOPICS
    assert [count for count in checked_topics if count > 2] == [count for count in plain if count > 2]
    assert len(checked_topics) > len(plain)


def test_a_link_that_renames_topics_needs_whole_checks(checked_topics):
    def with_renaming(filters, topics, rng):
        filters["hub-b", "hub-a"] = [{"filter": "old/#", "strip": "old/"}]
        save(filters, topics)
        commit()
        drop_filter(filters, topics, rng)

    edited(with_renaming, seed=0)
    assert compared().verdict.status == "failed"
    assert set(checked_topics) == {TOPICS}

"""Compares the engines with brute force for custom rules on bridged topologies."""

from __future__ import annotations

import random
import re

import pytest
import yaml

from momlint.analysers.custom_rules.form import RuleSelector
from momlint.lint import Options, lint_bytes, merge
from tests.analysers.bridged.brute import published, random_overlay, random_topic
from tests.analysers.custom_rules.making import policy
from tests.support.budget import ALL

A_BLOCK = 25


def tagged(rng: random.Random) -> tuple[str, dict[str, tuple[list[str], list[str], bool]]]:
    """Generate a tagged topology, and map each topic to (publishers, subscribers, selected by the rule)."""
    text = random_overlay(rng)
    names = re.findall(r"^  (n\d+): \{", text, re.MULTILINE)
    for name in names:
        tags = rng.choice(["eu", "eu", "eu", "us"])
        text = re.sub(rf"^  {name}: \{{", f"  {name}: {{tags: [{tags}], ", text, flags=re.MULTILINE)
    syntax = yaml.safe_load(text)["routing"].get("syntax", "mqtt")
    topics = {}
    for _ in range(rng.randint(1, 3)):
        publishers = rng.sample(names, rng.randint(1, 2))
        subscribers = rng.sample(names, rng.randint(0, 2))
        topics[random_topic(rng, syntax)] = (publishers, subscribers, rng.random() < 0.7)
    text += "topics:\n"
    for name, (publishers, subscribers, chosen) in topics.items():
        lists = f"publishers: [{', '.join(publishers)}], subscribers: [{', '.join(subscribers)}]"
        text += f'  "{name}": {{{lists}, tags: [{"pii" if chosen else "public"}]}}\n'
    return text, topics


@pytest.mark.parametrize("block", range(40 if ALL else 4))
@pytest.mark.parametrize("engine", ["graph", "auto"])
@pytest.mark.slow
@pytest.mark.exhaustive(4)
def test_disallowed_brokers_match_brute_force(engine: str, block: int) -> None:
    seen = set()
    for seed in range(block * A_BLOCK, (block + 1) * A_BLOCK):
        rng = random.Random(f"relayed policies {seed}")
        text, topics = tagged(rng)
        brokers = yaml.safe_load(text)["brokers"]
        outside = {name for name, about in brokers.items() if "eu" not in about["tags"]}
        expected: dict[str, set[str]] = {}
        unsure = False
        for name, (publishers, subscribers, chosen) in topics.items():
            if not chosen:
                continue
            for broker in outside & {*publishers, *subscribers}:
                expected.setdefault(broker, set()).add(name)
            for origin in set(publishers) - outside:
                found = published(text, origin, name)
                # Brute force is incomplete for growing topics and for very many copies.
                unsure |= found.grows or found.many
                for broker, _ in found.arrivals:
                    if broker in outside:
                        expected.setdefault(broker, set()).add(name)
        own = policy("stays-within", topics=RuleSelector(tags=("pii",)), brokers=RuleSelector(tags=("eu",)))
        options = Options(engine=engine, select=("ACME",), policies=(own,))  # type: ignore[arg-type]
        report = merge([lint_bytes(text.encode(), "estate.yaml", options)], options)
        if unsure or report.summary.undecided:
            seen.add("unsure")
            continue
        reported = {
            str(finding.data["broker"]): set(finding.affected.topics) for finding in report.findings if finding.affected
        }
        assert len(reported) == len(report.findings), (seed, text)
        assert set(reported) == set(expected), (seed, text)
        for broker, names in reported.items():
            assert names == expected[broker], (seed, broker, text)
        seen.add("outside" if expected else "inside")
        for finding in report.findings:
            walk = finding.witness.walk if finding.witness is not None else ()
            assert (not walk and finding.witness is None) or (
                walk[0] not in outside and walk[-1] == finding.data["broker"]
            ), (seed, text)
    assert {"outside", "inside"} <= seen


def test_unsupported_checks_are_undecided() -> None:
    text, _ = tagged(random.Random(3))
    for own in (policy("survives", links_fail=1), policy("hops-within", at_most=1)):
        options = Options(select=("ACME",), policies=(own,))
        assert merge([lint_bytes(text.encode(), "estate.yaml", options)], options).summary.undecided >= 1

"""Compares random designs with real brokers in four phases: normal, a failure, its repair, and another failure."""

from collections import defaultdict
from itertools import product

import pytest

import momlint
from tests.brokers.repairs import Design, Network
from tests.support.budget import ALL

pytestmark = pytest.mark.slow


class Observations:
    """The losses of a running design. `wrong` holds the disagreements with `check`."""

    def __init__(self, network, proved):
        self.wrong = []
        #: The lost topics, by the hub that was down. None stands for all brokers being up.
        self.lost = defaultdict(set)
        self._network, self._proved = network, proved

    def observe(self, state, failed):
        """Publish every topic in the current state, and return the number of topics that were never lost before."""
        lost = self._network.lost(self._proved)
        self.wrong += [f"{topic} is proved, but lost in {state}" for topic in sorted(lost & self._proved)]
        new = lost.difference(*self.lost.values())
        self.lost[failed] |= lost
        return len(new)

    def look_for_loss(self, design, topic, failures):
        """Put the connections of a topic's ends at each of their places, until it is lost in one of some failures."""
        network, ends = self._network, design.routes[topic]
        for failed, places in product(failures, product(*map(design.places_of, ends))):
            if any(topic in self.lost[hub] for hub in failures):
                return
            for end, place in zip(ends, places, strict=True):
                if place is not None:
                    network.stop(end)
                    network.start(end, place)
            network.wait_for_links()
            if failed:
                network.stop(failed)
            self.observe(f"the state with {ends} at {places}, and without {failed}", failed)
            if failed:
                network.start(failed)
        if not any(topic in self.lost[hub] for hub in failures):
            self.wrong.append(f"{topic} fails the check, but arrives in each state without one of {failures}")


def compare(design, folder):
    """Return the disagreements between `check` and the brokers, and the numbers of routes that were observed."""
    report = momlint.check_text(design.text(), engine="graph")
    states = {entry.topic: entry.state for entry in report.verdict.requirements}
    assert set(states.values()) <= {"holds", "fails"}, [finding.message for finding in report.findings]
    proved = {topic for topic in design.routes if states[topic] == "holds"}
    counts = {"proved": len(proved), "failing": len(design.routes) - len(proved)}
    first, second = design.failures
    with Network(design, folder) as network:
        seen = Observations(network, proved)
        counts["normal"] = seen.observe("normal operation", None)
        network.stop(first)
        counts["failure"] = seen.observe("the first failure", first)
        network.start(first)
        counts["repair"] = seen.observe("the state after the repair", None)
        network.stop(second)
        counts["second failure"] = seen.observe("the second failure", second)
        network.start(second)
        for topic in sorted(design.routes.keys() - proved):
            seen.look_for_loss(design, topic, failures_named(report, design, topic))
    return seen.wrong, counts


def failures_named(report, design, topic):
    """Return the failed hubs that the findings about a topic name, or all if another topic's finding stands for it."""
    named = []
    for finding in report.findings:
        if finding.severity == "error" and finding.affected and topic in finding.affected.topics:
            named.append(finding.witness.cut[0] if finding.witness.cut else None)
    return [*dict.fromkeys(named)] or [None, *design.failing]


@pytest.mark.parametrize("seed", range(50 if ALL else 2))
@pytest.mark.parametrize("broker", ["mosquitto", "nats"])
def test_no_proved_route_is_lost_and_each_failing_route_is(broker, seed, tmp_path):
    wrong, _ = compare(Design(broker, seed), tmp_path)
    assert wrong == []

"""Compares random designs with real brokers in normal operation, in failures and after their repair."""

import random
from collections import defaultdict
from itertools import cycle, product

import pytest

import momlint
from tests.brokers.nats_repairs import NatsServers
from tests.brokers.repairs import Design, Network
from tests.deployments.designs.kind_estates import ClusteredEstate, design_of, topology_text
from tests.reference.nats import faults_of
from tests.support.budget import seeds
from tests.support.repositories import check, write
from tests.support.verdicts import own_severity

pytestmark = pytest.mark.slow

#: A finding about NATS counts as not produced after this many further failures and repairs.
_MAX_STEPS = 100
_MAX_ATTEMPTS = 5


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
    states = {entry.topic: entry.apart_from_duplicates().state for entry in report.verdict.requirements}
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
        if own_severity(finding) == "error" and finding.affected and topic in finding.affected.topics:
            named.append(finding.witness.cut[0] if finding.witness.cut else None)
    return [*dict.fromkeys(named)] or [None, *design.failing]


@pytest.mark.parametrize("seed", seeds(2))
def test_no_proved_route_is_lost_and_each_failing_route_is(seed, tmp_path):
    wrong, _ = compare(Design(seed), tmp_path)
    assert wrong == []


class NatsObservations:
    """The losses and duplicates of a running NATS design, compared with the `report` about it."""

    def __init__(self, servers, report):
        states = {entry.topic: entry.apart_from_duplicates().state for entry in report.verdict.requirements}
        self.undecided = {subject for subject, state in states.items() if state not in ("holds", "fails")}
        self.proved = {subject for subject, state in states.items() if state == "holds"}
        self.failing = states.keys() - self.proved - self.undecided
        self.expects_duplicates = any(finding.code in ("MOM801", "MOM804") for finding in report.findings)
        self.wrong, self.lost, self.duplicated = [], set(), set()
        self.states = 0
        self._servers = servers

    @property
    def unproduced(self):
        """Return the findings that the servers have not shown yet."""
        return sorted(self.failing - self.lost) + ["duplicates"] * (self.expects_duplicates and not self.duplicated)

    def observe(self, state):
        copies = self._servers.copies(self.proved)
        lost = {subject for subject, count in copies.items() if count == 0}
        duplicated = {subject for subject, count in copies.items() if count > 1}
        where = f"{state}, with the leaf nodes at {self._servers.hubs_in_use()}"
        self.wrong += [f"{subject} is proved, but lost {where}" for subject in sorted(lost & self.proved)]
        if not self.expects_duplicates:
            self.wrong += [f"{subject} is duplicated {where}" for subject in sorted(duplicated)]
        self.lost |= lost
        self.duplicated |= duplicated
        self.states += 1

    def go_through(self, estate, draw):
        """Observe a failure, its repair and the cut. Then go on at random while a finding has not been produced."""
        self.observe("in normal operation")
        self.fail_and_repair(draw.choice(estate.failing))
        self.cut_and_repair()
        hubs = cycle(estate.failing)
        for _ in range(_MAX_STEPS):
            if self.wrong or not self.unproduced:
                return
            if draw.random() < 0.5:
                self._servers.pick_again()
                self.observe("in normal operation")
            if draw.random() < 0.5:
                self.fail_and_repair(next(hubs))
            else:
                self.cut_and_repair()

    def fail_and_repair(self, hub):
        self._servers.stop(hub)
        self.observe(f"without {hub}")
        self._servers.start(hub)
        self.observe(f"after the repair of {hub}")

    def cut_and_repair(self):
        with self._servers.with_cut():
            self.observe("while the link is cut")
        self.observe("after the repair of the link")


def nats_report(estate):
    """Check the design of an estate. Check its files instead if a design cannot state their permissions."""
    write(estate.files(), "deploy")
    sections = estate.sections_for_files("deploy") if estate.strict_servers else design_of(estate)
    write({"topology.yaml": topology_text(sections, estate.requirements)})
    return check("topology.yaml")


@pytest.mark.usefixtures("repository", "without_causes")
@pytest.mark.parametrize("seed", seeds(2))
def test_nats_clusters_lose_only_the_failing_routes(seed, tmp_path, record_property):
    """The servers pick their hubs and gateways themselves. From seed 60 on, one hub has other permissions."""
    estate, draw = ClusteredEstate(seed, most_servers=12), random.Random(seed)
    if seed >= 60:
        estate.strict_servers = draw.choice([estate.clusters[name] for name in estate.hubs])[-1:]
    report = nats_report(estate)
    for attempt in range(_MAX_ATTEMPTS):
        folder = tmp_path / f"attempt-{attempt}"
        folder.mkdir()
        with NatsServers(estate, folder) as servers:
            seen = NatsObservations(servers, report)
            seen.go_through(estate, draw)
        # A missed hub is a failure that the design does not declare, so it can explain a loss.
        if not (seen.wrong and servers.has_missed_a_hub()):
            break
    record_property("repeats", attempt)
    for name in ("proved", "failing", "undecided", "unproduced"):
        record_property(name, len(getattr(seen, name)))
    record_property("servers", len(estate.brokers))
    record_property("states", seen.states)
    record_property("duplicates", int(seen.expects_duplicates))
    assert seen.wrong == []
    assert not seen.undecided
    if seen.unproduced:
        failing, has_duplicates = faults_of(estate)
        assert {*seen.unproduced} <= {*failing, *["duplicates"] * has_duplicates}
        pytest.xfail(f"the reference confirms {seen.unproduced}, but the servers never made the picks for that")

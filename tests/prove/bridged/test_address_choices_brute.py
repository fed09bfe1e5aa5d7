"""Compares random Mosquitto deployments with replicas against an enumeration of every pick of every bridge."""

import json
import random
from collections import Counter
from itertools import product
from math import prod
from typing import NamedTuple

import pytest

import momlint
from momlint.prove.bridged.failures import survival
from momlint.prove.bridged.loops import search
from tests.prove.bridged.certifying import certify
from tests.support.budget import seeds
from tests.support.repositories import run, write

TOPICS = ("a", "b")


class Bridge(NamedTuple):
    """A connection of the broker `owner`, which reaches any one of `targets`."""

    owner: str
    targets: tuple[str, ...]
    direction: str
    topics: tuple[str, ...]


class Deployment(NamedTuple):
    files: dict[str, str]
    brokers: list[str]
    bridges: list[Bridge]
    publishers: list[str]
    subscribers: list[str]
    never: list[str]
    tolerates: bool


def generate(seed):
    chance = random.Random(seed)
    while True:
        deployment = _candidate(chance)
        if 2 <= prod(len(bridge.targets) for bridge in deployment.bridges) <= 128:
            return deployment


def _candidate(chance):
    counts = {"r": chance.choice((2, 2, 3)), "s": chance.choice((1, 2)), "j": 1}
    counts |= {f"e{number}": 1 for number in range(chance.randint(2, 4))}
    members = {
        name: [f"{name}-{n + 1}" for n in range(count)] if count > 1 else [name] for name, count in counts.items()
    }
    hosts = members | {f"app-{replica}": [replica] for own in members.values() if own[1:] for replica in own}
    files, services, bridges = {}, {}, []
    for name, own in members.items():
        if name == "j":
            # This broker joins some or all of the replicas of `r`.
            wanted = [(f"app-{replica}", "both", TOPICS) for replica in members["r"] if chance.random() < 0.9]
        else:
            choices = {"r": ["s"], "s": ["r", "j"]}.get(name, ["r", "r", "r", "s", "app-r-2", "e0"])
            count = chance.choice({"r": (0, 0, 0, 1), "s": (0, 1)}.get(name, (1, 1, 1, 2)))
            directions, topics = ("in", "out", "both", "both", "both"), (TOPICS, TOPICS, TOPICS, ("a",), ("b",))
            wanted = [(chance.choice(choices), chance.choice(directions), chance.choice(topics)) for _ in range(count)]
        lines = ["listener 1883", "allow_anonymous true"]
        for number, (host, direction, topics) in enumerate(entry for entry in wanted if entry[0] != name):
            lines += [f"connection c{number}", f"address {host}", *(f"topic {topic}/# {direction}" for topic in topics)]
            bridges += [Bridge(broker, tuple(hosts[host]), direction, topics) for broker in own]
        files[f"{name}.conf"] = "\n".join(lines) + "\n"
        mount = f"./{name}.conf:/mosquitto/config/mosquitto.conf"
        services[name] = {"image": "eclipse-mosquitto:2", "scale": len(own), "volumes": [mount]}
    brokers = [broker for own in members.values() for broker in own]
    clients = [*(name for name in counts if name.startswith("e")), "j", "r-2"]
    publishers, subscribers = (chance.sample(clients, chance.randint(1, 3)) for _ in range(2))
    never = [broker for broker in chance.sample(brokers, 1) if broker not in (*publishers, *subscribers)]
    entry = {"publishers": publishers, "subscribers": subscribers} | ({"never": never} if never else {})
    topology = {"momlint": 1, "deployment": ".", "topics": {"a/#": entry}}
    tolerates = chance.random() < 0.25
    if tolerates:
        topology["failures"] = {"tolerate": {"brokers": 1}}
    files["compose.yaml"] = json.dumps({"name": "app", "services": services}, indent=1)
    files["topology.yaml"] = json.dumps(topology, indent=1)
    return Deployment(files, brokers, bridges, publishers, subscribers, never, tolerates)


def copies(deployment, picks, topic, source):
    """Count the copies of a message at each broker, and return whether it loops."""
    arcs = []
    for number, (bridge, target) in enumerate(zip(deployment.bridges, picks, strict=True)):
        if topic in bridge.topics and target is not None:
            arcs += [(number, bridge.owner, target)] * (bridge.direction != "in")
            arcs += [(number, target, bridge.owner)] * (bridge.direction != "out")
    reached, loops, waiting = Counter(), False, [(source, ())]
    while waiting:
        broker, path = waiting.pop()
        reached[broker] += 1
        for arc in arcs:
            if arc[1] == broker and not (path and path[-1][0] == arc[0]):
                loops |= arc in path
                waiting += [(arc[2], (*path, arc))] * (arc not in path and reached[broker] < 50)
    return reached, loops


def expected(deployment):
    """Return the codes of the faults that some combination of picks has in normal operation."""
    faults = set()
    for picks in product(*(bridge.targets for bridge in deployment.bridges)):
        for topic, source in product(TOPICS, deployment.brokers):
            reached, loops = copies(deployment, picks, topic, source)
            faults.update(["MOM801"] * loops, ["MOM804"] * (max(reached.values()) > 1))
            if topic == "a" and source in deployment.publishers:
                faults.update("MOM803" for broker in deployment.subscribers if not reached[broker])
                faults.update("MOM819" for broker in deployment.never if reached[broker])
    return faults


def loses_after_a_failure(deployment):
    """Return whether a route between working brokers is lost when one broker fails and its clients pick others."""
    for failed in deployment.brokers:
        working = [
            [target for target in bridge.targets if failed not in (target, bridge.owner)] or [None]
            for bridge in deployment.bridges
        ]
        for picks, source in product(product(*working), {*deployment.publishers} - {failed}):
            reached, _ = copies(deployment, picks, "a", source)
            if not all(reached[broker] for broker in deployment.subscribers if broker != failed):
                return True
    return False


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize(("is_reduced", "engine"), [(False, "auto"), (True, "graph")])
def test_the_verdict_covers_every_combination_of_picks(seed, is_reduced, engine, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    if is_reduced:
        monkeypatch.setattr(search, "REDUCE_FROM", 0)
        monkeypatch.setattr(survival, "PRUNE_FROM", 0)
    deployment = generate(seed)
    write(deployment.files)
    report = momlint.check(".", engine=engine)
    found = {finding.code for finding in report.findings if "failed" not in finding.data}
    faults = expected(deployment)
    assert found.isdisjoint({"MOM901", "MOM902"})
    # A loop hides the duplicates of its own connections.
    compared = {"MOM801", "MOM803", "MOM819"} | (set() if "MOM801" in faults else {"MOM804"})
    assert found & compared == faults & compared
    if deployment.tolerates and "MOM803" not in faults:
        assert ("MOM502" in {finding.code for finding in report.findings}) == loses_after_a_failure(deployment)
    if not faults and not deployment.tolerates:
        assert certify(".") == 0
        assert run("verify", "proof.cert")[0] == 0

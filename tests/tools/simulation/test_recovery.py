"""Tests PCRT, OSPF and RRL simulations against worked examples and the static verdicts."""

from __future__ import annotations

import json
from itertools import pairwise
from pathlib import Path
from random import Random
from xml.etree import ElementTree

import networkx as nx
import pytest

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.cli import main
from momlint.tools.simulation.recovery import (
    LARGEST,
    PROTOCOLS,
    OspfRouter,
    PcrtRouter,
    RecoveryOutcome,
    RecoverySimulation,
    computing_time,
    is_newer,
    layers_of,
    recover,
)
from momlint.tools.simulation.routers import SimulatedTopology, shortest_hops, topology_of
from momlint.tools.simulation.scripts import FailingElement, Incident, read_faults, wait_until
from tests.support.budget import SCALE, seeds
from tests.support.paths import CHECKOUT

SIX = CHECKOUT / "examples" / "topologies" / "simulation" / "six-brokers.yaml"
SVG_TEXT = "{http://www.w3.org/2000/svg}text"
DETOUR = (0, 1, 5, 4, 2)


def topology(text: str | bytes) -> SimulatedTopology:
    (loaded,) = open_bytes(text.encode() if isinstance(text, str) else text, "it.yaml", Access(None)).topologies
    return topology_of(loaded, colours=True)


def six() -> SimulatedTopology:
    return topology(SIX.read_bytes())


def runs(script: str, until: float, count: int, protocol: str) -> list[RecoveryOutcome]:
    of = six()
    faults, problems = read_faults(script, of.elements())
    assert not problems
    return [recover(of, protocol, faults, until, seed) for seed in range(count)]


def test_without_a_failure_every_packet_takes_two_hops() -> None:
    """Packets leave at times 0 to 19. A hop takes 0.1, plus at most 0.02 behind a heartbeat."""
    for protocol in PROTOCOLS:
        (outcome,) = runs("", 20.0, 1, protocol)
        # The run ends before the packet at 20.0 is sent.
        assert (outcome.sent, len(outcome.arrivals), outcome.under_way) == (20, 20, 0)
        assert outcome.path_hops == {2: 20}
        assert all(0.2 - 1e-9 <= arrival.latency <= 0.2 + 2 * 0.02 + 1e-9 for arrival in outcome.arrivals)
        assert sum(outcome.lost.values()) == outcome.false_alarms == 0


@pytest.mark.parametrize(
    ("script", "until", "fail", "heal"), [("short-outage", 80.0, 30.0, 60.0), ("long-outage", 150.0, 50.0, 100.0)]
)
@pytest.mark.slow
@pytest.mark.sample(1)
def test_example_failure_scripts(script: str, until: float, fail: float, heal: float) -> None:
    """PCRT converges sooner than OSPF at the same detection time and loses fewer packets; the detour is 1-2-6-5-3."""
    text = (SIX.parent / f"{script}.txt").read_text(encoding="utf-8")
    for pcrt, ospf in zip(runs(text, until, 5, "pcrt"), runs(text, until, 5, "ospf"), strict=True):
        for outcome in (pcrt, ospf):
            down, up = outcome.converged
            assert (down.at, up.at) == (fail, heal)
            assert None not in (down.detected, down.all_agree, down.first_delivery, up.detected, up.first_delivery)
            assert 3.0 <= down.detected - fail <= 4.1  # four intervals after the last heartbeat
            paths = {
                path: [arrival.sent_at for arrival in outcome.arrivals if arrival.path == path]
                for path in ((0, 1, 2), DETOUR)
            }
            assert sum(map(len, paths.values())) == len(outcome.arrivals)
            assert fail < min(paths[DETOUR]) < max(paths[DETOUR]) < heal + 6
            assert outcome.arrivals[-1].path == (0, 1, 2)
            assert sum(outcome.lost.values()) == outcome.lost["dead_link"] == outcome.sent - len(outcome.arrivals)
        assert pcrt.converged[0].detected == ospf.converged[0].detected
        for of_pcrt, of_ospf in zip(pcrt.converged, ospf.converged, strict=True):
            assert of_pcrt.all_agree < of_ospf.all_agree
            assert of_pcrt.first_delivery <= of_ospf.first_delivery
        assert sum(pcrt.lost.values()) <= sum(ospf.lost.values())
    losses = {
        protocol: sum(sum(result.lost.values()) for result in runs(text, until, 20, protocol))
        for protocol in ("pcrt", "ospf")
    }
    assert losses["pcrt"] < losses["ospf"]


@pytest.mark.slow
def test_rrl_reroutes_without_notices() -> None:
    for outcome in runs("at 30 fail 2--3\n", 80.0, 3, "rrl"):
        assert {arrival.path for arrival in outcome.arrivals} == {(0, 1, 2), DETOUR}
        # heartbeats on seven links, in both directions
        assert outcome.control_bits == pytest.approx(80 * 14 * 200, rel=0.05)


def test_spf_computation_time() -> None:
    """For 24 nodes, the formula gives 0.00142 + 0.02347 s."""
    assert computing_time(24) == pytest.approx(0.02489, abs=1e-5)


def test_sequence_numbers_wrap_around() -> None:
    """Number 1 follows the largest number, but naive comparison treats it as older."""
    assert is_newer(1, LARGEST, naive=False)
    assert not is_newer(LARGEST, 1, naive=False)
    assert not is_newer(1, LARGEST, naive=True)
    assert is_newer(7, 7 - 1, naive=False)
    assert not is_newer(7, 7, naive=False)
    assert not is_newer(6, 7, naive=False)


def alarms_and_delay(adaptive: bool, loss: float) -> tuple[int, list[float]]:
    """Return the false alarms and the detection delays of a failure at time 100, over ten seeds."""
    text = SIX.read_text(encoding="utf-8").replace("buffer: 10}", f"buffer: 10, loss: {loss}}}")
    text = text.replace("ack_timeout: 2}", f"ack_timeout: 2, adaptive: {'true' if adaptive else 'false'}}}")
    of = topology(text)
    faults, _ = read_faults("at 100 fail 2--3", of.elements())
    outcomes = [recover(of, "pcrt", faults, 130.0, seed) for seed in range(10)]
    delays = [result.converged[0].detected for result in outcomes]
    return sum(result.false_alarms for result in outcomes), [delay - 100 for delay in delays if delay is not None]


@pytest.mark.slow
def test_timers_that_adapt() -> None:
    """Adaptive timers detect failures sooner on clean links and raise fewer false alarms on lossy ones."""
    alarms, fixed = alarms_and_delay(False, 0.0)
    adaptive_alarms, adaptive = alarms_and_delay(True, 0.0)
    assert alarms == adaptive_alarms == 0
    assert max(adaptive) < min(fixed)
    # Two heartbeats after the last one, which came up to one before the failure.
    assert all(1.0 <= delay <= 2.1 for delay in adaptive)
    assert alarms_and_delay(True, 0.2)[0] < alarms_and_delay(False, 0.2)[0] / 2


@pytest.mark.parametrize(("wrap", "unknown"), [("serial", []), ("naive", [255, 257, 259])])
@pytest.mark.slow
def test_after_the_largest_sequence_number(wrap: str, unknown: list[int]) -> None:
    """A link flaps until the sequence numbers wrap around at the 255th change.

    With serial comparison, all brokers agree after each change. With naive comparison, they miss every later failure
    and are right only after recoveries.
    """
    text = SIX.read_text(encoding="utf-8").replace("ack_timeout: 2}", f"ack_timeout: 2, wrap: {wrap}}}")
    faults = [Incident(10.0 * n, n % 2 == 1, FailingElement(True, 1), "2--3", n) for n in range(1, 261)]
    outcome = recover(topology(text), "pcrt", faults, 2610.0, 0)
    assert [n for n, convergence in enumerate(outcome.converged, 1) if convergence.all_agree is None] == unknown


def random_topology(seed: int) -> tuple[str, list[tuple[int, int, int]]]:
    """Generate a connected topology of 4 to 8 brokers with traffic between all pairs. Return its text and links."""
    random = Random(seed)
    n = random.randint(4, 8)
    links = [(random.randrange(broker), broker) for broker in range(1, n)]
    links += [(a, b) for a in range(n) for b in range(a + 1, n) if (a, b) not in links and random.random() < 0.3]
    costed = [(a, b, random.choice([1, 1, 2, 3])) for a, b in links]
    lines = ["momlint: 1", f"brokers: {{{', '.join(f'b{broker}: ' for broker in range(n))}}}", "links:"]
    lines += [f"  - {{between: [b{a}, b{b}], cost: {cost}}}" for a, b, cost in costed]
    every = ", ".join(f"b{broker}" for broker in range(n))
    lines += [f"topics: {{t: {{publishers: [{every}], subscribers: [{every}]}}}}"]
    lines += ["failures: {tolerate: {links: 1}}"]
    lines += [
        "simulation: {unit: s, links: {rate_bits: 1000000}, traffic: [{topic: t, interval: 2, packet_bits: 100}]}"
    ]
    return "\n".join(lines) + "\n", costed


@pytest.mark.parametrize("first", range(0, 20 * SCALE, 20))
@pytest.mark.slow
def test_converged_paths_follow_the_planned_tables(first: int) -> None:
    """After a random link fails or recovers, PCRT packets follow the planned path. networkx confirms that the path is
    cheapest.

    OSPF computes the same paths, because both break ties by broker order.
    """
    for seed in range(first, first + 20):
        text, costed = random_topology(seed)
        of = topology(text)
        link = Random(seed).randrange(len(costed))
        faults = [
            Incident(20.0, True, FailingElement(True, link), "it", 1),
            Incident(60.0, False, FailingElement(True, link), "it", 2),
        ]
        # Each interval starts after convergence and ends before the next incident.
        for protocol in ("pcrt", "ospf"):
            outcome = recover(of, protocol, faults, 100.0, seed)
            for begin, end, down in ((0.0, 19.0, None), (32.0, 59.0, link), (72.0, 99.0, None)):
                graph = nx.Graph()
                graph.add_nodes_from(range(of.n))
                kept = [link for number, link in enumerate(costed) if number != down]
                graph.add_weighted_edges_from(kept)
                colour = next(
                    candidate for candidate in of.colours if candidate.down == (frozenset() if down is None else {down})
                )
                settled = [arrival for arrival in outcome.arrivals if begin <= arrival.sent_at <= end]
                pairs = {(arrival.path[0], arrival.path[-1]) for arrival in settled}
                reachable = {(a, b) for a in graph for b in nx.node_connected_component(graph, a) if a != b}
                assert pairs == reachable
                for path in {arrival.path for arrival in settled}:
                    walk = [path[0]]
                    while walk[-1] != path[-1]:
                        walk.append(colour.hops[path[-1]][walk[-1]])
                    assert tuple(walk) == path
                    cost = sum(graph.edges[tail, other]["weight"] for tail, other in pairwise(path))
                    assert cost == nx.dijkstra_path_length(graph, path[0], path[-1])


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
def test_all_brokers_eventually_agree(seed: int) -> None:
    """Brokers converge after several random failures and recoveries, even with 10% packet loss."""
    text, costed = random_topology(seed)
    of = topology(text.replace("rate_bits: 1000000", "rate_bits: 1000000, loss: 0.1"))
    random = Random(seed)
    faults = []
    for element in random.sample([*(FailingElement(True, n) for n in range(len(costed))), FailingElement(False, 0)], 3):
        begin = round(random.uniform(5, 30), 2)
        faults.append(Incident(begin, True, element, "it", 1))
        faults.append(Incident(begin + round(random.uniform(0.5, 20), 2), False, element, "it", 1))
    faults.sort(key=lambda fault: fault.at)
    running = RecoverySimulation(of, "pcrt", faults, seed)
    # Lossy links cause false alarms, so wait for a moment at which every broker is right.
    for until in range(90, 400, 5):
        running.run(float(until))
        routers = [router for router in running.routers if isinstance(router, PcrtRouter)]
        if all(router.view() == frozenset() and router.colour == 0 for router in routers):
            return
    pytest.fail(f"they still disagree: {[(r.me, r.view(), r.colour) for r in routers]}")


@pytest.mark.slow
def test_shortest_hops_match_the_planner() -> None:
    """The routers compute the same next hops as the planner for every single link failure."""
    for seed in range(20):
        of = topology(random_topology(seed)[0])
        for colour in of.colours:
            assert shortest_hops(of, colour.down) == colour.hops


@pytest.mark.slow
def test_layers_avoid_their_safe_elements() -> None:
    """Each layer connects all brokers without using its safe links or transiting its safe brokers."""
    for seed in range(20):
        text, costed = random_topology(seed)
        of = topology(text)
        layers = layers_of(of, 6)
        graph = nx.Graph((a, b) for a, b, _ in costed)
        cuts = set(nx.articulation_points(graph))
        assert not any(layers.broker[broker] for broker in cuts)
        bridges = set(map(frozenset, nx.bridges(graph)))
        assert not any(layers.link[n] for n, (a, b, _) in enumerate(costed) if {a, b} in bridges)
        for layer in range(1, 7):
            safe = {broker for broker in range(of.n) if layers.broker[broker] == layer}
            without = {frozenset(costed[n][:2]) for n in range(len(costed)) if layers.link[n] == layer}
            for source in range(of.n):
                for dest in set(range(of.n)) - {source}:
                    walk = [source]
                    while walk[-1] != dest:
                        walk.append(layers.hops[layer][dest][walk[-1]])
                        assert len(walk) <= of.n
                    assert not safe & set(walk[1:-1])
                    assert not without & set(map(frozenset, pairwise(walk)))


@pytest.mark.slow
def test_a_full_queue_loses_packets() -> None:
    """At twice the link capacity, about half of the packets are lost and the rest wait in a queue of ten."""
    text = SIX.read_text(encoding="utf-8").replace("interval: 1}", "interval: 0.05}")
    outcome = recover(topology(text), "ospf", [], 50.0, 0)
    assert 0.45 < outcome.lost["queue"] / outcome.sent < 0.55
    # On each of the two links, a packet can wait behind eleven others and some hellos.
    assert 1.0 < max(arrival.latency for arrival in outcome.arrivals) < 2.5


def test_a_broker_fails() -> None:
    """The failure of broker 2 partitions the network, so OSPF has no route."""
    of = six()
    fault = Incident(20.0, True, FailingElement(False, 1), "2", 1)
    running = RecoverySimulation(of, "ospf", [fault], 0)
    outcome = running.run(60.0)
    assert outcome.lost["no_route"] > 0  # 1 and 4 have no other path
    routers = [router for router in running.routers if isinstance(router, OspfRouter) and router.alive]
    assert {
        router.installed & frozenset(of.links_of(0) + of.links_of(3)) for router in routers if router.me in (0, 3)
    } == {frozenset({0, 6})}


@pytest.mark.slow
@pytest.mark.parametrize("script", ["short-outage", pytest.param("long-outage", marks=pytest.mark.release)])
def test_the_command(script: str, capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    arguments = ["simulate", str(SIX), "--failures", str(SIX.parent / f"{script}.txt"), "--until", "80"]
    assert main([*arguments, "-f", "json"]) == 0
    text = capsys.readouterr().out
    protocols = json.loads(text)["protocols"]
    assert list(protocols) == ["pcrt", "ospf", "rrl"]
    for found in protocols.values():
        assert found["sent"] == 80
        assert found["received"] + sum(found["lost"].values()) + found["under_way"] == 80
        assert set(found["latency"]) == {"median", "p99", "max"}
        assert len(found["series"]) == found["received"] == sum(found["path_hops"].values())
        assert found["control_bits"] > 0
    assert main([*arguments, "-f", "json"]) == 0
    assert capsys.readouterr().out == text
    plot = tmp_path / "plot.svg"
    assert main([*arguments, "--plot", str(plot)]) == 0
    shown = capsys.readouterr().out
    assert "fail 2--3" in shown
    words = {"".join(node.itertext()).strip() for node in ElementTree.parse(plot).getroot().iter(SVG_TEXT)}
    assert {"sent at; a cross marks a lost packet", "latency", "fail 2--3", "link load, %", "1->2", "6->5"} <= words
    assert main([*arguments, "--protocol", "rrl,pcrt", "--runs", "3", "-f", "json", "--jobs", "2"]) == 0
    spread = json.loads(capsys.readouterr().out)["protocols"]
    assert list(spread) == ["rrl", "pcrt"]
    assert spread["pcrt"]["runs"] == 3
    assert set(spread["pcrt"]["lost"]["dead_link"]) == {"least", "median", "most"}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--failures", "x.txt", "--script", "y.txt"], "--script and --failures: choose one"),
        (["--failures", "x.txt", "--protocol", "rip"], "--protocol: there is no protocol `rip`"),
        (["--failures", "x.txt", "--until", "0"], "--until"),
        (["--failures", "x.txt", "--all"], "--policy, --all and --log require --script"),
    ],
)
def test_wrong_usage(arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["simulate", str(SIX), *arguments]) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        (
            "topic: data, packet_bits",
            "topic: dada, packet_bits",
            "this topology has errors; `momlint check` shows them",
        ),
        ("{between: [1, 2]}", "{from: 1, to: 2}", "link 1->2 is one-way"),
        ("  traffic:\n    - {topic: data, packet_bits: 1000, interval: 1}\n", "", "there is no traffic"),
    ],
)
def test_invalid_topology_is_rejected(
    old: str, new: str, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = SIX.read_text(encoding="utf-8")
    assert text.count(old) == 1
    topology = tmp_path / "estate.yaml"
    topology.write_text(text.replace(old, new))
    script = str(SIX.parent / "short-outage.txt")
    assert main(["simulate", str(topology), "--failures", script]) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(
    ("old", "new", "place", "message"),
    [
        (
            "heartbeat: 1",
            "heartbeat: 0",
            "24:21",
            "`heartbeat` of `pcrt` of `simulation` takes a number above 0, not `0`",
        ),
        ("spf_hold: 1", "spf_holdd: 1", "25:", "unknown field `spf_holdd`"),
        ("layers: 3", "layers: many", "26:", "takes a whole number from 1 to 64"),
        ("unit: s", "unit: h", "20:", "takes ms or s"),
        (
            "topic: data, packet_bits",
            "topic: dada, packet_bits",
            "23:15",
            "MOM102 error topic `dada` is not declared; did you mean `data`?",
        ),
    ],
)
def test_a_faulty_section_is_a_finding(
    old: str, new: str, place: str, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    topology = tmp_path / "estate.yaml"
    topology.write_text(SIX.read_text(encoding="utf-8").replace(old, new))
    assert main(["check", str(topology), "-f", "concise"]) == 1
    printed = capsys.readouterr().out
    assert message in printed
    assert f"{topology}:{place}" in printed


def test_the_section_is_declared_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    first, second = tmp_path / "topology.yaml", tmp_path / "more.yaml"
    first.write_text(f"include: [more.yaml]\n{SIX.read_text(encoding='utf-8')}")
    second.write_text("simulation: {unit: ms}\n")
    assert main(["check", str(first), "-f", "concise"]) == 1
    printed = capsys.readouterr().out
    assert f"{second}:1:1: MOM103 error `simulation` is declared twice; the first declaration counts" in printed


@pytest.mark.parametrize(
    "beside",
    [
        "include: [more.yaml]\n",
        "topics: {dato: 7}\n",
        "routing: {protocol: relay}\n",
    ],
)
def test_topic_is_not_reported_if_topics_are_unknown(
    beside: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Traffic topics are not checked after a broken include or an invalid topic, or in a bridged topology."""
    topology = tmp_path / "topology.yaml"
    (tmp_path / "more.yaml").write_text("topics: {data: [\n")
    topology.write_text(
        "momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\nsimulation: {traffic: [{topic: data}]}\n" + beside
    )
    main(["check", str(topology), "-f", "concise"])
    assert "topic `data`" not in capsys.readouterr().out


@pytest.mark.slow
def test_overlapping_failures_are_timed_separately() -> None:
    """Each failure has about the same recovery times as when it happens alone."""
    of = six()
    two = Incident(20.0, True, of.elements()["2--3"], "2--3", 1)
    four = Incident(20.5, True, of.elements()["1--4"], "1--4", 2)
    for protocol in PROTOCOLS:
        both = recover(of, protocol, [two, four], 60.0, 1).converged
        for convergence, fault in zip(both, (two, four), strict=True):
            (alone,) = recover(of, protocol, [fault], 60.0, 1).converged
            assert convergence.event == alone.event
            assert convergence.detected == pytest.approx(alone.detected, abs=0.1)
            # The routers of OSPF wait between two computations.
            assert convergence.all_agree == pytest.approx(alone.all_agree, abs=0.3 if protocol != "ospf" else 1.1)
            assert (convergence.first_delivery is None) == (alone.first_delivery is None)


@pytest.mark.slow
def test_reversed_incident_has_no_recovery_times() -> None:
    """The link recovers before any broker detects its failure, so all agree immediately."""
    of = six()
    link = of.elements()["2--3"]
    faults = [Incident(20.0, True, link, "2--3", 1), Incident(21.0, False, link, "2--3", 2)]
    for protocol in PROTOCOLS:
        failed, healed = recover(of, protocol, faults, 60.0, 1).converged
        assert (failed.detected, failed.all_agree, failed.first_delivery) == (None, None, None)
        assert (healed.detected, healed.all_agree) == (None, 21.0)
        assert healed.first_delivery == pytest.approx(21.2)


def test_costs_use_exact_decimal_sums() -> None:
    """0.1 + 0.2 ties with 0.3, so the broker declared first wins, as in `momlint plan`."""
    text = (
        "momlint: 1\nbrokers: {1: , 2: , 3: , 4: }\nlinks:\n"
        "  - {between: [1, 2], cost: 0.1}\n  - {between: [2, 4], cost: 0.2}\n"
        "  - {between: [1, 3], cost: 0.2}\n  - {between: [3, 4], cost: 0.1}\n  - {between: [1, 4], cost: 0.3}\n"
        "topics: {a: {publishers: [1], subscribers: [4]}}\nfailures: {tolerate: {links: 1}}\n"
        "simulation: {traffic: [{topic: a}]}\n"
    )
    of = topology(text)
    assert shortest_hops(of, frozenset())[3][0] == of.colours[0].hops[3][0] == 1


def test_send_times_use_exact_decimals() -> None:
    """Ten packets leave at 0.0 to 0.9. Summing floats would add an eleventh just before 1."""
    of = topology(
        "momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\n"
        "topics: {a: {publishers: [1], subscribers: [2]}}\nfailures: {tolerate: {links: 1}}\n"
        "simulation: {traffic: [{topic: a, interval: 0.1, packet_bits: 10}]}\n"
    )
    outcome = recover(of, "pcrt", [Incident(0.8, True, FailingElement(True, 0), "1--2", 1)], 1.0)
    # The packet sent at the moment of the failure is lost.
    assert [arrival.sent_at for arrival in outcome.arrivals] == [number / 10 for number in range(8)]
    assert [at for at, _ in outcome.lost_at] == [0.8, 0.9]


def test_wait_until_hits_the_exact_time() -> None:
    """With floats, 0.2 + (0.9 - 0.2) is not 0.9."""
    random = Random(1)
    for _ in range(1_000):
        tenths = random.randrange(100_000)
        now, moment = tenths / 10, (tenths + random.randint(1, 9)) / 10
        assert now + wait_until(now, moment) == moment
    assert wait_until(2.0, 1.0) == 0.0


def test_broker_colours_suffice_without_link_colours() -> None:
    """When a broker of a square fails, even the opposite broker learns the colour, though links have no colours."""
    of = topology(
        "momlint: 1\nbrokers: {1: , 2: , 3: , 4: }\n"
        "links: [{between: [1, 2]}, {between: [2, 3]}, {between: [3, 4]}, {between: [4, 1]}]\n"
        "topics: {a: {publishers: [1], subscribers: [3]}}\n"
        "failures: {tolerate: {brokers: 1}}\n"
        "simulation: {unit: s, traffic: [{topic: a, packet_bits: 1000, interval: 1, from: 0}]}\n"
    )
    running = RecoverySimulation(of, "pcrt", [Incident(10.0, True, FailingElement(False, 1), "2", 1)], 1)
    outcome = running.run(40.0)
    colours = {router.me: router.colour for router in running.routers if isinstance(router, PcrtRouter)}
    (wanted,) = [number for number, colour in enumerate(of.colours) if colour.down == {0, 1}]
    assert [colours[broker] for broker in (0, 2, 3)] == [wanted] * 3
    assert outcome.converged[0].all_agree is not None


@pytest.mark.slow
def test_recovered_broker_retransmits_pending_notices() -> None:
    """Broker 2 fails just after notifying 3 of a dead link, before the acknowledgement arrives."""
    of = topology(
        "momlint: 1\nbrokers: {1: , 2: , 3: }\nlinks: [{between: [1, 2]}, {between: [2, 3]}]\n"
        "topics: {a: {publishers: [1], subscribers: [3]}}\nfailures: {tolerate: {links: 1}}\n"
        "simulation: {unit: s, traffic: [{topic: a, packet_bits: 1000, interval: 1, from: 0}]}\n"
    )
    link, two = FailingElement(True, 0), FailingElement(False, 1)
    first = recover(of, "pcrt", [Incident(10.0, True, link, "1--2", 1)], 40.0, 1).converged[0].detected
    assert first is not None
    for delay in (0.01, 0.03, 0.05, 0.5, 1.0):
        faults = [Incident(10.0, True, link, "1--2", 1), Incident(first + delay, True, two, "2", 2)]
        faults.append(Incident(first + delay + 5, False, two, "2", 3))
        running = RecoverySimulation(of, "pcrt", faults, 1)
        running.run(first + 60)
        assert all(not port.waiting for port in running.routers[1].ports.values() if port.up)

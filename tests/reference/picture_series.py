"""Compares the marks in the picture of each finding with the reference, on random designs with clusters.

python -m tests.reference.picture_series FIRST COUNT [--product NAME]

Each of the COUNT seeds from FIRST on gives one edited design of each product. The series reads the marks from the SVG.
"""

import argparse
import re
import sys
from collections import Counter, defaultdict
from itertools import pairwise, product
from xml.etree import ElementTree

import pytest

from momlint.checking import Options
from momlint.tools.view.gathering import gather
from momlint.tools.view.image import svg
from tests.reference.bridged import ROLES
from tests.reference.bridged_comparison import text_of
from tests.reference.cluster_generator import PRODUCTS, TOPICS, generate
from tests.reference.clusters import ClusterReference, Outage
from tests.support.verdicts import own_severity

#: The harm that each red tag stands for, from the worst. A box has only the tag of its worst harm.
HARMS = {
    "cut off": "cut",
    "no failover": "stranded",
    "stream unreachable": "store",
    "refuses writes": "store",
    "lacks history": "empty-standby",
    "losing messages": "loss",
}


class Marks:
    """What an SVG draws as down or red. Boxes and servers are named by their tooltips, and frames by their captions."""

    def __init__(self, text):
        self.down, self.frames, self.red, self.red_links, self.harms = set(), set(), set(), set(), {}
        areas, tags = {}, []
        for node in ElementTree.fromstring(text).iter():
            classes = set(node.get("class", "").split())
            name = re.split(": | and ", node.findtext("{*}title", ""))[0]
            if "failed" in classes and classes & {"broker", "member"}:
                self.down.add(name)
            elif classes >= {"zone", "failed"}:
                self.frames.add(node.findtext("{*}text"))
            elif name and "link" in classes and classes & {"fault", "path"}:
                self.red_links.add(name)
            elif classes == {"tag"}:
                tags.append(node.find("{*}text"))
            if "broker" in classes:
                areas[name] = [float(node.find("{*}rect").get(key)) for key in ("x", "y", "width", "height")]
                if "fault" in classes:
                    self.red.add(name)
        for tag, (name, (left, top, width, height)) in product(tags, areas.items()):
            if 0 < float(tag.get("x")) - left < width and 0 < float(tag.get("y")) - top < height:
                self.harms[name] = HARMS[tag.text]


class Consequences(ClusterReference):
    """The reference's answer for one failure of a design, in the terms of a picture."""

    def _example_topics(self):
        # The examples lack the one topic that the generator's crossing Kafka filters have in common.
        return [*dict.fromkeys([*super()._example_topics(), TOPICS[self.product][0]])]

    def outage_of(self, finding):
        """Return the outage that the names in the witness of a finding stand for."""
        witness = finding.witness
        names = self.failures["colours"][witness.colour] if witness.colour else witness.failure
        down, in_lost_zones = set(), set()
        # A witness has the name that NATS gives to a connection, so take the link from the message.
        for ends in re.findall(r"connection between `(.+?)` and `(.+?)`", finding.message):
            down.update(self._links_between(ends))
        for name in names:
            if declared := self._links_between(name.split("--")):
                down.update(declared)
                continue
            in_zone, in_site = self.servers_in("zone", name), self.servers_in("site", name)
            in_lost_zones |= in_zone
            down |= in_zone or in_site or self._expanded([name] if not name.startswith("mesh of") else [])
        return Outage(frozenset(down), frozenset(in_lost_zones))

    def _links_between(self, ends):
        return [link["id"] for link in self.document["links"] if set(link.get("between", ())) == set(ends)]

    def servers_in(self, label, name):
        return {server for server, keys in self.servers.items() if keys.get(label) == name}

    def harms(self, outage):
        """Return the brokers with each harm, and the routes that do not deliver."""
        scenario = self._scenario(self.lost_in(outage.down))
        harms, failing = defaultdict(set), []
        for route in self.requirements:
            if all(outage.down != checked.down for checked in self.outages_of(route.subscriber.key)):
                continue
            ends = [scenario.server(client, role) for client, role in zip(route[:2], ROLES, strict=True)]
            kinds = set()
            for kind, broker in self._violations(route, outage):
                kinds.add(kind)
                harms[kind].add(broker)
            if "store" in kinds and not self.jetstream:
                harms["store"] |= self._blocking(route, scenario, outage, ends)
            if "cut" in kinds or set(scenario.violations(route)) & {"loss", "cut"}:
                kinds.add("loss")
                harms["ends of losses"].update(ends)
                self._add_loss(harms, scenario, *ends)
            if kinds & {"store", "loss"}:
                failing.append(route)
        return harms, failing

    def _blocking(self, route, scenario, outage, ends):
        """Return all clusters that refuse the writes of a route. `_violations` names only one."""
        blocked = self._unwritable(route, scenario, outage.down) - scenario.failed
        on_the_way = blocked.difference(ends)
        if all(ends) and on_the_way and self._depends_on(route, scenario, on_the_way):
            return blocked
        return blocked.intersection(ends)

    def _add_loss(self, harms, scenario, source, destination):
        """Add both ends of a lost route. If no links join them, add only those on the smaller side of the cut."""
        working = self.document["brokers"].keys() - scenario.failed
        reached = {broker: scenario.network.reachable(broker, through_any=False) for broker in working}
        if destination in reached[source]:
            harms["loss"].update((source, destination))
            return
        source_side, other_side = len(reached[source]), sum(destination in others for others in reached.values())
        if source_side <= other_side:
            harms["cut off"].add(source)
        if other_side <= source_side:
            harms["cut off"].add(destination)

    def hops_of(self, route, outage):
        """Return the pairs of brokers on each path of a route's message, and those on the paths that arrive."""
        scenario = self._scenario(self.lost_in(outage.down))
        source = scenario.server(route.publisher, "publishers")

        def hops(copy):
            brokers = [source, *(step.header.broker for step in copy.path)]
            return {frozenset(pair) for pair in pairwise(brokers) if len(set(pair)) == 2}

        copies = [copy for run in scenario.runs(route.publisher, route.topic) for copy in run.copies]
        is_read = scenario.server(route.subscriber, "subscribers") is not None
        return [*map(hops, copies)], [*map(hops, scenario.arrivals(*route[:3]) if is_read else ())]


def _wrong_down_marks(reference, finding, outage, marks):
    expected = (outage.down | reference.lost_in(outage.down)) & {*reference.servers, *reference.clusters}
    if marks.down != expected:
        yield f"draws {sorted(marks.down)} as down, and not {sorted(expected)}"
    for label, name in re.findall(r"\b(zone|site) `([^`]+)`", finding.message):
        if f"{label} {name}" not in marks.frames or not reference.servers_in(label, name) <= marks.down:
            yield f"draws a part of {label} {name} as working"
    for frame in marks.frames:
        if not reference.servers_in(*frame.split()) & outage.down:
            yield f"draws {frame} as down"


def _wrong_red_marks(reference, picture, outage, marks, seen):
    harms, failing = reference.harms(outage)
    harms["cut"] = harms["cut off"]
    expected = {}
    for harm in reversed(HARMS.values()):
        expected |= dict.fromkeys(harms[harm], harm)
    seen.update(expected.values())
    if marks.harms != expected or marks.red != expected.keys():
        yield f"has the red boxes {sorted(marks.red)} with {marks.harms}, and not {expected}"
    ends = {link.id: frozenset(picture.brokers[end].id for end in (link.tail, link.head)) for link in picture.links}
    red_hops = {ends[name] for name in marks.red_links}
    used = set()
    for route in failing:
        paths, arriving = reference.hops_of(route, outage)
        used.update(*paths)
        if not arriving:  # The path of a lost message ends with the link that refuses it.
            reached = {route.publisher.home}.union(*(hop for path in paths for hop in path))
            used.update(hop for hop in red_hops if hop & reached)
        seen["failing routes"] += 1
        if arriving and not any(path <= red_hops for path in arriving):
            yield f"has no red path from {route.publisher.home} to {route.subscriber.home}"
    if not red_hops <= used:
        yield f"draws {sorted(map(sorted, red_hops - used))} in red, which no failing route uses"


def disagreements(design, seen):
    """Return how the pictures of a design's findings differ from the reference. `seen` counts what was compared."""
    with pytest.MonkeyPatch.context() as patch:
        # The marks do not depend on the slow searches for an edit.
        patch.setattr("momlint.checking.advice.corrections._MAX_TRIALS", 0)
        patch.setattr("momlint.checking.advice.causes.search._MAX_CAUSES", 0)
        content = gather(["topology.yaml"], Options(engine="graph"), {"topology.yaml": text_of(design).encode()})
    (picture,), reference = content.pictures, Consequences(design)
    lines = []
    for finding in content.report.findings:
        if own_severity(finding) != "error":
            continue
        if finding.witness is None or not (finding.witness.failure or finding.witness.colour):
            seen["errors without a failure"] += 1
            continue
        seen["pictures"] += 1
        picture.first_error = finding
        marks, outage = Marks(svg(picture)), reference.outage_of(finding)
        wrong = [*_wrong_down_marks(reference, finding, outage, marks)]
        wrong += _wrong_red_marks(reference, picture, outage, marks, seen)
        lines += (f"{finding.code} for {finding.witness.colour or finding.witness.failure} {line}" for line in wrong)
    return lines


def edited_design(name, seed):
    """Return a design of a product after an edit, which usually breaks it."""
    return generate(name, 2 * seed + 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of seeds")
    parser.add_argument("--product", action="append", choices=PRODUCTS, help="draw only this product")
    arguments = parser.parse_args()
    seen, wrong_designs = Counter(), 0
    for seed, name in product(range(arguments.first, arguments.first + arguments.count), arguments.product or PRODUCTS):
        before = seen["pictures"]
        lines = disagreements(edited_design(name, seed), seen)
        seen["designs"] += 1
        seen["designs with a picture of a failure"] += seen["pictures"] > before
        wrong_designs += bool(lines)
        for line in lines:
            print(f"{name} {seed}: {line}", flush=True)
    print(f"{wrong_designs} designs with a disagreement: {dict(seen.most_common())}")
    return 1 if wrong_designs else 0


if __name__ == "__main__":
    sys.exit(main())

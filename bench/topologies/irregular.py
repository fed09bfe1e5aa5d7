"""Print a topology in which no two leaves are alike, as an export from an inventory would be.

    python -m bench.topologies.irregular SHAPE BROKERS [--mistake] [--seed N]

A routed estate has six meshed cores and a hub for every 25 brokers. Each hub links to two cores and to the next hub.
Each leaf has its own pair of nearby hubs, and each link its own latency and cost. Without --mistake it is sound.

SHAPE     What it adds                                           The mistake
uplinks   Two topics without budgets; any link or hub may fail   A leaf has one uplink
budgets   `uplinks` with latency budgets and `metric: latency`   A standby uplink is slow
topics    `budgets` with a topic and a budget for each leaf      The same
peers     `budgets` with topics from leaf to leaf                The same
rings     `budgets` with 4 to 12 leaves in a row between hubs    The last link of a row is slow
chains    `budgets` with spurs of leaves; only hubs may fail     A standby uplink is slow
static    `uplinks` with one static row                          The row stays while its link is down
double    `uplinks` with three uplinks; any two links may fail   A leaf has two uplinks
colours   `uplinks` with a colour for every five brokers         A colour fails both hubs of a leaf
planned   `uplinks`; run `momlint plan --in-place` on it first   A leaf has one uplink
bridged   Bridges with their own filters and standby hub         A filter is misspelt
"""

import argparse
import random
from collections.abc import Iterator
from itertools import combinations, pairwise

BUDGETED = ("budgets", "topics", "peers", "rings", "chains")
SHAPES = ("uplinks", *BUDGETED, "static", "double", "colours", "planned", "bridged")
CORES = [f"core-{number}" for number in range(6)]
#: No path of a sound estate takes BUDGET_MS, and no budget allows SLOW_MS.
BUDGET_MS, SLOW_MS = 400, 900
REPORTS = ("sales", "stock", "power", "doors", "cooling", "alarms", "staff", "video")
FEEDS = ("prices", "offers", "menus", "music", "firmware", "rotas")


def names(prefix: str, count: int) -> list[str]:
    return [f"{prefix}-{number:04}" for number in range(count)]


class Routed:
    """A routed estate. The mistake is in the row of leaves number `wrong`."""

    def __init__(self, shape: str, brokers: int, has_mistake: bool, rng: random.Random) -> None:
        self.shape, self.brokers, self.has_mistake, self.rng = shape, brokers, has_mistake, rng
        self.hubs = names("hub", max(5, brokers // 25))
        self.leaves = names("leaf", brokers - len(CORES) - len(self.hubs))
        self.rows = list(self.rows_of_leaves())
        self.homes = [self.nearby_hubs() for _ in self.rows]
        self.wrong = len(self.rows) // 2

    def rows_of_leaves(self) -> Iterator[list[str]]:
        shortest, longest = {"rings": (4, 12), "chains": (1, 5)}.get(self.shape, (1, 1))
        start = 0
        while start < len(self.leaves):
            end = start + self.rng.randint(shortest, longest)
            yield self.leaves[start:end]
            start = end

    def nearby_hubs(self) -> list[str]:
        first = self.rng.randrange(len(self.hubs))
        steps = self.rng.sample(range(5), 3 if self.shape == "double" else 2)
        return [self.hubs[(first + step) % len(self.hubs)] for step in steps]

    def link(self, first: str, second: str, least_ms: int, most_ms: int) -> str:
        latency = self.rng.uniform(least_ms, most_ms)
        cost = "" if self.shape in BUDGETED else f", cost: {self.rng.randint(10, 99)}"
        return f"  - {{between: [{first}, {second}], latency_ms: {latency:.1f}{cost}}}"

    def links(self) -> Iterator[str]:
        for first, second in combinations(CORES, 2):
            yield self.link(first, second, 5, 30)
        for hub, next_hub in pairwise([*self.hubs, self.hubs[0]]):
            for neighbour in (next_hub, *self.rng.sample(CORES, 2)):
                yield self.link(hub, neighbour, 2, 20)
        for number, (row, (*mains, standby)) in enumerate(zip(self.rows, self.homes, strict=True)):
            for first, second in pairwise(row):
                yield self.link(first, second, 1, 5)
            for hub in mains:
                yield self.link(row[0], hub, 1, 25)
            is_wrong = self.has_mistake and number == self.wrong
            latencies = (SLOW_MS, SLOW_MS) if is_wrong and self.shape in BUDGETED else (5, 40)
            link = self.link(row[-1] if self.shape == "rings" else row[0], standby, *latencies)
            if not (is_wrong and self.shape in ("uplinks", "double", "planned")):
                yield link

    def topic(self, name: str, publisher: str, subscriber: str) -> str:
        budget = f", max_latency_ms: {BUDGET_MS + self.rng.randrange(100)}" if self.shape in BUDGETED else ""
        return f'  {name}: {{publishers: ["{publisher}"], subscribers: ["{subscriber}"]{budget}}}'

    def topics(self) -> Iterator[str]:
        if self.shape == "topics":
            for leaf in self.leaves:
                yield self.topic(f"orders/{leaf}", self.rng.choice(CORES), leaf)
        elif self.shape == "peers":
            for leaf, peer in pairwise(self.rng.sample(self.leaves, len(self.leaves))):
                yield self.topic(f"transfers/{leaf}", leaf, peer)
        else:
            yield self.topic("readings", "leaf-*", CORES[0])
            yield self.topic("settings", CORES[0], "leaf-*")

    def colours(self) -> Iterator[str]:
        """Yield a colour for each hub, and for ducts that hold the main uplinks of a few leaves."""
        yield "  green: []"
        for hub in self.hubs:
            yield f"  {hub}-down: [{hub}]"
        uplinks = [f"{leaf}--{hubs[0]}" for leaf, hubs in zip(self.leaves, self.homes, strict=True)]
        for duct in names("duct", self.brokers // 5 - len(self.hubs)):
            yield f"  {duct}: [{', '.join(self.rng.sample(uplinks, 5))}]"
        if self.has_mistake:
            yield f"  flood: [{', '.join(self.homes[self.wrong])}]"

    def lines(self) -> Iterator[str]:
        yield "brokers:"
        for broker in CORES + self.hubs:
            yield f"  {broker}:"
        for leaf in self.leaves:
            yield f"  {leaf}:" if self.shape in ("rings", "chains") else f"  {leaf}: {{transit: false}}"
        yield "links:"
        yield from self.links()
        yield "topics:"
        yield from self.topics()
        if self.shape in BUDGETED:
            yield "routing: {metric: latency}"
        if self.shape == "static":
            yield "routing:"
            yield f"  static_rows: {'keep' if self.has_mistake else 'withdraw'}"
            yield f"  tables: {{{self.leaves[self.wrong]}: {{{self.homes[self.wrong][0]}: [{CORES[0]}]}}}}"
        if self.shape == "colours":
            yield "colours:"
            yield from self.colours()
        any_hub = '{brokers: 1, among: ["hub-*"]}'
        tolerated = {"double": "{links: 2}", "chains": any_hub}.get(self.shape, f"[{{links: 1}}, {any_hub}]")
        yield f"failures: {{tolerate: {tolerated}}}"


def bridge(sender: str, receiver: str, settings: str, filters: list[str]) -> str:
    topics = ", ".join(f'{{filter: "{text}"}}' for text in filters)
    return f"  - {{from: {sender}, to: {receiver}, {settings}, topics: [{topics}]}}"


def bridged(brokers: int, has_mistake: bool, rng: random.Random) -> Iterator[str]:
    """Yield a tree of an office, hubs and leaves. Each leaf sends some reports and receives some feeds."""
    hubs = names("hub", max(3, brokers // 50))
    leaves = names("leaf", brokers - len(hubs) - 1)
    readers: dict[str, list[str]] = {}
    topics = []
    yield f"brokers: [office, {', '.join(hubs + leaves)}]"
    yield "routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}"
    yield "links:"
    for hub in hubs:
        yield bridge(hub, "office", f"connection: trunk-{hub}", ["up/#"])
        yield bridge("office", hub, f"connection: trunk-{hub}", ["down/#"])
    for number, leaf in enumerate(leaves):
        hub, standby = rng.sample(hubs, 2)
        settings = f"connection: line-{leaf}, alternatives: {{{hub}: [{standby}]}}"
        reports = [f"up/{leaf}/{kind}/#" for kind in rng.sample(REPORTS, rng.randint(1, 3))]
        feeds = [f"down/{kind}/#" for kind in rng.sample(FEEDS, rng.randint(1, 3))]
        for report in reports:
            topics.append(f'  "{report}": {{publishers: [{leaf}], subscribers: [office]}}')
        for feed in feeds:
            readers.setdefault(feed, []).append(leaf)
        if has_mistake and number == len(leaves) // 2:
            reports[0] = reports[0].replace("/#", "x/#")
        yield bridge(leaf, hub, settings, reports)
        yield bridge(hub, leaf, settings, feeds)
    yield "topics:"
    yield from topics
    for feed, subscribers in readers.items():
        yield f'  "{feed}": {{publishers: [office], subscribers: [{", ".join(subscribers)}]}}'
    yield 'failures: {tolerate: {brokers: 1, among: ["hub-*"]}}'


def irregular_text(shape: str, brokers: int, *, has_mistake: bool = False, seed: int = 1) -> str:
    """Return the topology file of a shape."""
    rng = random.Random(seed)
    if shape == "bridged":
        lines = bridged(brokers, has_mistake, rng)
    else:
        lines = Routed(shape, brokers, has_mistake, rng).lines()
    return "\n".join(["momlint: 1", *lines, ""])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shape", choices=SHAPES)
    parser.add_argument("brokers", type=int, help="at least 30")
    parser.add_argument("--mistake", action="store_true")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    if options.brokers < 30:
        parser.error("an estate needs at least 30 brokers")
    print(irregular_text(options.shape, options.brokers, has_mistake=options.mistake, seed=options.seed), end="")


if __name__ == "__main__":
    main()

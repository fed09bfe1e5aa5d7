"""Compares ``check`` with the reference on random files that have ``max_outage``, ``rate`` and ``backlog``.

python -m tests.reference.backlog_series FIRST COUNT [--show]

Most limits are exactly what the reference needs, or one message less, so that a miscounted copy changes the result.
"""

import argparse
import copy
import random
import sys
from collections import Counter
from contextlib import suppress

from tests.reference.bridged import Reference
from tests.reference.bridged_backlogs import Endless, Queues, amount_of
from tests.reference.bridged_comparison import check, disagreements, is_undecided, text_of
from tests.reference.bridged_flow import TooLarge, connection_of, ends_of
from tests.reference.bridged_generator import add_route, switched_on
from tests.reference.bridged_mixed import OUTAGE_EDITS
from tests.reference.bridged_networks import NETWORK_EDITS, add_link, skeleton

RATES = ["1/s", "2/s", "0.7/s", "30/min", "7/min", "100/h"]
OUTAGES = ["10s", "45s", "1min"]
FILTERS = ["a/#", "a/x", "b/#", "+/x"]


def fleet(rng):
    """Return a Mosquitto or RabbitMQ estate of two or three tiers, with standbys, second paths and choices."""
    product = rng.choice(["mosquitto", "mosquitto", "rabbitmq"])
    routing = {"product": product, "syntax": "mqtt", "guard": {"split_horizon": "connection"}}
    if product == "rabbitmq":
        routing["guard"] |= {"hops": 4}
    shops = ["shop1", "shop2", "shop3"][: rng.randint(1, 3)]
    brokers = {name: {} for name in ["hq", "hub1", "hub2", *shops]}
    document = {"momlint": 1, "brokers": brokers, "routing": routing, "links": [], "topics": {}}
    is_two_way = rng.random() < 0.6

    def connect(lower, upper, **keys):
        ends = {"between": [lower, upper]} if is_two_way else {"from": lower, "to": upper}
        if rng.random() < 0.2:
            keys["topics"] = [{"filter": rng.choice(["a/#", "#", "+/x"])}]
        return add_link(document, **ends, durable=rng.random() < 0.97, **keys)

    connect("hub1", "hq")
    connect("hub2", "hq")
    for shop in shops:
        hub, other = rng.sample(["hub1", "hub2"], 2)
        shape = rng.choice(["plain", "standby", "standby"] + ["both", "choice"] * (not is_two_way))
        link = connect(shop, hub)
        if shape == "standby":
            link |= {"alternatives": {hub: [other]}, "returns": rng.random() < 0.8}
        elif shape != "plain":
            second = connect(shop, other)
            for each in (link, second) if shape == "choice" else ():
                each["choice"] = {"group": "up"}
    if rng.random() < 0.4:
        brokers["till"] = {}
        connect("till", "shop1")
    edges = [name for name in brokers if name.startswith(("shop", "till"))]
    for text in rng.sample(FILTERS, rng.randint(1, 3)):
        ends = [rng.sample(edges, rng.randint(1, len(edges))), ["hq"]]
        publishers, subscribers = ends[::-1] if is_two_way and rng.random() < 0.4 else ends
        entry = {"publishers": publishers, "subscribers": subscribers, "duplicates": "allow"}
        document["topics"][text] = entry | {"durable": not document["topics"] or rng.random() < 0.4}
    if product == "mosquitto" and rng.random() < 0.3:
        brokers[rng.choice([*brokers])]["version"] = rng.choice(["1.6", "2.0"])
    return document


def network(rng):
    """Return a network of the main bridged series, with its renaming, loop prevention, choices and deduplication."""
    document = skeleton(rng)
    for edit in switched_on(NETWORK_EDITS, rng):
        edit(document, rng)
    for _ in range(rng.randint(1, 3)):
        add_route(document, rng)
    for link in document["links"]:
        link["durable"] = True
    for entry in document["topics"].values():
        entry |= {"durable": rng.random() < 0.7, "duplicates": "allow"}
    for edit in switched_on(OUTAGE_EDITS, rng):
        edit(document, rng)
    return document


def with_backlogs(document, rng):
    """Add the three keys to a file with a durable entry. Raises `TooLarge` or `Endless`."""
    document = copy.deepcopy(document)
    outage = rng.choice(OUTAGES)
    durable = [entry for entry in document["topics"].values() if entry.get("durable")]
    # Each needs `max_outage`, because the limits below are lower than the products' defaults.
    for entry in durable:
        entry["max_outage"] = outage if rng.random() < 0.8 else rng.choice(OUTAGES)
    for entry in document["topics"].values():
        if entry.get("publishers") and rng.random() < 0.93:
            entry["rate"] = rng.choice(RATES)
    reference = Reference(document)
    queues = Queues(reference)
    connections = {link["id"]: connection_of(link) for link in reference.document["links"]}
    shortfall = rng.choice([0, 0.1, 0.3])
    is_per_broker = document["routing"].get("product") == "mosquitto"

    def need_at(link, senders):
        links = document["links"] if is_per_broker and rng.random() < 0.9 else [link]
        filled = [(connections[each["id"]], sender) for each in links for sender in senders]
        backlogs = (queues.backlog(queue, amount_of(outage)) for queue in filled)
        return max(len(times) for times, _ in backlogs)

    def limits(link, sender):
        need = need_at(link, [sender, *link.get("alternatives", {}).get(sender, ())])
        stated = {"max_messages": max(1, need - (rng.random() < shortfall))}
        if rng.random() < 0.15 or document["routing"].get("product") == "kafka":
            stated = {}
        if not stated or rng.random() < 0.2:
            stated["max_age"] = "9s" if rng.random() < shortfall else rng.choice([outage, "unlimited"])
        return stated

    for link in document["links"]:
        tail, head = ends_of(link)
        if rng.random() < 0.05:
            continue
        link["backlog"] = limits(link, tail)
        if "between" in link:
            link["backlog"] = {f"{tail}->{head}": link["backlog"], f"{head}->{tail}": limits(link, head)}
    return document


def files_of(seed):
    """Yield files without a fault in normal operation. An odd seed gives fleets."""
    rng = random.Random(f"backlogs {seed}")
    while True:
        document = fleet(rng) if seed % 2 else network(rng)
        if not any(entry.get("durable") for entry in document["topics"].values()):
            continue
        with suppress(TooLarge, Endless):
            if not any(Reference(document).normal.faults()):
                yield with_backlogs(document, rng)


def wrong_sums(document, report):
    """Yield a line for each finding whose number of messages is not the one that the reference puts into its queue."""
    reference = Reference(document)
    queues = Queues(reference)
    links = {link["id"]: link for link in reference.document["links"]}
    for finding in report.findings:
        if finding.reason == "backlog-overflows" and finding.data["link"] in links:
            queue = connection_of(links[finding.data["link"]]), finding.data["queue_at"]
            outages = {amount_of(entry["max_outage"]) for entry in document["topics"].values() if "max_outage" in entry}
            if finding.data["needed_messages"] not in {len(queues.backlog(queue, seconds)[0]) for seconds in outages}:
                yield "wrong sum"


def compare(seed):
    """Return the first file of a seed that the reference can judge, its report and their disagreements."""
    files = files_of(seed)
    while True:
        document = next(files)
        report = check(document)
        with suppress(TooLarge, Endless):
            return document, report, [*disagreements(document, report), *wrong_sums(document, report)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of files")
    parser.add_argument("--show", action="store_true", help="print each file that has a disagreement")
    arguments = parser.parse_args()
    statuses, reasons, failed = Counter(), Counter(), 0
    for seed in range(arguments.first, arguments.first + arguments.count):
        document, report, lines = compare(seed)
        statuses["undecided" if is_undecided(report) else report.verdict.status.value] += 1
        reasons.update({finding.reason for finding in report.findings if finding.reason.startswith("backlog-")})
        if lines:
            failed += 1
            print(f"{seed}: {'; '.join(lines)}", flush=True)
        if lines and arguments.show:
            print(text_of(document), *(f"# {finding.code} {finding.message}\n" for finding in report.findings), sep="")
    print(f"{arguments.count} files, {failed} with disagreements; {dict(statuses)}; {dict(reasons)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

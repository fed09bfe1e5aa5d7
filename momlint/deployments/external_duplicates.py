"""Report duplicates that start or end at *external* brokers: those that links refer to, but the input does not
configure.

The main check counts duplicates only between configured brokers. If an external broker has several paths, this module
repeats the check with a subscriber there.

The ports 1883, 8883 and 443 of a remote host count as one MQTT broker. So do the ATS and legacy endpoints of an AWS IoT
account. momlint warns if MQTT bridges send such a broker two copies of a message. That needs a complete deployment
without loops, variables in topics or declared subscriptions. It counts no copies at other external brokers.

If one product sends to an external broker and another consumes from it, momlint may not know which messages pass
between them. That is a gap if other links also connect the two. Otherwise momlint checks them as separate topologies. A
link is then a gap if the external brokers could close a loop or a second path through it, whatever its topics. momlint
does not compare separate deployments.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from momlint.checking.adjusting import analyse_input
from momlint.checking.options import Options
from momlint.checking.results import FileResult, refutes
from momlint.findings.baseline import NEVER
from momlint.findings.verdict import Property
from momlint.rules.interface import FleetServices
from momlint.source.gaps import Effect, has_effect

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.network.network import Network
    from momlint.readers.inputs.opened import OpenedDeployment


def add_external_copies(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Check a deployment again with subscribers at its external brokers, if one of them may receive duplicates."""
    if opened.assuming is None or result.proof.gaps or refutes(result.findings, Property.LOOP_FREEDOM):
        return result
    networks = [part.network for part in opened.joined.values()]
    names = {name for network in networks for name in (*_with_several_paths(network), *_behind_clients(network))}
    if not names:
        return result
    rechecked = analyse_input(opened.assuming("external-subscribers"), options, services)
    missing = names - {finding.data.get("broker") for finding in _duplicates(result)}
    result.findings += [finding for finding in _duplicates(rechecked) if finding.data.get("broker") in missing]
    if not result.summary.undecided:
        result.findings += [finding for finding in rechecked.findings if finding.code in NEVER]
        result.summary.undecided = rechecked.summary.undecided
    return result


def _duplicates(result: FileResult) -> list[Finding]:
    return [finding for finding in result.findings if Property.DUPLICATE_FREEDOM in finding.meaning.refutes]


def _with_several_paths(network: Network) -> set[str]:
    """Return the external brokers that two MQTT bridges feed, from one broker or from brokers with other peers."""
    if any(has_effect(problem, Effect.TOPIC) for broker in network.brokers.values() for problem in broker.problems):
        return set()  # A duplicate could depend on the sample values.
    external, links = network.external, [*network.all_links()]
    linked = {end for link in links if external.isdisjoint((link.tail, link.head)) for end in (link.tail, link.head)}
    bridges: dict[tuple[str, str | None], set[tuple[str, str | None]]] = {}
    for link in links:
        if link.head in external and link.owner.family.protocol == "mqtt":
            origin = None if link.tail in linked else link.tail
            bridges.setdefault((link.head, origin), set()).add((link.tail, link.route.connection))
    return {name for (name, _), feeding in bridges.items() if len(feeding) > 1}


def _behind_clients(network: Network) -> set[str]:
    """Return the brokers that several links feed, if a client with an external end may send messages to them."""
    external, links = network.external, [*network.all_links()]
    clients = (link for link in links if link.owner.family.is_client)
    reached = {link.head for link in clients if not external.isdisjoint((link.tail, link.head))}
    while more := {link.head for link in links if link.tail in reached} - reached:
        reached |= more
    fed = Counter(link.head for link in links)
    return {name for name in reached if fed[name] > 1}

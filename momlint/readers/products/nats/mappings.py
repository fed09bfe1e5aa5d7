"""Reads subject mappings and applies them to links.

A server maps the messages of its clients and leaf nodes, but not those of routes, gateways or imports. The model can
rename only on links, so it renames on incoming leaf links and on all outgoing links. This is exact if no mapping
matches a mapped or imported subject, and if all servers of a mesh have the same mappings.

``trace`` shows a mapped message under its original subject at the server that publishes it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.model.network.model import Filter
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.nats.meshes import Meshes, RouteHandle
from momlint.readers.products.nats.permissions import MAX_SUBJECTS, reachable
from momlint.readers.products.nats.server import SubjectMappings, server_of
from momlint.readers.products.nats.subjects import collide, covers, intersection, mapping_fault, renaming
from momlint.readers.products.nats.syntax import known_text, list_of, tokens_of
from momlint.readers.products.settings import NOT_MODELLED


def read_mappings(broker: BrokerBuilder, block: Map, account: str) -> None:
    """Record the mappings of an account, or of a server's default account."""
    entry = block.get("mappings", "maps")
    if entry is None:
        return
    renames = [_rename(mapping) for mapping in entry.value.entries] if isinstance(entry.value, Map) else [None]
    if renames:
        simple = None if None in renames else [rename for rename in renames if rename and rename.strip != rename.add]
        server_of(broker).mappings[account] = SubjectMappings(entry.key_at, simple)


def _rename(entry: ConfigEntry) -> Filter | None:
    """Return a mapping as a filter that replaces a prefix, or None if it does anything else."""
    target, values = known_text(entry), list_of(entry)
    if len(values) == 1 and isinstance(destination := values[0], Map) and destination.get("cluster") is None:
        is_total = any(weight.text in ("100", "100%") for weight in tokens_of(destination.get("weight")))
        target = known_text(destination.get("dest", "destination")) if is_total else None
    if target is None or mapping_fault(entry.key, target.text):
        return None
    prefixes = renaming(entry.key, target.text)
    return None if prefixes is None else Filter(entry.key, *prefixes, entry.key_at)


def apply_mappings(meshes: Meshes, leaf_links: Sequence[RouteHandle], stream_links: Sequence[RouteHandle]) -> None:
    """Rename subjects on the links of each account that has mappings, or report the mappings."""
    links = [RouteHandle(broker, position) for broker in meshes.brokers for position in range(len(broker.routes))]
    linker = meshes.linker
    # A mapping yields at most one message, so it cannot cause a loop or a duplicate where links ignore subjects.
    # The same holds for a stream that only stores the subjects of its account.
    storing = {handle for handle in stream_links if handle.route.id.endswith(".subjects")}
    republishing = (handle.route for handle in stream_links if handle.route.outward)
    republished = [
        renamed(entry.pattern, entry) for route in republishing for entry in route.filters if not entry.denied
    ]
    subjects_matter = (
        linker.manifest.declares_interest
        or bool(linker.mqtt_bridges or linker.requests)
        or any(entry.pattern != ">" for handle in links if handle not in storing for entry in handle.route.filters)
    )
    exact = {}
    for broker in meshes.brokers:
        for account, mappings in server_of(broker).mappings.items():
            if mappings.renames is not None and _is_exact(broker, account, mappings.renames, meshes, republished):
                exact[broker.id, account] = mappings.renames
            elif subjects_matter:
                message = phrase("subject-mappings")
                broker.incomplete(mappings.at, message, NOT_MODELLED)
    if not exact:
        return
    is_leaf = set(leaf_links)
    for handle in links:
        route = handle.route
        ends = (route.local.broker or handle.owner.id, route.local.key), (route.remote.broker, route.remote.key)
        sender, receiver = ends if route.outward else ends[::-1]
        rest = Filter(">", "", "", route.at)
        if sender in exact:
            handle.set_filters(reachable(chain([*exact[sender], rest], handle.route.filters, route.at)))
        if receiver in exact and handle in is_leaf:
            handle.set_filters(reachable(chain(handle.route.filters, [*exact[receiver], rest], route.at)))


def _is_exact(
    broker: BrokerBuilder, account: str, renames: Sequence[Filter], meshes: Meshes, republished: Sequence[str]
) -> bool:
    """Return whether renaming on links has the same effect as the mappings of an account."""
    if len(renames) > MAX_SUBJECTS or meshes.linker.mqtt_bridges:
        return False
    unmapped = [renamed(rename.pattern, rename) for rename in renames] + [*republished]
    for other in map(server_of, meshes.meshes.around(broker)):
        other_renames = other.mappings[account].renames if account in other.mappings else None
        if {rename[:3] for rename in other_renames or ()} != {rename[:3] for rename in renames}:
            return False
        unmapped += [subject for key, subject in other.imported if key == account]
    # The model delivers a message at its own server under its original subject.
    misses_local = any(
        collide(filter_, rename.pattern) and not covers(filter_, renamed(rename.pattern, rename))
        for filter_ in meshes.linker.peers.subscribed(broker, account)
        for rename in renames
    )
    return not (
        misses_local
        or any(collide(rename.pattern, subject) for rename in renames for subject in unmapped)
        or any(collide(rename.pattern, other.pattern) for rename, other in combinations(renames, 2))
    )


def renamed(subject: str, rename: Filter) -> str:
    """Return the name that a filter gives a subject."""
    return rename.add + subject.removeprefix(rename.strip)


def chain(first: Sequence[Filter], second: Sequence[Filter], at: At) -> Iterator[Filter]:
    """Yield the filters that have the effect of `first` and then `second`.

    In each list, the first matching filter applies. A denial after each filter of `first` keeps its other subjects from
    matching a later one.
    """
    for entry in first:
        if entry.denied:
            yield Filter(entry.pattern, "", "", at, denied=True)
            continue
        image = renamed(entry.pattern, entry)
        for other in second:
            if (middle := intersection(image, other.pattern)) is not None:
                source = entry.strip + middle.removeprefix(entry.add)
                rename = None if other.denied else renaming(source, renamed(middle, other))
                yield Filter(source, *(rename or ("", "")), at, denied=other.denied)
        if entry is not first[-1]:
            yield Filter(entry.pattern, "", "", at, denied=True)

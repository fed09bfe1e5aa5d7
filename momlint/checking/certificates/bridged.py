"""Writes and verifies the certificate record of one bridged topology.

``momlint check --certificate`` calls `write_record`, and ``momlint verify`` calls `check_record`. A record is a JSON
object that lists the topology's files with their digests. It holds three proofs for those files: ranks for loop
freedom, paths for required delivery, and replica counts for writable stores. The checkers are in `momlint.prove`.

The *model* of a record is the version of the rules that turn files into forwarding steps (`MODEL`). The proof in a
record of another model may not fit today's steps. `check_record` may then search for a new proof, and check that one.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, TypeAlias

from momlint.checking.reading import open_unit
from momlint.checking.units import files_of, units_of
from momlint.model.bridged.address_choices import before_failures, with_every_end
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.opened import Opened, gaps, real_location
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topology
from momlint.prove.certificates.bridged.deliveries import PathChecker, check_deliveries
from momlint.prove.certificates.bridged.loops import Unproved, check_proof
from momlint.prove.certificates.bridged.making import prove
from momlint.prove.certificates.bridged.stores import check_domains, check_stores, proved_domains, proved_stores
from momlint.prove.certificates.digests import digest, seen_from
from momlint.readers.inputs.discovery.discover import discover
from momlint.readers.interface import has_unmirrored_cluster
from momlint.source.values import join
from momlint.source.workspace import Workspace

#: Suggests the paths of each requirement. They are checked before they are written.
FindPaths: TypeAlias = Callable[[BridgedNetwork], Mapping[str, object]]
#: Raise this number if a release finds other forwarding steps in the same files. Records without it have model 1.
MODEL = 7
#: The first model whose records name the files of clients and their grants.
_WITH_CLIENTS = 5
#: The first model in which one topology has all Kafka clusters of a deployment.
_WITH_ONE_KAFKA = 7


class CertifiedTopology(NamedTuple):
    """What a record proves: no message loops in a topology, and `routes` of its `required` routes deliver.

    `opened` is the input that the topology was read from.
    """

    file: str
    topology: Topology
    routes: int
    required: int
    opened: Opened


def write_record(
    opened: Opened, loaded: LoadedTopology, workspace: Workspace, folder: str, find_paths: FindPaths
) -> str:
    """Return the record of a bridged topology, for a certificate in `folder`. Raise `Unproved` if there is none."""
    assert loaded.topology is not None
    if any(gaps(opened, opened.topologies)):
        raise Unproved("its input is incomplete")
    if opened.deployment is not None:
        files = [*opened.deployment.files]
    else:
        main = os.path.realpath(opened.source.file)
        files = [opened.source.file, *sorted(files_of(opened.source.file, workspace) - {main})]
    root = os.path.commonpath([os.path.abspath(workspace.root_of(file)) for file in files])
    record: dict[str, Any] = {
        "discipline": "bridged",
        "model": MODEL,
        "file": seen_from(folder, files[0]),
        "root": seen_from(folder, root),
        "deployment": opened.deployment is not None,
        "sources": [[seen_from(root, file), _digest(file)] for file in files],
    }
    checked = _forwarding(net_of(before_failures(loaded.topology)))
    # Read the files as `verify` will, without the options of this run.
    for document, (_, topology) in enumerate(_topologies(record, folder)):
        if topology is not None and (opened.deployment or document == loaded.index):
            net = net_of(before_failures(topology))
            if _forwarding(net) == checked and _part(topology) == _part(loaded.topology):
                record.update(document=document, **prove(with_every_end(net)))
                record.update(_proved_requirements(net, find_paths(net)))
                return json.dumps(record, separators=(",", ":"))
    raise Unproved("its files alone do not define it; it depends on `--var`, rendering, `images` or other deployments")


def _proved_requirements(net: BridgedNetwork, paths: Mapping[str, object]) -> dict[str, object]:
    """Return the fields about requirements. Those without routes are covered only together with stores."""
    deliveries = dict(_proved_deliveries(net, paths))
    stores = proved_stores(net, deliveries)
    if domains := proved_domains(net, deliveries):
        stores["domains"] = domains
    if not stores:
        routed = {requirement.topic.name for requirement in requirements_of(net) if requirement.stated_routes}
        deliveries = {name: proof for name, proof in deliveries.items() if name in routed}
    return {"deliveries": deliveries, **stores} if deliveries else {}


def _proved_deliveries(net: BridgedNetwork, paths: Mapping[str, object]) -> Iterator[tuple[str, object]]:
    """Yield the requirements whose paths the checker accepts. `verify` counts the others as not covered."""
    checker = PathChecker(net)
    for requirement in requirements_of(net):
        if (name := requirement.topic.name) in paths:
            try:
                checker.check(requirement, paths[name])
            except Unproved:
                continue
            yield name, paths[name]


def check_record(record: Mapping[str, Any], folder: str, find_paths: FindPaths | None = None) -> CertifiedTopology:
    """Check a record of a certificate in `folder`, and return what it proves. May raise `Unproved`."""
    for document, (opened, topology) in enumerate(_topologies(record, folder)):
        if document == record.get("document") and topology is not None:
            net = net_of(before_failures(topology))
            _check_ranks(with_every_end(net), record)
            routes = _check_paths(net, record, find_paths)
            check_stores(net, record)
            check_domains(net, record)
            file = join(join(folder, record["root"]), record["sources"][0][0])
            required = sum(requirement.stated_routes for requirement in requirements_of(net))
            return CertifiedTopology(file, topology, routes, required, opened)
    raise Unproved(
        "the certified files no longer define the whole topology; "
        "a file may have been added, or `momlint check` may report incomplete input"
    )


def _check_paths(net: BridgedNetwork, record: Mapping[str, Any], find_paths: FindPaths | None) -> int:
    """Check the proof of delivery. If its model had no choices at run time, find new paths and check those."""
    deliveries = record.get("deliveries", {})
    try:
        return check_deliveries(net, deliveries)
    except Unproved:
        has_choices = net.has_choices or net.topology.has_address_choices
        has_choices = has_choices or any(end.picks() for topic in net.topology.topics for end in topic.clients)
        # Only a record of another model gets new paths, and only if the topology has choices at run time.
        if record.get("model") == MODEL or not (find_paths and has_choices and isinstance(deliveries, dict)):
            raise
        paths = find_paths(net)
        return check_deliveries(net, {name: paths.get(name, []) for name in deliveries})


def _check_ranks(net: BridgedNetwork, record: Mapping[str, Any]) -> None:
    """Check the proof of loop freedom. If it ranks the steps of another model, find new ranks and check those."""
    try:
        check_proof(net, record)
    except Unproved:
        if record.get("model") == MODEL:
            raise
        check_proof(net, prove(net))


def _topologies(record: Mapping[str, Any], folder: str) -> Iterator[tuple[Opened, Topology | None]]:
    """Yield each topology of a record's files with its input. It is None if it is incomplete or uses other files."""
    root, sources = record.get("root"), record.get("sources")
    if not isinstance(root, str) or not isinstance(sources, list) or not sources:
        raise Unproved("a certificate record does not name its files")
    root = join(folder, root)
    files = [_unchanged(root, entry) for entry in sources]
    workspace = Workspace(root)
    inputs = discover(files, inputs_only=True, root=root).files if record.get("deployment") else files[:1]
    certified = {os.path.realpath(file) for file in files}
    for unit in units_of(inputs, workspace):
        opened = open_unit(unit, workspace)
        used = files_of(unit, workspace)
        is_named = used == certified or (used > certified and _predates_clients(record, opened, used - certified))
        is_whole = is_named and not any(gaps(opened, opened.topologies))
        for loaded in _numbered(record, opened):
            is_bridged = loaded.topology is not None and loaded.topology.protocol == "relay"
            yield opened, loaded.topology if is_whole and is_bridged else None


def _numbered(record: Mapping[str, Any], opened: Opened) -> list[LoadedTopology]:
    """Return the topologies as a record counts them. Earlier models had a last part for clusters without a mirror."""
    topologies, model = [*opened.topologies], record.get("model", 1)
    if opened.deployment is None or not isinstance(model, int) or model >= _WITH_ONE_KAFKA:
        return topologies
    for index, joined in opened.joined.items():
        if has_unmirrored_cluster(joined):
            topologies.insert(len(opened.joined), topologies[index])
    return topologies


def _predates_clients(record: Mapping[str, Any], opened: Opened, unnamed: Collection[str]) -> bool:
    """Return whether an earlier record may lack some files, because they add no broker, link or filter."""
    model = record.get("model", 1)
    if not isinstance(model, int) or model >= _WITH_CLIENTS:
        return False
    for loaded in opened.topologies:
        topology = loaded.topology
        if topology is None:
            continue
        filters = (entry for link in topology.links for entry in link.filters or ())
        places = [broker.place for broker in topology.brokers] + [link.place for link in topology.links]
        places += [entry.place for entry in filters] + [topic.place for topic in topology.topics]
        files = {real_location(opened, *loaded.locate(place)[:2])[0] for place in places}
        if any(os.path.realpath(file) in unnamed for file in files):
            return False
    return True


def _unchanged(root: str, entry: object) -> str:
    """Return the path of a ``[name, digest]`` entry of a record. Raise `Unproved` if the file has changed."""
    match entry:
        case [str(name), str(expected)]:
            file = join(root, name)
            if _digest(file) != expected:
                raise Unproved(f"`{file}` has changed: its SHA-256 is different")
            return file
    raise Unproved("a certificate record does not name its files")


def _digest(file: str) -> str:
    try:
        return digest(file)
    except (OSError, ValueError) as error:
        raise Unproved(f"`{file}` is missing or cannot be read") from error


def _part(topology: Topology) -> object:
    """Return a value that tells apart the parts of a network, even if none has links."""
    return topology.syntax, [topic.name for topic in topology.topics]


def _forwarding(net: BridgedNetwork) -> Sequence[object]:
    """Describe a topology's links and filters without file names and locations."""
    return [
        (
            arc.tail,
            arc.head,
            arc.max_hops,
            arc.echoes,
            arc.unguarded,
            entry.given and entry.given.filter,
            entry.strip,
            entry.add,
            entry.deny,
            entry.whole,
        )
        for arc in net.arcs
        for entry in arc.entries
    ]

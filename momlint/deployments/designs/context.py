"""Holds the two sides of one topology's comparison, and defines a difference between them."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Hashable, Iterable
from dataclasses import replace
from functools import cached_property
from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.drives import is_within
from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Draft, Place, Problem, RelatedDraft, Severity
from momlint.findings.catalogue import rule_name
from momlint.findings.meaning import LinkEffect
from momlint.findings.verdict import Property
from momlint.model.opened import raw_gaps, real_location
from momlint.model.topology.design import Design, Ends
from momlint.model.topology.load import load_alone
from momlint.plan import design as plan
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.interface import link_design
from momlint.source.gaps import Effect, Gap, is_bounded

if TYPE_CHECKING:
    from momlint.model.facts.backlogs import LinkDurability
    from momlint.model.facts.stores import Cluster, Location, Store
    from momlint.model.network import broker as configured
    from momlint.model.network import network
    from momlint.model.network.model import Node
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link
    from momlint.readers.formats.model import Service

DIFFERS: Final = "MOM855"
UNCONFIRMED: Final = "MOM856"
_HIDES_LINKS: Final = Effect.ROUTE | Effect.ADDRESS | Effect.LINK | Effect.BROKER | Effect.OUTSIDE
_HIDES_TOPICS: Final = Effect.FILTER | Effect.TOPIC | Effect.RENAME
#: The help of a finding names this many missing rights.
_MAX_RIGHTS: Final = 6
_WORD: Final = re.compile(r"[^\W\d_]+|\d+")


class Difference(NamedTuple):
    """A finding of the comparison. Differences that share one of their `keys` are one mistake."""

    draft: Draft
    keys: tuple[Hashable, ...] = ()
    #: The ends whose deployed links would have to become the designed ones.
    ends: tuple[Ends, ...] = ()
    #: The broker that would have to change.
    broker: int | None = None
    #: The lines of the faults that a reader has reported about it.
    fault_lines: Collection[tuple[str, int]] = ()
    #: The keys of the entries of ``topics`` that cannot hold while it remains.
    topics: Collection[str] = ()
    #: The setting to edit, if that is not the place of `draft`. The draft still identifies the finding.
    blame: Location | None = None


def store_difference(
    cluster: Cluster, store: Store, stated: Place, location: Location, *, how: str, advice: str
) -> Difference:
    """Return the difference between a store's setting at `location` and the design's key at `stated`."""
    draft = Draft(
        DIFFERS,
        stated.at_setting(location),
        phrase("design-store-differs", noun=store.noun, name=store.name, cluster=cluster.name, how=how),
        f"{advice}, or change the design",
        related=[RelatedDraft(stated, "designed here")],
        label="differs from the design",
        data={"broker": cluster.name, "store": store.name, "key": stated.path[-1]},
    )
    return Difference(draft, keys=((stated.path[-1], location),))


class OmittedLink(NamedTuple):
    """A link that a reader has reported and omitted, such as one that closes a cycle."""

    address: Place
    #: The ends that it may have, because a broker can have several units. The first starts at its own broker.
    ends: tuple[Ends, ...]


class Sides:
    """The design and the broker configuration of one topology."""

    def __init__(self, opened: Opened, loaded: LoadedTopology, design: Design) -> None:
        assert loaded.topology is not None
        self._opened = opened
        self.loaded = loaded
        self.topology = loaded.topology
        self.joined = opened.joined[loaded.index]
        # The design needs only the links of a path. The output of `import` also has the short cuts, with their ids.
        shortcuts = {id_ for id_, link in self.routes.items() if link.route.is_shortcut}
        # The sources and consumers of JetStream use those links too. `streams` compares them.
        streams = self.topology.streams
        copies = {id_ for id_, link in self.routes.items() if link.tail in streams and not link.route.outward}
        self.design = replace(
            design,
            deployed=_without(design.deployed, shortcuts | copies),
            designed=_without(design.designed, shortcuts),
        )

    def name(self, broker: int) -> str:
        """Return the name that the design gives a broker, or else its deployed name."""
        written = self.design.brokers.get(broker)
        return written.name if written else self.topology.brokers[broker].id

    @cached_property
    def alone(self) -> LoadedTopology | None:
        """Return the topology file without its broker files, if it has a product and is valid by itself."""
        if self.topology.product is None:
            return None
        alone = load_alone(self.loaded, link_design)
        return alone if alone.topology and alone.topology.product and not alone.topology.incomplete else None

    @cached_property
    def planned(self) -> plan.Design | None:
        """Return what the plan of `alone` starts from. Its brokers have other indices than those of `topology`."""
        return None if self.alone is None else plan.design_of(self.alone)

    @cached_property
    def nodes(self) -> dict[int, tuple[configured.Broker, Node]]:
        """Return the configuration of each broker that has one."""
        numbers = {broker.id: number for number, broker in enumerate(self.topology.brokers)}
        peers = self.joined.network.peers
        nodes = {}
        for owner in reversed([*peers.brokers.values()]):
            for node in owner.nodes:
                if (number := numbers.get(peers.name(owner.id, node.key))) is not None:
                    nodes[number] = owner, node
        return nodes

    @cached_property
    def routes(self) -> dict[str, network.Link]:
        """Return the configuration of each deployed link, by its id."""
        name_of = self.joined.network.peers.name_of
        return {f"{name_of(link.owner)}.{link.route.id}": link for link in self.joined.network.all_links()}

    @cached_property
    def durability(self) -> dict[str, LinkDurability]:
        """Return the durability of each deployed link, by its id."""
        return self.loaded.link_durability()

    @cached_property
    def processes(self) -> list[str]:
        """Return the name of the process that runs each broker."""
        brokers = self.topology.brokers
        owners = (broker if broker.part_of is None else brokers[broker.part_of] for broker in brokers)
        return [owner.host or owner.id for owner in owners]

    @cached_property
    def _clusters(self) -> dict[str, int]:
        return {node: number for number, cluster in enumerate(self.topology.clusters) for node in cluster.nodes}

    def is_internal(self, ends: Ends) -> bool:
        """Return whether two units belong to one broker or cluster. Routers have their links in another topology."""
        tail, head = (self._clusters.get(self.topology.brokers[end].id, self.processes[end]) for end in ends)
        if tail == head or self.processes[ends[0]] == self.processes[ends[1]]:
            return True
        return all(end in self.nodes and self.nodes[end][0].family.is_proxy for end in ends)

    @cached_property
    def gaps(self) -> list[Problem]:
        """Return the problems that stand for unread input of the brokers."""
        own_files = {self.loaded.source_of(broker.place).file for broker in self.design.brokers.values()}
        return [problem for problem in raw_gaps(self._opened, self._opened.topologies) if problem.file not in own_files]

    @cached_property
    def _gaps(self) -> dict[str | None, Effect]:
        """Return what the unread input of each file may change."""
        effects: dict[str | None, Effect] = {}
        for problem in self.gaps:
            effect = problem.effect if isinstance(problem, Gap) else Effect.ROUTE
            effects[problem.file] = effects.get(problem.file, effect) | effect
        return effects

    @property
    def has_containers(self) -> bool:
        """Return whether the files also start the brokers, as a Compose project does."""
        deployment = self._opened.deployment
        return deployment is not None and bool(deployment.packages)

    @property
    def written_folder(self) -> str | None:
        """Return the folder of the files, if ``render`` has written them."""
        return self._opened.deployment.written_folder if self._opened.deployment else None

    @property
    def main_files(self) -> tuple[str, ...]:
        """Return the file of each project and standalone broker."""
        return self._opened.deployment.main_files if self._opened.deployment else ()

    def is_written(self, location: Location) -> bool:
        """Return whether a value is in a Kustomize base that ``render`` has written, and not in an owner's overlay."""
        file, _ = real_location(self._opened, *location)
        return self.written_folder is not None and is_within(file, posixpath.join(self.written_folder, "base"))

    @cached_property
    def standalone_scripts(self) -> list[str]:
        """Return the scripts that configure a broker, and that no service runs."""
        deployment = self._opened.deployment
        if deployment is None:
            return []
        scripts = set()
        for package in deployment.packages:
            for setup in package.setups:
                if setup.source.format == "script" and not setup.is_guess:
                    scripts.add(setup.source.file)
        return sorted(scripts)

    @property
    def services(self) -> Iterable[Service]:
        """Return the services of the deployment's projects."""
        return self._opened.workloads.values() if isinstance(self._opened, OpenedDeployment) else ()

    def runs_script(self, name: str) -> bool:
        """Return whether the command of a service names a script."""
        bodies = (service.definition.body for service in self.services if service.definition is not None)
        return any(posixpath.basename(word.value) == name for body in bodies for word in body.scalars("command"))

    def services_of(self, ids: Iterable[str]) -> list[Service]:
        """Return the services that run the configured brokers with some ids."""
        workloads = self._opened.workloads if isinstance(self._opened, OpenedDeployment) else {}
        return [workloads[id_] for id_ in ids if id_ in workloads]

    @property
    def is_complete(self) -> bool:
        """Return whether all of the brokers' input was read."""
        return not self._gaps

    @cached_property
    def may_have_more(self) -> bool:
        """Return whether unread input may hold further brokers or links."""
        return any(effect & _HIDES_LINKS for effect in self._gaps.values())

    def is_guessed(self, broker: int) -> bool:
        """Return whether only a script that was not fully evaluated names a broker. It may mean a designed one."""
        owner, node = self.nodes[broker]
        effect = self._gaps.get(owner.file_of(node.at))
        if effect is None or not effect & _HIDES_LINKS:
            return False
        return any(service.unmanaged for service in self.services_of([owner.id]))

    @cached_property
    def has_unread_routes(self) -> bool:
        """Return whether the brokers have links that were not read. The verdict is then always incomplete."""
        gaps = (problem for problem in self.joined.problems if isinstance(problem, Gap))
        return any(Effect.ROUTE in gap.effect and not is_bounded(gap) for gap in gaps)

    def has_unknown_topics(self, ends: Ends) -> bool:
        """Return whether unread input may change the topics that pass between two units."""
        return self._has_gap(ends, _HIDES_TOPICS)

    def has_unknown_settings(self, ends: Ends) -> bool:
        """Return whether unread input may change the addresses or settings of the links between two units."""
        return self._has_gap(ends, _HIDES_LINKS)

    def _has_gap(self, ends: Ends, effects: Effect) -> bool:
        if not self._gaps:
            return False
        owners = [self.nodes[end][0] for end in ends if end in self.nodes]
        owners += (self.routes[link.id].owner for link in self.design.deployed.get(ends, ()) if link.id in self.routes)
        return any(file in self._gaps and self._gaps[file] & effects for owner in owners for file, _ in owner.texts)

    @cached_property
    def refused(self) -> dict[int, set[tuple[str, int]]]:
        """Return the units that configure a link which never stays up, each with the lines of that fault."""
        lines: dict[str, set[tuple[str, int]]] = {}
        for problem in self.joined.problems:
            meaning = rule_name(problem.code).load().meaning(reason_of(problem.message))
            stops_link = meaning.link is LinkEffect.BROKEN or Property.LOOP_FREEDOM in meaning.refutes
            if problem.file and stops_link and problem.severity is not Severity.NOTE:
                own = {(place.file, place.span.start.line) for place in problem.related}
                own.add((problem.file, problem.span.start.line))
                for file, _ in own:
                    lines.setdefault(file, set()).update(own)
        refused: dict[int, set[tuple[str, int]]] = {}
        for broker, (owner, _) in self.nodes.items():
            for file in lines.keys() & {file for file, _ in owner.texts}:
                refused.setdefault(self.design.units[broker], set()).update(lines[file])
        return refused

    @cached_property
    def omitted(self) -> list[OmittedLink]:
        """Return the configured links that the topology lacks."""
        units, peers = self.design.units, self.joined.network.peers
        units_of: dict[str, set[int]] = {}
        for broker, (owner, _) in self.nodes.items():
            units_of.setdefault(owner.id, set()).add(units[broker])
        omitted = []
        for owner in peers.brokers.values():
            own = units_of.get(owner.id, set())
            if self.refused.keys().isdisjoint(own):
                continue
            used = {address for link in self.joined.network.links[owner.id] for address in link.route.addresses()}
            for address in (address for address in owner.addresses() if address not in used):
                target = peers.target(owner, address)
                others = units_of.get(target.id, set()) - own if target else set()
                pairs = (*sorted(product(own, others)), *sorted(product(others, own)))
                if pairs and self.design.deployed.keys().isdisjoint(pairs):
                    place = self.topology.place.at_setting((owner.file_of(address.at), address.at.span))
                    omitted.append(OmittedLink(place, pairs))
        return omitted

    def refused_right(self, ends: Ends) -> tuple[Place, str, Location | None] | None:
        """Return a line of a link between two units whose topics the other end refuses, advice and the permission."""
        name_of = self.joined.network.peers.name_of
        if not all(end in self.nodes for end in ends):
            return None
        tail, head = (self.nodes[end][0] for end in ends)
        for owner, peer, action in ((tail, head, "write"), (head, tail, "read")):
            for login in owner.logins:
                if login.peer == name_of(peer) and (missing := login.missing) and missing[0].actions == (action,):
                    place = self.topology.place.at_setting((owner.file_of(login.at), login.at.span))
                    return place, missing[0].advice, login.restriction
        return None

    def refused_mirror(self, ends: Ends) -> tuple[Place, str, Location | None] | None:
        """Like `refused_right`, for a mirror between two units whose user lacks a right at one of them."""
        peers, names = self.joined.network.peers, {self.topology.brokers[end].id for end in ends}
        for mirror in peers.brokers.values():
            name_of = {node.key: peers.name(mirror.id, node.key) for node in mirror.nodes}
            if not mirror.shares_nodes or not names <= {*name_of.values()}:
                continue
            for login in mirror.logins:
                if login.is_fatal and name_of.get(login.peer, login.peer) in names and (missing := login.missing):
                    place = self.topology.place.at_setting((mirror.file_of(login.at), login.at.span))
                    return place, "; ".join(dict.fromkeys(need.advice for need in missing[:_MAX_RIGHTS])), None
        return None

    def lines_of(self, ends: Ends) -> set[tuple[str, int]]:
        """Return the lines that declare the deployed links between two units, or their first addresses."""
        places = (place for link in self.design.deployed[ends] for place in (link.place, self.address_place(link)))
        return {(file, span.start.line) for file, span, _ in map(self.loaded.locate, places)}

    def config_place(self, broker: int) -> Place:
        """Return where the configuration declares a broker."""
        place = self.topology.brokers[broker].place
        if broker not in self.nodes:
            return place
        owner, node = self.nodes[broker]
        return place.at_setting((owner.file_of(node.at), node.at.span))

    def address_place(self, link: Link, position: int = 0) -> Place:
        """Return the location of one address of a deployed link, or else that of the link."""
        route = self.routes.get(link.id)
        if route is None or not route.route.remote.addresses:
            return link.place
        at = route.route.remote.addresses[position].at
        return link.place.at_setting((route.owner.file_of(at), at.span))

    def source(self, place: Place) -> tuple[str, Hashable]:
        """Return the file that the user edits for a place, and the position in it."""
        file, span = real_location(self._opened, *self.loaded.locate(place)[:2])
        return file, span.start

    def signature(self, text: str, brokers: Iterable[int]) -> str:
        """Return a text without the words in the names of some brokers, so that it is the same across a fleet."""
        own_words = {word for broker in brokers for word in _WORD.findall(self.name(broker))}
        return _WORD.sub(lambda word: "" if word[0] in own_words else word[0], text)


def _without(links: dict[Ends, list[Link]], ids: set[str]) -> dict[Ends, list[Link]]:
    remaining = {ends: [link for link in parallel if link.id not in ids] for ends, parallel in links.items()}
    return {ends: parallel for ends, parallel in remaining.items() if parallel}

"""Joins the configuration of several brokers into one topology."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.findings import Problem
from momlint.products.documents import Documents, RoutedDocuments
from momlint.products.endpoints import Endpoint, PeerKey, Resolution
from momlint.products.form import NativeFile
from momlint.products.naming import host_names_of
from momlint.products.peer_checks import address_problems, client_id_clashes
from momlint.products.resolving import AddressIndex
from momlint.products.traits import link_traits
from momlint.products.wiring import Manifest, Wiring
from momlint.source import Source
from momlint.source.link_traits import LinkTraits

_GAPS = ("MOM101", "MOM813", "MOM815", "MOM816")


class Joined(NamedTuple):
    """A topology's documents, the problems in its configuration files, and its brokers and links."""

    sources: list[Source]
    problems: list[Problem]
    wiring: Wiring
    #: Whether there are unknown topics, and none of their values causes a loop.
    is_loop_free: bool = False

    @property
    def kinds(self) -> dict[str, str]:
        """Return the product of each configuration file, including fragments."""
        return {file: native.kind for native in self.wiring.files.values() for file, _ in native.texts}

    @property
    def routed(self) -> bool:
        """Return whether the brokers are routers."""
        return self.wiring.routed

    @property
    def has_unknown_links(self) -> bool:
        """Return whether input that was not understood may add links or change their costs."""
        filters = {one for native in self.wiring.files.values() for one in native.unknown_filters}
        return any(one.code in _GAPS and one not in filters for one in self.problems)

    def link_traits(self) -> dict[str, LinkTraits]:
        """Return the traits of each link, by link id."""
        return link_traits(self.wiring)


def join(
    files: Sequence[NativeFile],
    peers: Mapping[PeerKey, Resolution] | None = None,
    names: Mapping[str, str] | None = None,
    manifest: Manifest | None = None,
    *,
    join_similar: bool = False,
    blocked: bool = False,
    check_external: bool = False,
) -> Joined:
    """Join brokers into one topology. This modifies `files`, so each can be joined only once.

    `peers` holds the resolved addresses; by default they are resolved among `files`. `names` holds preferred names by
    broker id. `join_similar` links each address to the only broker that it resembles. `blocked` removes the topics
    that unevaluated access control may block. `check_external` declares external brokers as ordinary ones.
    """
    if peers is None:
        peers = resolve_among([endpoint_of(native) for native in files])
    if join_similar:
        ids = {native.id for native in files}
        peers = {
            key: one._replace(kind="found") if one.kind == "similar" and len(ids & {*one.targets}) == 1 else one
            for key, one in peers.items()
        }
    wiring = Wiring(files, peers, names or {}, manifest or Manifest(), blocked=blocked)
    for group in wiring.implied.values() if check_external else ():
        group[:] = [one._replace(external=False) for one in group]
    problems = [problem for native in files for problem in native.problems]
    problems += [*address_problems(wiring), *client_id_clashes(wiring)]
    sources = (RoutedDocuments if wiring.routed else Documents)(wiring, in_manifest=manifest is not None).sources()
    # Brokers that run the same file have the same problems.
    unique = {(one.code, one.file, one.span, one.message): one for one in problems}
    return _decide_unknown_topics(Joined(list(sources), [*unique.values()], wiring))


def _decide_unknown_topics(joined: Joined) -> Joined:
    """Check unknown MQTT topics for all values, and remove their problems if no value changes the verdict."""
    topics = {one for native in joined.wiring.files.values() for one in native.unknown_topics}
    others = [one for one in joined.problems if one not in topics]
    if not topics or any(one.code in ("MOM101", "MOM815", "MOM816") for one in others):
        return joined
    from momlint.products.unknown_topics import decide

    decision = decide(joined.wiring)
    return joined._replace(
        problems=others if decision.is_irrelevant else joined.problems, is_loop_free=decision.is_loop_free
    )


def endpoint_of(native: NativeFile) -> Endpoint:
    """Create the endpoint for a broker whose deployment is already known, so that folders do not matter."""
    return Endpoint(native, native.id, file_names=host_names_of(native.file))


def resolve_among(endpoints: Sequence[Endpoint], declared: Sequence[str] = ()) -> dict[PeerKey, Resolution]:
    """Resolve all addresses of brokers that run together. `declared` names further brokers without files."""
    index = AddressIndex(endpoints, declared)
    return {key: resolution for endpoint in endpoints for key, resolution in index.peers(endpoint).items()}

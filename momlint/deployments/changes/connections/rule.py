"""MOM854: a change separates an address from its broker. The base is assumed to work.

Each broken connection becomes a problem, which hides the passwords in the lines that it quotes.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.base.old_files import plain_name
from momlint.deployments.changes.connections import broker_side
from momlint.deployments.changes.connections.broker_side import EditedBroker, EditedService, edited_services
from momlint.deployments.changes.connections.client_side import edited_addresses
from momlint.deployments.changes.connections.edits import EditableSpan, longest_word
from momlint.deployments.changes.connections.revisions import BrokenConnection, Change, labels_of, paired_servers
from momlint.deployments.changes.connections.sites import KUBERNETES, Server, Site
from momlint.deployments.changes.renames.mentions import showing_only
from momlint.findings import Problem, Related
from momlint.readers.checks.certainty import graded
from momlint.source.credentials import MIN_VALUE

#: One edit may have several of these effects, and only the first is reported.
_CHECKS: Final = (
    broker_side.lost_names,
    broker_side.local_listeners,
    broker_side.local_advertisements,
    broker_side.lost_ports,
    broker_side.new_demands,
)


def broken_connections(change: Change) -> list[BrokenConnection]:
    """Return one break for each edited line. Several variants of a site, and several clients, may share an edit."""
    by_line: dict[tuple[str, int], BrokenConnection] = {}
    places: dict[tuple[str, int], list[EditableSpan]] = {}
    clients: dict[tuple[str, int], list[str]] = {}
    guessed = _guessed_files(change)
    for found in (*_edited_brokers(change), *edited_addresses(change)):
        doubt = found.doubt or guessed.get(plain_name(found.edit.file)) or guessed.get(found.other.file, "")
        broken = found._replace(doubt=doubt)
        line = broken.edit.line
        if line not in by_line or (by_line[line].doubt and not broken.doubt):
            by_line[line] = broken
        places.setdefault(line, []).extend(broken.places)
        clients.setdefault(line, []).extend(broken.clients)
    return [broken._replace(places=places[line], clients=clients[line]) for line, broken in by_line.items()]


def problem_of(broken: BrokenConnection) -> Problem:
    """Describe a break for the report."""
    problem = Problem(
        code="MOM854",
        span=broken.edit.span,
        message=broken.message,
        help=broken.advice,
        related=(Related(*broken.other, broken.other_label),),
        file=broken.edit.file,
        label="the change is here",
        data={"broker": broken.broker},
    )
    return graded(problem, broken.doubt)


class _Candidate(NamedTuple):
    """A server that the change may cut off, with its edited Services. `stopped_at` is set if it is scaled to zero."""

    broker: EditedBroker
    services: Sequence[EditedService] = ()
    stopped_at: EditableSpan | None = None


def _guessed_files(change: Change) -> dict[str, str]:
    """Return the doubt about each sample that a site reads, and each file that only sites with guessed values have."""
    guessed: dict[str, str] = {}
    samples: dict[str, str] = {}
    stated: set[str] = set()
    for site in change.new.sites.values():
        samples |= {guess.file: guess.doubt for guess in site.project.guesses if guess.file}
        if doubt := next((guess.doubt for guess in site.project.guesses if guess.decides_all), ""):
            guessed |= dict.fromkeys(site.files, doubt)
        elif site.project.services:
            stated.update(site.files)
    return {file: doubt for file, doubt in guessed.items() if file not in stated} | samples


def _edited_brokers(change: Change) -> Iterator[BrokenConnection]:
    candidates: list[_Candidate] = []
    for key, old in change.old.sites.items():
        new = change.new.sites.get(key)
        if new is not None and new is not old:
            candidates += _candidates(change, old, new)
    change.load({word for candidate in candidates for word in _search_words(candidate.broker)})
    for candidate in candidates:
        if candidate.broker.is_broker:
            yield from _breaks(candidate)


def _candidates(change: Change, old: Site, new: Site) -> Iterator[_Candidate]:
    """Yield the servers of a site that have an edit. This needs no addresses, so it reads no further file."""
    successors = dict(paired_servers(old, new))
    for server in old.servers.values():
        successor = successors.get(server)
        if count := _stopped_at(server, successor, new):
            yield _Candidate(EditedBroker(change, server, successor or server), stopped_at=count)
        elif successor is not None and not successor.is_stopped:
            broker = EditedBroker(change, server, successor)
            is_edited = _signature(server) != _signature(successor) or bool(broker_side.edited_logins(broker))
            services = [service for service in edited_services(broker) if is_edited or service.is_edited]
            if is_edited or services:
                yield _Candidate(broker, services)


def _breaks(candidate: _Candidate) -> Iterator[BrokenConnection]:
    broker = candidate.broker
    if candidate.stopped_at is not None:
        yield broker_side.stopped(broker, candidate.stopped_at)
        return
    found = [broken for service in candidate.services for broken in service.breaks()]
    for check in _CHECKS:
        found = found or [*check(broker)]
    yield from found
    yield from broker_side.new_passwords(broker)


def _stopped_at(server: Server, successor: Server | None, site: Site) -> EditableSpan | None:
    """Return the count of replicas with which the change stops a server. Kubernetes then has no such server."""
    if server.is_stopped:
        return None
    if workload := server.workload:
        later = site.objects.workload_named(workload.name, workload.namespace)
        return later.stopped_at if later else None
    definition = server.container.definition if server.container else None
    if definition and server.site.platform == KUBERNETES:
        key = definition.kind, definition.name.value
        return None if key in server.site.objects.stopped_resources else site.objects.stopped_resources.get(key)
    return successor.place if successor and successor.container and successor.is_stopped else None


def _signature(server: Server) -> object:
    return server.names, server.forwards, broker_side.signature_of(server)


def _search_words(broker: EditedBroker) -> set[str]:
    """Return words of which a file with an address of a broker has one. A variable may supply the host."""
    logins = broker_side.edited_logins(broker)
    return labels_of(broker.old).union(longest_word(login.old.text) for login in logins if login.old.text)


def masked_sources(
    breaks: Collection[BrokenConnection], lines_of: Callable[[str], Sequence[str]]
) -> Iterator[tuple[str, SourceLines]]:
    """Yield the files that the findings quote. Their lines show only the cited values, and no password."""
    shown: dict[str, list[EditableSpan]] = {}
    secrets: dict[str, set[str]] = {}
    hidden: dict[str, list[EditableSpan]] = {}
    for broken in breaks:
        for place in (broken.edit, broken.other):
            shown.setdefault(place.file, []).append(place)
            secrets.setdefault(place.file, set()).update(text for text in broken.secrets if len(text) >= MIN_VALUE)
        for place in broken.secret_places:
            hidden.setdefault(place.file, []).append(place)
    for file, places in shown.items():
        lines = lines_of(file)
        masked = showing_only([place.span for place in places], plain_name(file), lines)
        ranges = _offsets(hidden.get(file, ()), lines)
        yield file, SourceLines(lines, credentials_of(masked) | FileCredentials(ranges, secrets[file]))


def _offsets(places: Collection[EditableSpan], lines: Sequence[str]) -> Iterator[tuple[int, int]]:
    starts = [0]
    for line in lines:
        starts.append(starts[-1] + len(line) + 1)
    for place in places:
        start, end = (starts[min(line, len(starts)) - 1] + column - 1 for line, column in place.span)
        yield start, end

"""Implement ``momlint verify``, which checks a certificate against the files that it names."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any, Final

from momlint.base.errors import UsageError
from momlint.base.escaping import plain_path, printable
from momlint.base.phrasing import counted, joined
from momlint.cli import exit_codes
from momlint.cli.console import write
from momlint.findings.verdict import Standing

if TYPE_CHECKING:
    from momlint.checking.certificates.routed import VerifiedRecord
    from momlint.model.bridged.network import BridgedNetwork
    from momlint.model.opened import Opened
    from momlint.prove.certificates.routed.form import ProvedCounts

#: The solver's resource limit per property. Unlike a timeout, it gives the same result on every machine.
_RLIMIT: Final = 2_000_000_000


def verify(path: str) -> int:
    """Check the certificate at `path`, print the result and return the exit code.

    Raise `UsageError` if the file is unreadable.
    """
    from momlint.checking.certificates.routed import read_records
    from momlint.prove.certificates.routed.form import InvalidCertificate

    try:
        records = read_records(path)
        lines = [line for record in records for line in _accepted(record, os.path.dirname(path))]
    except InvalidCertificate as error:
        write(printable(plain_path(f"{path}: refused: {error}")) + "\n")
        return exit_codes.FINDINGS
    except OSError as error:
        raise UsageError(f"{path}: {error.strerror or error}") from error
    write("".join(printable(plain_path(line)) + "\n" for line in lines))
    write(f"Accepted: {counted(len({_topology_of(record) for record in records}), 'topology', 'topologies')}.\n")
    return exit_codes.OK


def _topology_of(record: Mapping[str, Any]) -> tuple[str, str]:
    """Return the files and document that identify a record's topology. A topology has one record per analyser."""
    return repr(record.get("sources")), repr(record.get("document"))


def _accepted(record: Mapping[str, Any], folder: str) -> list[str]:
    """Check a record and return the lines that describe what it proves. Raise `InvalidCertificate` if it is invalid."""
    from momlint.checking.certificates.routed import accept

    if record.get("discipline") == "bridged":
        return [_of_bridges(record, folder)]
    if record.get("discipline") == "pubsub":
        return _of_clients(record, folder)
    return [_sentence(accept(record, folder))]


def _find_paths(net: BridgedNetwork) -> Mapping[str, object]:
    """Suggest the paths that a certificate of an earlier release lacks. The checker does not trust them."""
    from momlint.checking.certificates.records import find_paths

    return find_paths(net)


def _of_bridges(record: Mapping[str, Any], folder: str) -> str:
    """Check a record about a bridged topology and return the line that states what it proves."""
    from momlint.checking.certificates.bridged import check_record
    from momlint.prove.certificates.bridged.loops import Unproved
    from momlint.prove.certificates.routed.form import InvalidCertificate

    try:
        file, topology, routes, required, opened = check_record(record, folder, _find_paths)
    except Unproved as error:
        raise InvalidCertificate(str(error)) from error
    if covered := record.get("deliveries"):
        _refuse_broken(opened, covered, has_tolerance=topology.tolerate is not None)
    size = f"{counted(len(topology.brokers), 'broker')} and {counted(len(topology.links), 'link')}"
    clauses = [f"{file}: `{opened.network_name(topology)}`: no message loops among {size}"]
    if routes:
        clauses.append(f"{counted(routes, 'required route delivers', 'required routes deliver')} in normal operation")
    stores = _store_clauses(record)
    clauses += stores
    clients = [client for topic in topology.topics for client in topic.delivering_clients]
    uncovered = {
        counted(required - routes, "required route"): required > routes,
        "the assumed connections of clients": any(
            condition.standing is Standing.ASSUMED for client in clients for condition in client.hop.conditions
        ),
        "the unknown grants of clients": any(
            (client.hop.writable if client.role == "publishers" else client.hop.readable) is None for client in clients
        ),
        "`never`": any(topic.forbids for topic in topology.topics),
        "`max_latency_ms`": any(topic.has_latency_budget for topic in topology.topics),
        "`durable`": any(topic.durable for topic in topology.topics),
        "delivery after `failures`" if stores else "`failures`": topology.colours_declared
        or topology.tolerate is not None,
        "`specs`": bool(topology.specs),
    }
    if names := [name for name, is_present in uncovered.items() if is_present]:
        clauses.append(f"not covered: {joined(names)}")
    return "; ".join(clauses)


def _store_clauses(record: Mapping[str, Any]) -> list[str]:
    """Return the clauses that state which failures the stores of a checked record survive."""
    keys_by_count: dict[int, list[str]] = {}
    for key, claim in record.get("domains", {}).items():
        keys_by_count.setdefault(len(claim["stores"]), []).append(f"`{key}: {claim['failures']}`")
    events = [(len(record.get("stores", ())), "when members fail")]
    events += ((count, f"under {joined(keys)}") for count, keys in keys_by_count.items())
    forms = "required store stays writable", "required stores stay writable"
    return [f"{counted(count, *forms)} {event}" for count, event in events if count]


def _refuse_broken(opened: Opened, covered: Collection[str], *, has_tolerance: bool) -> None:
    """Raise `InvalidCertificate` if a covered requirement fails or is in doubt.

    Its paths show only that the filters match.
    """
    from momlint.checking import Options, report_on
    from momlint.checking.verdict import why_uncertifiable
    from momlint.prove.certificates.routed.form import InvalidCertificate

    # Only the solver decides many tolerated failures.
    options = Options(engine="auto" if has_tolerance else "graph", finds_corrections=False)
    requirements = report_on(opened, options).verdict.requirements
    if reason := why_uncertifiable(entry for entry in requirements if entry.topic in covered):
        raise InvalidCertificate(reason)


def _of_clients(record: Mapping[str, Any], folder: str) -> list[str]:
    """Check a record about publish/subscribe clients and return the lines that list its proved properties."""
    from momlint.checking.certificates.routed import open_record
    from momlint.prove.certificates.routed.form import InvalidCertificate
    from momlint.rules.protocols.clients.certificate import InvalidClientProof, check_record
    from momlint.rules.protocols.clients.read import read
    from momlint.solvers.sessions import GaveUp, SolverLimits

    main, loaded = open_record(record, folder)
    assert loaded.topology is not None
    clients = read(loaded).clients
    if clients is None:
        raise InvalidCertificate(f"`{main}` declares no clients in the certified document")
    try:
        shown = check_record(clients, record, SolverLimits(_RLIMIT))
    except (GaveUp, InvalidClientProof) as error:
        raise InvalidCertificate(f"{main}: `{loaded.topology.name}`: {error}") from error
    number = counted(len(shown.properties), "property", "properties")
    holds = "holds" if len(shown.properties) == 1 else "hold"
    whom = "the given clients" if shown.exact else "any number of clients"
    lines = [f"{main}: `{loaded.topology.name}`: {number} {holds} for {whom}"]
    for proved in shown.properties:
        lines += [f"  {proved.title}", *(f"    {sentence}" for sentence in proved.words)]
    return lines


def _sentence(accepted: VerifiedRecord) -> str:
    """Return the line that states what a record about a routed topology proves.

    The ``cut_*`` counts are cases without any path. `unspoken` counts the tolerated failures that are not covered.
    """
    shown = accepted.shown
    clauses = [f"messages arrive for {counted(shown.pairs, 'broker pair')}{_scenarios_phrase(shown)}"]
    if accepted.has_levels and shown.colours + shown.promised:
        clauses.append("each pair only in the failures that its topics must survive")
    if shown.cut_failing + shown.cut_promised:
        clauses.append(
            f"except in {counted(shown.cut_failing + shown.cut_promised, 'case')} where a failure leaves no path"
        )
    if shown.cut_calm:
        clauses.append(f"except in {counted(shown.cut_calm, 'case')} where no path exists even without failures")
    if shown.shortest:
        clauses.append(f"on shortest paths{_destinations_phrase(shown.shortest, shown.brokers)}")
        if shown.smallest:
            clauses.append(
                f"with ties broken by the smallest next hop{_destinations_phrase(shown.smallest, shown.brokers)}"
            )
    sentence = f"{accepted.file}: `{accepted.topology}`: {', '.join(clauses)}"
    uncovered = list(accepted.uncovered)
    if shown.unspoken is None:
        uncovered.append("tolerated states without a scenario (too many)")
    elif shown.unspoken:
        uncovered.append(f"{counted(shown.unspoken, 'tolerated state')} without a scenario")
    return f"{sentence}; not covered: {joined(uncovered)}" if uncovered else sentence


def _scenarios_phrase(shown: ProvedCounts) -> str:
    """Return a phrase that lists the certified failure states, or an empty string if there is only one state."""
    parts = ["in normal operation"] * shown.intact
    # Mention a single scenario only if other states exist, whether or not the certificate covers them.
    if shown.colours > 1 or (shown.colours and (shown.intact + shown.promised or shown.unspoken != 0)):
        parts.append(f"in {_each(shown.colours, 'failure scenario')}")
    if shown.promised:
        qualifier = " without a scenario" if shown.colours > 0 else ""
        parts.append(f"in {_each(shown.promised, 'tolerated failure')}{qualifier}")
    return f" {joined(parts)}" if shown.colours + shown.promised and parts else ""


def _each(number: int, noun: str) -> str:
    return f"1 {noun}" if number == 1 else f"each of {counted(number, noun)}"


def _destinations_phrase(count: int, brokers: int) -> str:
    return "" if count == brokers else f" to {count} of {brokers} brokers"

"""Reads a certificate file, and verifies the records of routed topologies: their file digests, and then their claims.

``momlint verify`` calls `read_records`, and then `accept` for each record.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from momlint.base.access import Access, read_regular
from momlint.base.errors import UsageError
from momlint.checking.reading import open_file
from momlint.model.topology.service_levels import has_service_levels
from momlint.model.topology.uplinks import hub_routed, needs_each_uplink
from momlint.prove.certificates.digests import seen_from
from momlint.prove.certificates.routed.checker import check_record, digest
from momlint.prove.certificates.routed.form import HUBS_ONLY, InvalidCertificate, ProvedCounts, is_legacy, read

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology, Topology

_LEGACY_ADVICE = (
    "; this certificate has the format of an earlier release, which assumed that all routes are recomputed after a "
    "failure; write a new one with `momlint check --certificate`"
)


@dataclass(frozen=True, slots=True)
class VerifiedRecord:
    """A verified record: its file, the topology's name, the proved counts and the requirements that it omits."""

    file: str
    topology: str
    shown: ProvedCounts
    uncovered: Sequence[str] = ()
    #: Whether entries of ``topics`` have their own ``tolerate``.
    has_levels: bool = False


def read_records(path: str) -> list[dict[str, Any]]:
    """Return the records of the certificate at `path`. Raise `InvalidCertificate` or `OSError` on failure."""
    # A certificate grows with its topologies, so the usual file size limit does not apply.
    return read(read_regular(path, None))


def accept(record: Mapping[str, Any], folder: str) -> VerifiedRecord:
    """Check one routing record of a certificate in `folder`.

    Raise `InvalidCertificate` if it is invalid, and `UsageError` if its topology uses Parquet and pyarrow is missing.
    """
    main, loaded = open_record(record, folder)
    topology = loaded.topology
    assert topology is not None
    try:
        shown = check_record(topology, record)
    except InvalidCertificate as error:
        advice = _LEGACY_ADVICE if is_legacy(record) else ""
        raise InvalidCertificate(f"{main}: `{topology.name}`: {error}{advice}") from error
    uncovered = _uncovered(loaded, hubs_only=record.get("leaves") == HUBS_ONLY)
    return VerifiedRecord(main, topology.name, shown, uncovered, has_service_levels(topology))


def _uncovered(loaded: LoadedTopology, *, hubs_only: bool) -> list[str]:
    """Name the requirements of a topology about which a routed record says nothing."""
    topology = loaded.topology
    assert topology is not None
    follows_hubs = bool(hub_routed(topology))
    computes_paths = topology.recovery_rows is None and topology.protocol == "shortest-path"
    is_omitted = {
        "`takeover`": topology.takeover,
        "the paths from and to edges": hubs_only,
        "the routes that edges take over their hubs": follows_hubs and not hubs_only,
        "uplinks other than the best": needs_each_uplink(topology) and not follows_hubs,
        "other equally short paths": computes_paths and (topology.table_rows or not topology.heals),
        "the distribution among several subscribers": _needs_multicast(topology),
        "`unprotected`": topology.unprotected,
        "`max_hops`": any(topic.max_hops is not None for topic in topology.topics),
        "`max_latency_ms`": any(topic.has_latency_budget for topic in topology.topics),
        "`specs`": topology.specs,
        "`delivery`": "delivery" in topology.section_places,
    }
    return [name for name, omitted in is_omitted.items() if omitted]


def _needs_multicast(topology: Topology) -> bool:
    if topology.forwarding.multicasts:
        return False
    from momlint.prove.routed.competition import audiences

    return any(audiences(topology))


def open_record(record: Mapping[str, Any], folder: str) -> tuple[str, LoadedTopology]:
    """Return the file and the topology that a record names.

    Raise `InvalidCertificate` if any source file has changed.
    """
    file, sources, document = record.get("file"), record.get("sources"), record.get("document")
    if not isinstance(file, str) or not isinstance(sources, list) or type(document) is not int:
        raise InvalidCertificate("a certificate record does not name its topology")
    for entry in sources:
        match entry:
            case [str(name), str(wanted)]:
                if digest(_resolve_path(folder, name)) != wanted:
                    raise InvalidCertificate(f"`{_resolve_path(folder, name)}` has changed: its SHA-256 is different")
            case _:
                raise InvalidCertificate("a certificate record does not name its files")
    named = [entry[0] for entry in sources]
    main = _resolve_path(folder, file)
    if not named or named[0] != file:
        raise InvalidCertificate(f"a record has no digest for `{main}`")
    loaded = _load(main, document)
    topology = loaded.topology
    if topology is None:
        raise InvalidCertificate(f"`{main}` has no valid topology in document {document}")
    used = list(dict.fromkeys(seen_from(folder, source.file) for source in loaded.sources))
    if used != named:
        raise InvalidCertificate(f"`{main}` now uses other files: {', '.join(used)}")
    return main, loaded


def _load(file: str, document: int) -> LoadedTopology:
    # No root folder is needed: the caller rejects any file whose digest the certificate does not list.
    topologies: Sequence[LoadedTopology] = open_file(file, Access(None)).topologies
    if not 0 <= document < len(topologies):
        raise InvalidCertificate(f"`{file}` has no document {document}")
    loaded = topologies[document]
    if loaded.topology is not None and loaded.topology.recovery_file is not None:
        from momlint.model.recovery.columns import INSTALL, is_parquet, why_no_parquet
        from momlint.model.recovery.read import attach_recovery

        path = loaded.topology.recovery_file
        reason = why_no_parquet() if is_parquet(path) else None
        if reason is not None:  # a missing library does not make the certificate invalid
            raise UsageError(f"{file}: `{path}` cannot be read: {reason}; {INSTALL}")
        attach_recovery(loaded)
    return loaded


def _resolve_path(folder: str, name: str) -> str:
    return os.path.normpath(os.path.join(folder, name)).replace(os.sep, "/")

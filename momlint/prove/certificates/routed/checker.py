"""Checks the claims of one record against a routed topology.

`form` describes the records. A *state* is one set of failed links and brokers, and the *intact* state has none.
"""

from __future__ import annotations

import reprlib
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from momlint.base.progress import announce_step
from momlint.model.topology.uplinks import between_hubs
from momlint.prove.certificates.digests import digest as digest_of
from momlint.prove.certificates.routed.costs import verify
from momlint.prove.certificates.routed.form import (
    HUBS_ONLY,
    LEGACY_CLAIMS,
    MAX_LEVEL,
    ClaimedCosts,
    InvalidCertificate,
    ProvedCounts,
    is_legacy,
    read_record,
)
from momlint.prove.certificates.routed.inputs import (
    NO_HOP,
    CheckerInput,
    Ints,
    States,
)

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


def check_record(topology: Topology, data: Mapping[str, Any]) -> ProvedCounts:
    """Check a record's claims against a topology, ignoring file digests. Raise `InvalidCertificate` if a claim fails.

    With recovery tables, the record needs path costs along those tables in every colour. Otherwise it needs:

    * Distances wherever next hops are computed. With ``shortest-path``, that is every state, or only the no-failure
      state under ``after_failure: keep``. With ``tables`` that heal, it is every state with a failure.
    * Path costs wherever messages may leave the shortest paths. With ``tables``, that is every state, or only the
      no-failure state if they heal. With ``shortest-path``, it is every state if there are static routes or next hops
      do not react to failures.
    """
    if data.get("leaves") == HUBS_ONLY:
        topology = between_hubs(topology)
    # A legacy record covers fewer states, but each of them must pass the same checks.
    states = States.of(topology, colours_only=is_legacy(data))
    record = read_record(data, len(topology.brokers), len(states.failed))
    checker_input = CheckerInput.of(topology, states, record.unit, only_required=record.only_required)
    all_states = np.arange(len(states.failed))
    is_intact = np.array([not any(failed) for failed in states.failed])
    intact, failing = all_states[is_intact], all_states[~is_intact]
    levels = np.full(checker_input.n, MAX_LEVEL)
    cut = np.zeros(all_states.size, np.int64)
    # Find the next hops, and the states that need path costs. Verify the distances that computed next hops depend on.
    if topology.recovery_rows is not None:
        from momlint.model.routed.recovery_tables import table_of_rows

        hops = checker_input.recovery_hops(table_of_rows(topology.recovery_rows, all_states.size))
        path_states = all_states
    else:
        hops, is_shortest_path = checker_input.table_hops(), topology.protocol == "shortest-path"
        if is_shortest_path:
            distance_states = all_states if topology.heals else intact
            has_static_routes = (hops.base != NO_HOP).any()
            keeps_hops = failing.size and not topology.heals
            path_states = all_states if has_static_routes or keeps_hops else intact[:0]
        elif topology.heals:
            distance_states, path_states = failing, intact
        else:
            distance_states, path_states = intact[:0], all_states
        if distance_states.size:
            # Without failures the distances must equal the base, because computed next hops come from the base.
            distances = _restricted_to(record.distances, np.intersect1d(distance_states, failing), "distances")
            cut[distance_states], computed = verify(
                checker_input, distances, None, np.ones_like(levels), _announced(distance_states)
            )
            if is_shortest_path and path_states.size:
                hops = checker_input.rows_beside(hops, computed)
    # Verify the path costs along the next hops.
    if path_states.size:
        walks = _restricted_to(record.walks, path_states, "path costs")
        if record.levels is None:
            raise InvalidCertificate("the record has no `levels`")
        levels = record.levels
        cut[path_states], _ = verify(checker_input, walks, hops, levels, _announced(path_states))
    shown = ProvedCounts(
        brokers=checker_input.n,
        colours=states.colours,
        intact=states.intact,
        promised=states.promised,
        unspoken=states.unspoken,
        pairs=int(checker_input.needed.sum()),
        cut_calm=int(cut[intact].sum()),
        cut_failing=int(cut[failing[failing < states.colours]].sum()),
        cut_promised=int(cut[failing[failing >= states.colours]].sum()),
        shortest=int((levels > 0).sum()),
        smallest=int((levels > 1).sum()),
    )
    _check_counts(data, shown)
    return shown


def _announced(states: Ints) -> Iterator[int]:
    """Yield the states, and show the progress."""
    for index, state in enumerate(states.tolist()):
        announce_step("verifying scenario", index, states.size)
        yield state


def _check_counts(data: Mapping[str, Any], shown: ProvedCounts) -> None:
    """Raise `InvalidCertificate` unless the counts that a record claims equal the proved ones."""
    proved = shown._asdict()
    names: Sequence[str] = ProvedCounts._fields[:-2]  # a record does not claim `shortest` and `smallest`
    if is_legacy(data):
        names = LEGACY_CLAIMS
        proved["colours"] = max(shown.colours, 1)
    for name in names:
        claimed = data["claims"].get(name, "nothing")
        if claimed != proved[name]:
            raise InvalidCertificate(
                f"the record claims {reprlib.repr(claimed)} for `{name}`, but proves {proved[name]}"
            )


def _restricted_to(potentials: ClaimedCosts | None, states: Ints, description: str) -> ClaimedCosts:
    """Return the claimed costs, after checking that they differ from the base costs only in `states`.

    Raise `InvalidCertificate` if they are missing or differ in another state.
    """
    if potentials is None:
        raise InvalidCertificate(f"the record has no {description}")
    others = np.ones(potentials.bounds.size - 1, bool)
    others[states] = False
    if np.diff(potentials.bounds)[others].any():
        raise InvalidCertificate(f"the record has {description} for a state that must not have any")
    return potentials


def digest(file: str) -> str:
    """Return a file's SHA-256 in hexadecimal. Raise `InvalidCertificate` if the file is missing or unreadable."""
    try:
        return digest_of(file)
    except FileNotFoundError as error:
        raise InvalidCertificate(f"there is no file `{file}`") from error
    except (OSError, ValueError) as error:
        raise InvalidCertificate(f"`{file}` cannot be read: {error}") from error

"""Defines the interface of an analyser, which checks one routing model, such as routed or bridged.

The linter, fleet and commands use analysers only through these protocols. `momlint.rules.analysers` lists them.
`momlint.model.failures` defines what they tell the commands about a route.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeAlias

from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, Proof, RelatedDraft, ReportSection, Summary
from momlint.prove.options import Acceptance, EngineChoice

if TYPE_CHECKING:
    from momlint.model.custom_rules.records import CustomRule
    from momlint.model.topology.load import LoadedTopology

#: Recovery tables by URL, in the analyser's own format.
Tables: TypeAlias = Mapping[str, Any]


class FleetServices(NamedTuple):
    """Optional services that `momlint.run.workers` provides to an analyser.

    `spread` distributes queries to workers (see `momlint.prove.routed.requests`). `excerpts` holds
    what workers found in recovery tables, by file and index of the topology (see `momlint.rules.routed.blocks`).
    `tables` holds the remote tables fetched so far, or is None if fetching is unavailable. `catalogue` lets Spark's
    executors read the large tables of a file (see `momlint.run.workers.spark_large_tables`).
    """

    spread: Any = None
    excerpts: Mapping[tuple[str, int], Any] | None = None
    tables: Tables | None = None
    catalogue: Any = None


def _may_be_hidden(draft: Draft) -> bool:
    """Return False, because a caller without a report cannot know that a finding fails the run."""
    return False


@dataclass(frozen=True, slots=True)
class Request:
    """The options for one analysis.

    - `selects`: returns whether a rule must be checked. The linter hides the findings of the other rules.
    - `timeout`: seconds per solver query, or None for the engine's default.
    - `nusmv`: the NuSMV executable, or None to search for it.
    - `solver`: the solver of the SMT engine.
    - `sections`: extra report sections.
    - `coverage`: builds the section of ``--coverage`` for a routed topology, if it is requested.
    - `certificate_folder`: the folder of the certificate, or None if none is requested.
    - `spread`: see `FleetServices`.
    - `policies`: the custom rules.
    - `bound`: explicit limits for bounded checks. Failover uses `events`, `publishers` and `crashes`. The recovery
      protocol uses `brokers`, `failures` and `losses`.
    - `protocol`: whether to check the recovery protocol.
    - `only_delivery`: if set, the caller needs only the undelivered messages, in normal operation and in these colours.
    - `only_keys`: if set, the caller needs only the states of these entries of ``topics``. Others may stay unchecked.
    - `is_trial`: whether the caller needs only to know the faults, without their repairs or the solver's confirmation.
      A bridged analysis then stops at a loop.
    - `is_replay`: whether a trial also omits unused filters and standby addresses, and failures after a loss.
    - `has_input_error`: whether an error in the topology file already fails the run.
    - `fails_run`: returns whether a finding certainly fails the run or its proof. The solver then confirms little.
    - `accepted_loops`: the loops of a bridged topology that the user has accepted. The search goes on after them.
    """

    selects: Callable[[str], bool]
    engine: EngineChoice = "auto"
    timeout: float | None = None
    nusmv: str | None = None
    solver: str = "z3"
    sections: tuple[str, ...] = ()
    certificate_folder: str | None = None
    spread: Any = None
    policies: Sequence[CustomRule] = ()
    bound: tuple[tuple[str, int], ...] = ()
    protocol: bool = False
    only_delivery: tuple[str, ...] | None = None
    only_keys: frozenset[str] | None = None
    is_trial: bool = False
    is_replay: bool = False
    has_input_error: bool = False
    fails_run: Callable[[Draft], bool] = _may_be_hidden
    accepted_loops: Acceptance | None = None
    coverage: Callable[[LoadedTopology], ReportSection] | None = None

    def for_workers(self) -> Request:
        """Return a copy without the objects of the running check, which cannot travel."""
        return replace(self, spread=None, fails_run=_may_be_hidden)


@dataclass(slots=True)
class Outcome:
    """The results of an analysis, apart from its ordinary findings.

    `verdicts` holds MOM901 and MOM902. `summary` and `proof` are added to the report's totals. `certificates` holds
    certificate records, and `uncertified` explains any that are missing. `is_stopped` says that an input error, or a
    loop in a trial, has ended the analysis early.
    """

    summary: Summary
    proof: Proof
    verdicts: list[Draft] = field(default_factory=list)
    sections: list[ReportSection] = field(default_factory=list)
    certificates: list[str] = field(default_factory=list)
    uncertified: list[str] = field(default_factory=list)
    is_stopped: bool = False


def declared_twice(what: str, place: Place, first: Place) -> Draft:
    """Return MOM103 for a name that an analyser's section has declared at `first` already."""
    related = (RelatedDraft(first.key, "declared here first"),)
    return Draft("MOM103", place.key, phrase("declared-twice", what=what), "remove one of the two", related=related)


def verdicts(
    where: Place, undecided: Iterable[tuple[str, str]], disagreements: Iterable[tuple[str, str]], advice: str
) -> list[Draft]:
    """Return MOM901 for each undecided query and MOM902 for each disagreement. Both hold (subject, reason) pairs."""
    bug = "this is a bug in momlint: please report it with the topology file and this message"
    drafts = [
        Draft("MOM901", where, phrase("undecided", subject=subject, why=why), help=advice) for subject, why in undecided
    ]
    return drafts + [
        Draft("MOM902", where, phrase("engines-disagree", subject=subject, details=details), help=bug)
        for subject, details in disagreements
    ]


class Analysis(Protocol):
    """The analysis of one topology."""

    def drafts(self) -> Iterator[Draft]:
        """Yield the findings of the selected checks."""
        ...

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Record that a counterexample for the rule `code` failed to replay, to be reported as MOM902."""
        ...

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the final results. Call this once, last. `found` includes the codes of suppressed findings."""
        ...


class Analyser(Protocol):
    """The analyser for one routing model."""

    @property
    def name(self) -> str:
        """Return the analyser's name, such as ``routed``."""
        ...

    @property
    def section(self) -> str:
        """Return the topology section that this analyser checks, such as ``brokers``."""
        ...

    def claims(self, loaded: LoadedTopology) -> bool:
        """Return whether this analyser handles the topology, which may be only partly readable."""
        ...

    def complete(self, loaded: LoadedTopology, services: FleetServices) -> str | None:
        """Read the topology's extra inputs, such as recovery table files, into `loaded`.

        If a remote file must be fetched first, read nothing and return its URL.
        """
        ...

    def analyse(self, loaded: LoadedTopology, request: Request) -> Analysis:
        """Start analysing a topology. `loaded` must contain one, and `complete` must have succeeded."""
        ...

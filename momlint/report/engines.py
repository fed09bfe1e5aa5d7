"""Says which engines made a proof: what the solver decided, what it confirmed, and what it took as given."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from momlint.base.phrasing import joined
from momlint.findings import Proof
from momlint.findings.verdict import PropertyState, SolverCheck, Trusted, Verdict

#: The verdict's names for the engines, apart from the SMT solver.
_ENGINES: Final = {"graph": "graph search", "ctl": "CTL model checking", "nusmv": "NuSMV"}
#: The verdict's names for the work that the SMT solver took as given.
_TRUSTED: Final = {
    Trusted.PATHS: "the graph engine's paths",
    Trusted.REDUCED_NETWORK: "a reduced network",
    Trusted.SELECTED_FAILURES: "a selection of failures",
    Trusted.ALIKE_TOPICS: "one topic of each class",
}
_TRUSTED_BRIEFLY: Final = _TRUSTED | {Trusted.PATHS: "precomputed paths", Trusted.SELECTED_FAILURES: "some failures"}
#: The verdict names this many queries that a second engine did not confirm.
_MAX_UNCONFIRMED: Final = 5


def engines_briefly(proof: Proof, verdict: Verdict) -> str:
    """Return one sentence about the engines of a proof, or an empty string if it needed none."""
    clause = _main_clause(proof, verdict)
    if not clause:
        return ""
    trusted = {work for entry in verdict.properties for work in entry.trusted}
    nouns = [noun for work, noun in _TRUSTED_BRIEFLY.items() if work in trusted]
    return f"{clause} for {joined(nouns)}." if nouns else f"{clause}."


def engine_lines(proof: Proof, verdict: Verdict) -> Iterator[str]:
    """Yield the sentence about the engines with what the solver relied on, and the queries with only one answer."""
    clause = _main_clause(proof, verdict)
    if not clause:
        return
    reliance = _reliance(verdict)
    yield f"{clause}, but relied {reliance}." if reliance else f"{clause}."
    unconfirmed = list(dict.fromkeys(proof.unconfirmed))
    if len(proof.engines) > 1 and unconfirmed:
        more = [f"{len(unconfirmed) - _MAX_UNCONFIRMED:,} more"] if len(unconfirmed) > _MAX_UNCONFIRMED else []
        yield f"Not cross-checked: {'; '.join(unconfirmed[:_MAX_UNCONFIRMED] + more)}."


def _main_clause(proof: Proof, verdict: Verdict) -> str:
    """Say what the solver did, or else name the other engines. Return an empty string if no engine was needed."""
    if not proof.engines or not any(entry.engines for entry in verdict.properties):
        return ""
    # Each engine that is not listed is the SMT solver, such as ``smt`` or ``smt by cvc5``.
    names = {engine: _ENGINES.get(engine, proof.solver) for engine in proof.engines}
    if any(entry.is_decided_by_solver for entry in verdict.properties):
        return _decided(proof.solver, verdict)
    if proof.decided_twice:
        solvers = dict.fromkeys(name for engine, name in names.items() if engine not in ("graph", "ctl"))
        return _confirmed(joined(list(solvers)), proof, verdict)
    if proof.unconfirmed and proof.solver not in names.values():
        return f"momlint proved the result without {proof.solver}"
    return f"Checked by {joined(list(dict.fromkeys(names.values())))}"


def _decided(solver: str, verdict: Verdict) -> str:
    """Name the properties that rest on the solver alone, and say how much of the others it confirmed."""
    decided = [entry for entry in verdict.properties if entry.is_decided_by_solver]
    others = {entry.solver for entry in verdict.properties if not entry.is_decided_by_solver}
    share = "part of " if any(entry.solver is SolverCheck.PARTIAL for entry in decided) else ""
    if not others:
        return f"{solver} decided {share}the result"
    clause = f"{solver} decided {share}{_names(decided)}"
    if others == {SolverCheck.NONE}:
        return clause
    if others & {SolverCheck.NONE, SolverCheck.PARTIAL}:
        return f"{clause} and confirmed part of the rest"
    return f"{clause} and confirmed the rest"


def _confirmed(solver: str, proof: Proof, verdict: Verdict) -> str:
    """Say how much of the result the second engine confirmed, and that the rest is proved too."""
    by_check: dict[SolverCheck, list[PropertyState]] = {check: [] for check in SolverCheck}
    # NuSMV repeats no search in a tolerated failure or a stopped cluster.
    by_nusmv = SolverCheck.PARTIAL if proof.unconfirmed else SolverCheck.SEARCH
    for entry in verdict.properties:
        by_check[by_nusmv if "nusmv" in entry.engines else entry.solver].append(entry)
    if not by_check[SolverCheck.PARTIAL] and (by_check[SolverCheck.WITNESS] or by_check[SolverCheck.SEARCH]):
        if by_check[SolverCheck.NONE]:
            return f"momlint alone proved {_names(by_check[SolverCheck.NONE])}; {solver} confirmed the rest"
        if proof.decided_twice == proof.questions:
            return f"{solver} confirmed the result"
    return f"momlint proved the result; {solver} confirmed part of it"


def _names(properties: Iterable[PropertyState]) -> str:
    return joined([entry.name.replace("-", " ") for entry in properties])


def _reliance(verdict: Verdict) -> str:
    """Name the work that the solver took as given, as in ``on a reduced network``, or return an empty string."""
    solved = [entry for entry in verdict.properties if entry.solver is not SolverCheck.NONE]
    nouns_by_scope: dict[str, list[str]] = {}
    for work, noun in _TRUSTED.items():
        names = [entry.name.replace("-", " ") for entry in solved if work in entry.trusted]
        if names:
            scope = f" for {joined(names)}" if len(names) < len(solved) else ""
            nouns_by_scope.setdefault(scope, []).append(noun)
    clauses = [f"on {joined(nouns)}{scope}" for scope, nouns in nouns_by_scope.items()]
    return ", and ".join(clauses)

"""Write `ForwardingRules` as NuSMV expressions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.analysers.temporal.smv_constants import Constants, constants, one_of

if TYPE_CHECKING:
    from momlint.analysers.routed.forwarding_rules import Case, ForwardingRules


class SmvRules:
    """The data of ``overlay.smv.j2`` for failover, uplinks and ties. A branch is a condition and a result.

    With `fixes_ties`, a frozen variable of each broker breaks its ties, so that a CTL formula must hold on each path by
    itself. Otherwise a broker chooses at each step, which is faster and enough for the built-in specifications.
    """

    def __init__(self, rules: ForwardingRules, symbols: Constants, *, fixes_ties: bool) -> None:
        self._symbols = symbols
        #: The branches of the variables that follow from others, and of those that an edge chooses.
        self.defined: dict[str, list[tuple[str, str]]] = {}
        self.chosen: dict[str, list[tuple[str, str]]] = {}
        for variable, cases in rules.variables.items():
            has_choice = any(len(case.values) > 1 for case in cases)
            (self.chosen if has_choice else self.defined)[variable] = [self._branch(case) for case in cases]
        taken = {*symbols.brokers, *symbols.colours, *symbols.topics}
        self._tie_breaks = (
            constants([f"tie_{broker}" for broker in symbols.brokers], "tie", taken) if fixes_ties else ()
        )
        #: The highest value of each variable that breaks ties.
        self.highest: dict[str, int] = {}
        self.edge_hops = [self._hop_branch(case) for case in rules.edge_hops]
        self.ties = [self._hop_branch(case) for case in rules.ties]

    def _branch(self, case: Case) -> tuple[str, str]:
        conditions = []
        for variable, values in case.conditions.items():
            names = self._symbols.colours if variable == "colour" else self._symbols.brokers
            if len(values) < len(names):
                conditions.append(one_of(variable, [names[value] for value in values]))
        return " & ".join(conditions) or "TRUE", case.copy or self._any_of(case.values)

    def _any_of(self, brokers: Sequence[int]) -> str:
        names = [self._symbols.brokers[broker] for broker in brokers]
        return names[0] if len(names) == 1 else f"{{{', '.join(names)}}}"

    def _hop_branch(self, case: Case) -> tuple[str, str]:
        condition, result = self._branch(case)
        if not self._tie_breaks or len(case.values) < 2:
            return condition, result
        (broker,) = case.conditions["loc"]
        variable = self._tie_breaks[broker]
        *others, last = (self._symbols.brokers[hop] for hop in case.values)
        self.highest[variable] = max(self.highest.get(variable, 0), len(others))
        branches = "".join(f"{variable} = {number} : {hop}; " for number, hop in enumerate(others))
        return condition, f"case {branches}TRUE : {last}; esac"

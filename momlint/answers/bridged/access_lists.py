"""Compares the meanings of two lists of allow and deny rules, and finds the rule behind each difference.

For example, ``[allow a.*]`` and ``[deny a.b, allow a.*]`` differ in the name ``a.b``, because of the new denial.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.answers.bridged.versions import FilterDescriber
from momlint.findings.change_records import TopicDescription
from momlint.model.bridged.clients import TopicRights
from momlint.model.bridged.filters import Language, SearchLanguage
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.facts.clients import Filters
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.network.declared_facts import NameRule, RuleSyntax


class Surplus(NamedTuple):
    """Names that only the first list allows. `denial` is the rule of the second list that refuses them, if any."""

    names: TopicDescription
    grant: NameRule
    denial: NameRule | None


def filters_of(rules: Iterable[NameRule]) -> Filters:
    """Return rules without their locations."""
    return tuple(dict.fromkeys((rule.pattern, rule.denies) for rule in rules))


class NameSets:
    """Compares the rules of one syntax. The methods raise `TooLarge`, and for a regex `Unsupported` or `Malformed`."""

    def __init__(self, syntax: RuleSyntax) -> None:
        self._language = (
            SearchLanguage() if syntax == "regex" else Language(syntax, dollars=SYNTAXES[syntax].has_dollar_topics)
        )
        self._sets = TopicSets(self._language)
        self._rights = TopicRights(self._sets)
        self._describer = FilterDescriber(self._language)

    def only_in(
        self, first: Sequence[NameRule], second: Sequence[NameRule], examples: Sequence[str] = ()
    ) -> Iterator[Surplus]:
        """Yield the names that only the `first` rules allow. Each part uses one of `examples` if it contains one."""
        grants = {self._constraint(rule): rule for rule in reversed(first) if not rule.denies}
        denials = {self._constraint(rule): rule for rule in reversed(second) if rule.denies}
        texts = {self._constraint(rule): rule.pattern for rule in (*first, *second)}
        for part in self._rights.difference(filters_of(first), filters_of(second)):
            denial = denials[part.inside[1]] if len(part.inside) > 1 else None
            yield Surplus(self._described(part, texts, examples), grants[part.inside[0]], denial)

    def _constraint(self, rule: NameRule) -> Constraint:
        return whole(self._language.filter(rule.pattern))

    def _described(self, part: Constrained, texts: dict[Constraint, str], examples: Sequence[str]) -> TopicDescription:
        """Describe a set by the patterns of the rules if that is possible, because users recognise those."""
        language, sets = self._language, self._sets
        example = language.text(sets.example(part) or ())
        if any(constraint.pattern.is_topic for constraint in part.inside):
            return TopicDescription((example,), (), example)
        example = next((name for name in examples if sets.contains(part, language.tokens(name))), example)
        for narrowest in part.inside:
            if all(sets.example(Constrained((narrowest,), (other,))) is None for other in part.inside):
                excluded = (other for other in part.outside if sets.example(Constrained((narrowest, other), ())))
                return TopicDescription((texts[narrowest],), tuple(sorted({texts[key] for key in excluded})), example)
        return self._describer.of_set(part)._replace(example=example)

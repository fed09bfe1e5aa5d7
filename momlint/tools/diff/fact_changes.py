"""Compares the stores, rights and bindings of the same brokers in two versions.

Each change cites the line that causes it, which only one version has. `momlint.tools.diff.fact_review` then decides
whether unread input of the other version may hold that line.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache

from momlint.answers.bridged.access_lists import NameSets, Surplus, filters_of
from momlint.base.errors import TooLarge
from momlint.base.regex.syntax import Malformed, Unsupported
from momlint.findings.change_records import ChangedLine, FactChange, FactKind, FactType, TopicDescription
from momlint.findings.masking import MASK
from momlint.findings.masking.harmless import is_harmless
from momlint.model.network.facts import APPLY, EVERYONE, RECEIVE, Ability, DeclaredStore, NameRule, NameRules
from momlint.tools.diff.fact_versions import FactVersion

_TYPES: dict[str, FactType] = {RECEIVE: "binding", APPLY: "policy"}


class FactComparison:
    """Compares two versions. Unless the brokers `are_shared`, one version is empty, and defaults are no change."""

    def __init__(self, old: FactVersion, new: FactVersion, *, are_shared: bool) -> None:
        self._old, self._new, self._are_shared = old, new, are_shared
        self._sets = cache(NameSets)
        self._declared = old.rules | new.rules
        self._changes_of = cache(self._rule_changes)
        #: The edited lines whose meaning is unknown.
        self.uncompared: list[ChangedLine] = []

    def changes(self) -> Iterator[FactChange]:
        """Yield the changes of the stores, and then those of the rights and bindings."""
        yield from self._store_changes()
        stated: set[tuple[object, ...]] = set()
        for declared in sorted(self._declared.values(), key=lambda rules: rules.is_implied):
            # A change for everyone is not repeated for each user.
            inherited = {
                (change.kind, change.line)
                for fallback in self._lineage(declared.ability)[1:]
                for change in self._changes_of(fallback)
            }
            for change in self._changes_of(declared.ability):
                subject = change.kind, change.broker, change.holder, change.noun, change.line
                if (change.kind, change.line) in inherited or (declared.is_implied and subject in stated):
                    continue
                if not declared.is_implied:
                    stated.add(subject)
                yield change

    def _store_changes(self) -> Iterator[FactChange]:
        old, new = self._old, self._new
        for key, store in old.stores.items():
            if key not in new.stores:
                yield _of_store("lost", store, old.line(store.location))
        for key, store in new.stores.items():
            if key in old.stores:
                yield from self._setting_changes(old.stores[key], store)
            else:
                yield _of_store("gained", store, new.line(store.location))

    def _setting_changes(self, old: DeclaredStore, new: DeclaredStore) -> Iterator[FactChange]:
        for setting, latest in {**old.settings, **new.settings}.items():
            before, after = old.settings.get(setting), new.settings.get(setting)
            if before and after and before.text == after.text:
                continue
            line = (self._new if after else self._old).line(latest.location)
            if any(value and value.text is None for value in (before, after)):
                self.uncompared.append(line)
                continue
            old_value, new_value = (value.text if value else None for value in (before, after))
            if not all(is_harmless(setting, text) for text in (old_value, new_value) if text):
                old_value, new_value = old_value and MASK, new_value and MASK
            yield _of_store("changed", new, line)._replace(setting=setting, old_value=old_value, new_value=new_value)

    def _lineage(self, ability: Ability) -> list[Ability]:
        """Return an ability and its fallbacks that either version declares, the most specific first."""
        lineage = [ability]
        while (fallback := self._declared[lineage[-1]].fallback) in self._declared and fallback not in lineage:
            assert fallback is not None
            lineage.append(fallback)
        return lineage

    def _rules_in(self, version: FactVersion, declared: NameRules) -> Sequence[NameRule]:
        lineage, holder = self._lineage(declared.ability), declared.ability.holder
        rules = next((version.rules[ability].rules for ability in lineage if ability in version.rules), ())
        if declared.holder_sign and holder not in ("", EVERYONE):
            return [rule._replace(pattern=rule.pattern.replace(declared.holder_sign, holder)) for rule in rules]
        return rules

    def _rule_changes(self, ability: Ability) -> list[FactChange]:
        declared = self._declared.get(ability)
        if declared is None or declared.is_auxiliary:
            return []
        before, after = self._rules_in(self._old, declared), self._rules_in(self._new, declared)
        if filters_of(before) == filters_of(after):
            return []
        sets = self._sets(declared.syntax)
        examples = [name for noun, name in self._new.store_names[ability.node] if ability.noun in (noun, "resource")]
        try:
            lost, gained = [*sets.only_in(before, after, examples)], [*sets.only_in(after, before, examples)]
        except (TooLarge, Unsupported, Malformed):
            self.uncompared.append(self._new.line(after[0].location) if after else self._old.line(before[0].location))
            return []
        changes = [self._change("lost", declared, part, after) for part in lost if self._is_news(part)]
        return changes + [self._change("gained", declared, part, before) for part in gained if self._is_news(part)]

    def _is_news(self, part: Surplus) -> bool:
        return self._are_shared or not part.grant.is_default

    def _change(self, kind: FactKind, declared: NameRules, part: Surplus, refusing: Sequence[NameRule]) -> FactChange:
        """Describe some lost or gained names. `refusing` holds the rules of the version that lacks them."""
        ability = declared.ability
        having, lacking = (self._old, self._new) if kind == "lost" else (self._new, self._old)
        restricted_at = lacking.rules[ability].restricted_at if ability in lacking.rules else None
        if part.denial is not None:
            line = lacking.line(part.denial.location)
        elif part.grant.is_default and restricted_at:
            line = lacking.line(restricted_at)
        elif part.grant.is_default and refusing:
            line = lacking.line(refusing[0].location)
        else:
            line = having.line(part.grant.location)
        queue = ability.node, "queue", ability.holder
        keeps_queue = ability.holder_noun == "queue" and queue in self._new.stores
        return FactChange(
            kind=kind,
            fact=_TYPES.get(ability.action, "right"),
            broker=ability.node,
            noun=ability.noun,
            names=part.names,
            line=line,
            # With a denial, a new binding takes the topics from an alternate exchange.
            breaking=kind == "lost" and keeps_queue and part.denial is None,
            holder_noun=ability.holder_noun,
            holder=None if declared.is_secret else ability.holder,
            action=ability.action,
            scope_noun=ability.scope_noun,
            scope=ability.scope,
            conditions=tuple(description for description, _ in ability.conditions if description),
        )


def _of_store(kind: FactKind, store: DeclaredStore, line: ChangedLine) -> FactChange:
    names = TopicDescription((store.name,), (), store.name)
    return FactChange(kind=kind, fact="store", broker=store.node, noun=store.noun, names=names, line=line)

"""Reads the rules of a pod template that decide on which nodes its pods may run.

`TermReader` reads the pod affinity terms and the spread constraints. `add_pins` reads node selectors and node affinity,
and `add_host_ports` reads host ports.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.stores import AffinityRule, Pin, PlacementAspect, PlacementNote, SpreadRule
from momlint.readers.formats.distributions import repository_of
from momlint.readers.formats.kubernetes.model.cluster import DOMAINS, HOSTNAME, REQUIRED, SCHEDULING, ZONE
from momlint.readers.formats.kubernetes.model.mappings import section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, strings, tables
from momlint.readers.formats.kubernetes.placement.rules import PodRules, selector_text
from momlint.readers.formats.kubernetes.placement.selectors import (
    Matches,
    PodIndex,
    missed_members,
    names_cluster,
    names_other_workload,
    namespace_matches,
    share_namespace,
    wanted_values,
)
from momlint.readers.formats.kubernetes.policies.reading import is_dns_label, is_label_value, read_selector
from momlint.readers.formats.kubernetes.policies.selectors import any_of, is_automatic
from momlint.readers.formats.reachability import Selector, SelectorTerm
from momlint.source.values import Invalid, Scalar, Table

#: Matches a node label that may name a failure domain, such as ``example.com/rack``.
_DOMAIN_LABEL: Final = re.compile(r"(?i)zone|rack|region|datacent|\b(?:az|dc|site)\b")

_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"
_SPREADS: Final = "topologySpreadConstraints"
_SHARED_FIELDS: Final = ("topologyKey", "labelSelector", "matchLabelKeys")
_TERM_FIELDS: Final = (*_SHARED_FIELDS, "mismatchLabelKeys", "namespaces", "namespaceSelector")
_SPREAD_FIELDS: Final = (
    *_SHARED_FIELDS, "maxSkew", "minDomains", "whenUnsatisfiable", "nodeAffinityPolicy", "nodeTaintsPolicy",
)  # fmt: skip


class TermReader:
    """Adds the rules that select other pods to `rules`."""

    def __init__(self, rules: PodRules, index: PodIndex) -> None:
        self._rules, self._pods, self._index = rules, rules.pod_set, index

    def read(self) -> None:
        """Read all terms and constraints."""
        spec = self._pods.spec
        with reading_field(self._rules, "`affinity`"):
            affinity = self._checked(spec.table("affinity"), "nodeAffinity", "podAffinity", "podAntiAffinity")
            apart = self._checked(affinity.table("podAntiAffinity"), REQUIRED, _PREFERRED)
            for term in _entries(apart, REQUIRED):
                self._anti_affinity(term, apart.at[REQUIRED])
            for entry in _entries(apart, _PREFERRED):
                self._anti_affinity(entry.table("podAffinityTerm") or entry, apart.at[_PREFERRED])
            for term in _entries(affinity.table("podAffinity"), REQUIRED):
                self._affinity(term, affinity.at["podAffinity"])
        with reading_field(self._rules, f"`{_SPREADS}`"):
            for constraint in _entries(spec, _SPREADS):
                self._spread(constraint)

    def _anti_affinity(self, term: Table, strength: Scalar) -> None:
        key, selector = _topology_key(self._checked(term, *_TERM_FIELDS)), self._selector(term)
        matches = self._index.select(selector, partial(self._covers, term))
        at, is_hard = term.at.get("labelSelector", key), strength.value == REQUIRED
        is_meant = selector is None or self._names_own_pods(selector)
        if matches.is_empty and is_meant and self._covers(term, self._pods.owner):
            self._warn(phrase("anti-affinity-term"), at, selector, is_hard=is_hard)
        is_unclear = any(pod_set in self._index.brokers for pod_set in matches.possible)
        if not is_unclear and not any(pod_set in self._index.brokers for pod_set in matches.pods):
            self._weak(key, at, "the anti-affinity term selects no member")
        elif not is_hard:
            self._weak(key, strength, "the anti-affinity is only preferred")
        elif self._is_understood(term, key, matches):
            rule = AffinityRule(DOMAINS[key.value], self._pods.ids, matches.ids, key.location)
            self._rules.anti_affinities.append(rule)
            if is_unclear:
                self._unknown(key, at, matches.doubt)

    def _names_own_pods(self, selector: Selector) -> bool:
        """Return whether a selector has the name of the cluster, or a part of the path of its image."""
        values = wanted_values(selector)
        return names_cluster(values, self._pods) or any(
            part in values for part in repository_of(self._pods.image).split("/")
        )

    def _affinity(self, term: Table, at: Scalar) -> None:
        key = _topology_key(term)
        matches = self._index.select(self._selector(term), partial(self._covers, term))
        if key.value in DOMAINS and matches.pods and not matches.doubt:
            self._rules.affinities.append(AffinityRule(DOMAINS[key.value], self._pods.ids, matches.ids, at.location))

    def _spread(self, constraint: Table) -> None:
        key, selector = _topology_key(self._checked(constraint, *_SPREAD_FIELDS)), self._selector(constraint)
        matches = self._index.select(selector, partial(share_namespace, self._pods.owner))
        at = constraint.at.get("labelSelector", key)
        action = constraint.scalar("whenUnsatisfiable") or key.with_value("")
        if action.value not in ("DoNotSchedule", "ScheduleAnyway"):
            raise Invalid(action, "`whenUnsatisfiable` is neither `DoNotSchedule` nor `ScheduleAnyway`")
        is_hard = action.value == "DoNotSchedule"
        if matches.is_empty:
            self._warn(phrase("spread-constraint"), at, selector, is_hard=is_hard)
        if self._pods not in matches.pods and self._pods not in matches.possible:
            self._weak(key, at, "the spread constraint does not select the pods that have it")
        elif not selector:
            self._weak(key, at, "the scheduler counts no pods for an empty selector")
        elif not is_hard:
            self._weak(key, action, "`ScheduleAnyway` is only a preference")
        elif matches.doubt:
            self._unknown(key, at, matches.doubt)
        elif self._is_understood(constraint, key, matches):
            rule = SpreadRule(
                domain=DOMAINS[key.value],
                owners=self._pods.ids,
                matched=matches.ids,
                location=key.location,
                max_skew=_positive(constraint, "maxSkew", key),
                min_domains=_positive(constraint, "minDomains", key) if constraint.get("minDomains") else None,
            )
            self._rules.spreads.append(rule)

    def _is_understood(self, term: Table, key: Scalar, matches: Matches) -> bool:
        """Return whether the effect of a hard rule is known. Record an unknown if it is not."""
        if key.value not in DOMAINS:
            reason = f"the files do not show which machines share the label `{key.value}`"
            advice = f"state the rule for `{HOSTNAME}` or `{ZONE}`, or list what fails together under `groups`"
            self._rules.unknowns.append(self._pods.note(SCHEDULING, key, reason, advice))
            return False
        for label in term.scalars("mismatchLabelKeys"):
            self._unknown(key, label, "momlint does not read `mismatchLabelKeys`")
            return False
        for label in term.scalars("matchLabelKeys"):
            # The pods of one template have the same revision hash, but those of two templates do not.
            differs_by_pod = any(label.value in labels for labels in self._pods.pods.values())
            if differs_by_pod or (is_automatic(label.value) and [*matches.pods] != [self._pods]):
                self._unknown(key, label, f"the label `{label.value}` differs between the selected pods")
                return False
        return True

    def _selector(self, term: Table) -> Selector | None:
        if term.get("labelSelector") is None:
            return None
        labels = self._pods.labels
        keys = [key.value for key in term.scalars("matchLabelKeys") if key.value in labels]
        own = (SelectorTerm(key, "In", frozenset([labels[key]])) for key in keys)
        return *read_selector(term.table("labelSelector"), self._pods.common_labels), *own

    def _covers(self, term: Table, resource: KubernetesObject) -> bool | None:
        """Return whether a term applies to the namespace of an object."""
        results: list[bool | None] = []
        for name in term.scalars("namespaces"):
            is_known = resource.has_namespace and is_dns_label(resource.namespace) and is_dns_label(name.value)
            results.append(name.value == resource.namespace if is_known else None)
        if term.get("namespaceSelector") is not None:
            results.append(namespace_matches(read_selector(term.table("namespaceSelector"), {}), resource))
        return any_of(results) if results else share_namespace(self._pods.owner, resource)

    def _checked(self, table: Table, *fields: str) -> Table:
        """Return a mapping, and note each misspelt field. Raise `Invalid` for a key that a template fills in."""
        for key in table:
            if not key.isalnum():
                raise Invalid(table.at[key], "a template completes it")
            if key not in fields:
                reason = f"Kubernetes has no field `{key}` here"
                self._rules.weak_rules.append(self._pods.note(SCHEDULING, table.at[key], reason))
        return table

    def _warn(self, rule: str, at: Scalar, selector: Selector | None, *, is_hard: bool) -> None:
        if names_other_workload(selector or (), self._pods, self._index):
            return
        advice = f"set `labelSelector: {selector_text(self._pods.selector)}`"
        if is_hard:
            advice += " if enough machines can meet the rule"
        self._rules.problems.append(missed_members(rule, at, selector or (), self._pods, advice))

    def _weak(self, key: Scalar, at: Scalar, reason: str) -> None:
        aspects: tuple[PlacementAspect, ...] = (DOMAINS[key.value],) if key.value in DOMAINS else SCHEDULING
        self._rules.weak_rules.append(self._pods.note(aspects, at, reason))

    def _unknown(self, key: Scalar, at: Scalar, reason: str) -> None:
        # A rule for zones also separates machines, but a rule for machines separates no zones.
        aspects: tuple[PlacementAspect, ...] = ("machine",) if DOMAINS.get(key.value) == "machine" else SCHEDULING
        self._rules.unknowns.append(self._pods.note(aspects, at, reason))


class _NodeChoice(NamedTuple):
    """A node must have one of `values` for the label `key`."""

    key: str
    values: frozenset[str]
    at: Scalar


def add_pins(all_rules: Sequence[PodRules]) -> None:
    """Add the pins of each set of pods. Other node labels matter only if the sets differ in them."""
    by_label: dict[str, list[tuple[PodRules, _NodeChoice]]] = defaultdict(list)
    for rules in all_rules:
        with reading_field(rules, "the choice of nodes"):
            for choice in _choices(rules.pod_set.spec):
                by_label[choice.key].append((rules, choice))
    for key, uses in by_label.items():
        do_sets_differ = len({choice.values for _, choice in uses}) > 1
        for rules, choice in uses:
            pods = rules.pod_set
            may_separate = do_sets_differ and (len(pods.ids) == 1 or _DOMAIN_LABEL.search(key))
            if key in DOMAINS and all(map(is_label_value, choice.values)):
                rules.pins.append(Pin(DOMAINS[key], pods.ids, tuple(sorted(choice.values)), choice.at.location))
            elif key in DOMAINS or may_separate:
                reason = f"the files do not show which machines have this value of `{key}`"
                rules.unknowns.append(pods.note(SCHEDULING, choice.at, reason))


def pinned_zones(spec: Table) -> Scalar | None:
    """Return the zones that a pod may use as a sorted list, located at the first. May raise `Invalid`."""
    choices = [choice for choice in _choices(spec) if choice.key == ZONE]
    if not choices:
        return None
    zones = frozenset.intersection(*(choice.values for choice in choices))
    return choices[0].at.with_value(", ".join(sorted(zones)))


def add_host_ports(all_rules: Sequence[PodRules]) -> None:
    """Separate the pods that need the same port of their machine."""
    users: dict[tuple[str, ...], list[tuple[PodRules, Scalar]]] = defaultdict(list)
    for rules in all_rules:
        with reading_field(rules, "`ports`"):
            for socket, at in _host_ports(rules.pod_set.spec):
                users[socket].append((rules, at))
    for rivals in users.values():
        matched = tuple(id_ for rules, _ in rivals for id_ in rules.pod_set.ids)
        for rules, at in rivals:
            rules.anti_affinities.append(AffinityRule("machine", rules.pod_set.ids, matched, at.location))


def _host_ports(spec: Table) -> Iterator[tuple[tuple[str, ...], Scalar]]:
    field = "containerPort" if spec.string("hostNetwork").lower() == "true" else "hostPort"
    for container in tables(spec, "containers"):
        for entry in tables(container, "ports"):
            if (port := entry.scalar(field)) and number(port.value):
                yield (entry.string("hostIP"), entry.string("protocol") or "TCP", port.value), port


def _choices(spec: Table) -> Iterator[_NodeChoice]:
    if (node := spec.scalar("nodeName")) and node.value:
        yield _NodeChoice(HOSTNAME, frozenset([node.value]), node)
    for key, value in strings(spec.table("nodeSelector")).items():
        yield _NodeChoice(key, frozenset([value.value]), value)
    # A node must meet one of the terms, so a label is restricted only if every term restricts it.
    required = section(spec, f"affinity.nodeAffinity.{REQUIRED}")
    terms = [_term_choices(term) for term in tables(required, "nodeSelectorTerms")]
    if terms:
        for key, first in terms[0].items():
            if all(key in term for term in terms):
                yield first._replace(values=first.values.union(*(term[key].values for term in terms)))


def _term_choices(term: Table) -> dict[str, _NodeChoice]:
    choices: dict[str, _NodeChoice] = {}
    for expression in (*tables(term, "matchExpressions"), *tables(term, "matchFields")):
        key, written = expression.string("key"), expression.scalars("values")
        if key == "metadata.name":
            key = HOSTNAME
        if expression.string("operator") == "In" and written:
            values = frozenset(value.value for value in written)
            choices[key] = _NodeChoice(key, values & choices[key].values if key in choices else values, written[0])
    return choices


@contextmanager
def reading_field(rules: PodRules, what: str) -> Iterator[None]:
    """Record `Invalid` in a field of the pod spec as an unknown. A tool may complete the field before it is applied."""
    try:
        yield
    except Invalid as error:
        location = error.problem.file or rules.pod_set.at.source.file, error.problem.span
        rules.unknowns.append(PlacementNote(SCHEDULING, rules.pod_set.ids, location, f"{what} was not read: {error}"))


def _entries(table: Table, key: str) -> list[Table]:
    if table.get(key) and not isinstance(table[key], list):
        raise Invalid(table.at[key], f"`{key}` is not a list")
    return tables(table, key)


def _topology_key(term: Table) -> Scalar:
    key = term.scalar("topologyKey")
    if key is None:
        raise Invalid(next(iter(term.at.values())), "a rule has no `topologyKey`")
    return key


def _positive(constraint: Table, field: str, fallback: Scalar) -> int:
    value = number(constraint.string(field))
    if not value:
        raise Invalid(constraint.scalar(field) or fallback, f"`{field}` is not a positive number")
    return value

"""Reads the PodDisruptionBudgets that select the pods of brokers, and counts the evictions that each allows.

A budget in a separate JSON file is found only if a kustomization lists it.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from math import ceil

from momlint.base.phrasing import phrase
from momlint.model.facts.stores import DisruptionBudget, StoreSetting
from momlint.readers.formats.kubernetes import BUDGET
from momlint.readers.formats.kubernetes.admission.refusals import Refusal
from momlint.readers.formats.kubernetes.admission.review import has_removed_version, review_budget, schema
from momlint.readers.formats.kubernetes.model.cluster import Budget, KubernetesCluster, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number
from momlint.readers.formats.kubernetes.placement.rules import PodRules, selector_text
from momlint.readers.formats.kubernetes.placement.selectors import (
    Matches,
    PodIndex,
    Relation,
    missed_members,
    names_cluster,
    names_other_workload,
    share_namespace,
    wanted_values,
)
from momlint.readers.formats.kubernetes.policies.reading import read_selector
from momlint.readers.formats.reachability import UNREADABLE, Selector
from momlint.source.values import Invalid, Scalar, Table, walk

#: Follows the name of a switch that is off, in Helm values or in the ``env`` of a container.
_IS_OFF = r"""["']?[\s,]*(?:value)?[:=] *["']?(?i:false)"""
_DOUBT_ADVICE = "check the budgets with `kubectl get pdb`; to leave drains unproved, remove `drains` from `tolerate`"


class BudgetReader:
    """Adds each budget to the rules of the pods that it selects."""

    def __init__(self, cluster: KubernetesCluster, rules: Mapping[PodSet, PodRules], index: PodIndex) -> None:
        self._cluster, self._rules, self._index = cluster, rules, index
        #: The budgets that select no pod, with their selectors and the sets that they may be meant for.
        self._idle: list[tuple[KubernetesObject, Selector, Sequence[PodSet]]] = []

    def read(self) -> None:
        """Read the generated budgets, those of the project and those beside it."""
        generated: dict[Budget, list[PodSet]] = defaultdict(list)
        for pod_set in self._rules:
            for budget in pod_set.budgets:
                generated[budget].append(pod_set)
        listed = [Budget(resource, doubt_about(resource)) for resource in self._cluster.of_kind(BUDGET)]
        written = [*listed, *self._unlisted()]
        keys = {budget.resource.key for budget in written}
        for budget, owners in generated.items():
            doubt = self._switched_off(budget)
            if budget.resource.key in keys:
                doubt = f"a manifest has the name of the generated budget `{budget.resource.name.value}`"
            self._add(budget._replace(doubt=budget.doubt or doubt), owners)
        for budget in written:
            self._add(budget, self._concerned(budget.resource))
        for resource, selector, concerned in self._idle:
            self._miss(resource, selector, concerned)
        for pod_set in self._rules:
            files = (self._index.neighbours.unparsed(f"kind: {BUDGET}", name) for name in pod_set.cluster_names)
            if file := next(filter(None, files), ""):
                self._unknown([pod_set], pod_set.at, f"`{file}` may have a budget, but is a template or malformed")

    def _switched_off(self, budget: Budget) -> str:
        for switch in budget.off_switches:
            if file := self._index.neighbours.mention(switch, re.escape(switch), _IS_OFF):
                return f"`{switch}` in `{file}` may turn the operator's budget off"
        return ""

    def _unlisted(self) -> Iterator[Budget]:
        neighbours = self._index.neighbours
        versions: dict[object, list[Budget]] = defaultdict(list)
        for resource in neighbours.objects([BUDGET]):
            if resource.kind != BUDGET or not (concerned := self._concerned(resource)):
                continue
            relation, name = neighbours.relation(resource), resource.name.value
            if relation is Relation.APPLIED:
                versions[resource.key].append(Budget(resource))
            elif relation is Relation.POSSIBLE:
                doubt = f"the files do not show whether the budget `{name}` is applied with the cluster"
                versions[resource.key].append(Budget(resource, doubt))
            elif relation is Relation.UNLISTED:
                for pod_set in concerned:
                    self._weak(pod_set, pod_set.at, f"no kustomization lists the budget `{name}`")
        for budgets in versions.values():
            first, *others = [budget for budget in budgets if not budget.doubt] or budgets
            if any(other.resource.digest != first.resource.digest for other in others):
                first = first._replace(doubt=f"the budget `{first.resource.name.value}` has several definitions")
            yield first

    def _concerned(self, resource: KubernetesObject) -> list[PodSet]:
        """Return the sets that a budget would select in their namespace, or else those that it names."""
        try:
            selector = _selector(resource)
        except Invalid:
            selector = None  # `_add` records the error for the sets that the budget names.
        selected = self._brokers(self._index.listed(selector, lambda _: True))
        if selected:
            return selected
        texts = [resource.name.value, *(value.value for _, value in walk(resource.body.get("spec")))]
        named = list(self._rules)
        if not self._index.neighbours.is_near(resource):  # Clusters in many folders may share a label such as `app`.
            named = [pod_set for pod_set in named if any(pod_set.cluster_names[0] in text for text in texts)]
        return [pod_set for pod_set in named if names_cluster(texts, pod_set)]

    def _brokers(self, matches: Matches) -> list[PodSet]:
        return [pod_set for pod_set in dict.fromkeys([*matches.pods, *matches.possible]) if pod_set in self._rules]

    def _add(self, budget: Budget, concerned: Sequence[PodSet]) -> None:
        resource = budget.resource
        local = [pod_set for pod_set in concerned if share_namespace(resource, pod_set.owner) is not False]
        if local and budget.doubt:
            self._unknown(local, resource.name, budget.doubt, _DOUBT_ADVICE)
        elif local:
            try:
                self._resolve(budget, local)
            except Invalid as error:
                self._unknown(local, resource.name, f"the budget `{resource.name.value}` was not read: {error}")
        elif not budget.doubt:
            for pod_set in concerned:
                reason = f"the budget `{resource.name.value}` is in the namespace `{resource.namespace}`"
                self._weak(pod_set, resource.name, reason)

    def _resolve(self, budget: Budget, concerned: Sequence[PodSet]) -> None:
        resource = budget.resource
        selector, scope = _selector(resource), partial(share_namespace, resource)
        is_generated = bool(budget.advice)
        matches = self._index.listed(selector, scope) if is_generated else self._index.select(selector, scope)
        selected = self._brokers(matches)
        if matches.is_empty:
            self._idle.append((resource, selector or (), concerned))
        elif selected and (refusal := _refusal(resource)):
            self._keep_text(refusal.at)
            self._unknown(selected, refusal.at, refusal.why, refusal.advice)
        elif matches.doubt:
            self._unknown(selected, resource.name, matches.doubt)
        elif selected:
            at, evictions = _evictions(resource, matches)
            advice = "set `maxUnavailable: {count}`"
            if resource.spec.get("minAvailable"):
                advice = "replace `minAvailable` with `maxUnavailable: {count}`"
            setting = StoreSetting(at.location, budget.advice or advice)
            rule = DisruptionBudget(resource.name.value, matches.ids, evictions, setting, is_generated=is_generated)
            self._keep_text(at)
            for pod_set in selected:
                self._rules[pod_set].budgets.append(rule)

    def _is_for_other_pool(self, selector: Selector, pod_set: PodSet) -> bool:
        """Return whether the pods have a written budget, and a selector adds or varies one of their labels."""
        wanted = [term for term in selector if term.operator == "In"]
        unmatched = [term for term in wanted if pod_set.labels.get(term.key) not in term.values]
        is_protected = any(not budget.is_generated for budget in self._rules[pod_set].budgets)
        return is_protected and len(unmatched) == 1 < len(wanted)

    def _miss(self, resource: KubernetesObject, selector: Selector, concerned: Sequence[PodSet]) -> None:
        """Report a budget that selects no pod, if it is meant for a cluster."""
        name, at = resource.name.value, resource.spec.at.get("selector", resource.name)
        meant = [
            pod_set
            for pod_set in concerned
            if pod_set.are_members and not pod_set.doubt and names_cluster([name, *wanted_values(selector)], pod_set)
            if not names_other_workload(selector, pod_set, self._index)
            and not self._is_for_other_pool(selector, pod_set)
        ]
        if not meant or any(term.operator == UNREADABLE for term in selector):
            return
        self._keep_text(at)
        for pod_set in meant:
            self._weak(pod_set, at, f"the budget `{name}` selects no pod")
        closest = max(meant, key=lambda pod_set: len(pod_set.cluster_names[0]))
        advice = f"set `selector: {selector_text(closest.selector)}`"
        if self._rules[closest].budgets or any(other.resource is not resource for other in closest.budgets):
            advice = "remove this budget, because the pods get one already and a second one would block every drain"
        elif added := sorted(key for key, value in resource.common_labels.items() if closest.labels.get(key) != value):
            advice = f"give the pods the label `{added[0]}`, which Kustomize adds to this selector"
        problem = missed_members(phrase("disruption-budget", name=name), at, selector, closest, advice)
        self._rules[closest].problems.append(problem)

    def _weak(self, pod_set: PodSet, at: Scalar, reason: str) -> None:
        self._rules[pod_set].weak_rules.append(pod_set.note(("drain",), self._in_project(at, pod_set), reason))

    def _unknown(self, pod_sets: Sequence[PodSet], at: Scalar, reason: str, advice: str = "") -> None:
        for pod_set in pod_sets:
            self._rules[pod_set].unknowns.append(
                pod_set.note(("drain",), self._in_project(at, pod_set), reason, advice)
            )

    def _in_project(self, at: Scalar, pod_set: PodSet) -> Scalar:
        return at if at.source.file in self._cluster.project.texts else pod_set.at

    def _keep_text(self, at: Scalar) -> None:
        """Make a budget's file part of the project, because findings point into it."""
        self._cluster.project.texts.setdefault(at.source.file, at.source.text)


def _selector(budget: KubernetesObject) -> Selector | None:
    """Return None for a budget that selects nothing. An empty selector selects every pod from ``policy/v1`` on."""
    if budget.spec.get("selector") is None:
        return None
    selector = read_selector(budget.spec.table("selector"), budget.common_labels)
    return None if not selector and budget.api_version == "policy/v1beta1" else selector


def _refusal(budget: KubernetesObject) -> Refusal | None:
    """Return why the API server may refuse a budget. Whether it refuses an unknown field depends on the client."""
    if has_removed_version(budget):
        why = f"Kubernetes 1.25 and later refuse a budget of the API version `{budget.api_version}`"
        return Refusal(budget.body.scalar("apiVersion") or budget.name, why, "write `apiVersion: policy/v1`")
    review, name = review_budget(budget), budget.name.value
    if review.refusals:
        return review.refusals[0]._replace(why=f"Kubernetes refuses the budget `{name}`: {review.refusals[0].why}")
    unknown_keys = [at for at, _ in review.misspelt]
    unknown_keys += (budget.spec.at[key] for key in budget.spec if key not in schema().mappings["BudgetSpec"])
    if unknown_keys:
        why = f"the budget `{name}` has the unknown field `{unknown_keys[0].value[:80]}`"
        return Refusal(unknown_keys[0], why, "correct or remove the field")
    return None


def _evictions(budget: KubernetesObject, matches: Matches) -> tuple[Scalar, int]:
    """Return a budget's limit, and the number of matched pods that it lets be down. May raise `Invalid`."""
    most, least = budget.spec.scalar("maxUnavailable"), budget.spec.scalar("minAvailable")
    limit = most or least
    if limit is None or (most and least):
        raise Invalid(budget.name, "it needs exactly one of `maxUnavailable` and `minAvailable`")
    count, is_share = number(limit.value.removesuffix("%")), limit.value.endswith("%")
    if count is None:
        raise Invalid(limit, "its limit is not a number or a percentage")
    if (most or is_share) and any(pod_set.owner.kind == "Pod" for pod_set in matches.pods):
        raise Invalid(limit, "a pod without a controller needs a number in `minAvailable`")
    # Kubernetes counts all replicas of each selected workload, even if the selector matches only some.
    expected = sum(len(pod_set.ids) for pod_set in matches.pods)
    if is_share:
        count = ceil(count * expected / 100)
    needed = max(expected - count, 0) if most else count
    return limit, max(len(matches.ids) - needed, 0)


def generated_budget(owner: KubernetesObject, name: Scalar, body: Table) -> KubernetesObject:
    """Return a budget that an operator or a chart creates in the namespace of `owner`."""
    return KubernetesObject(BUDGET, "policy/v1", name, owner.namespace, body, has_namespace=owner.has_namespace)

"""Reports the sites and tags that a slip separates from their selectors, in the topology or in a custom rule.

A *label* is a site or a tag. A selector *wants* the labels that it matches. `counted_labels` judges the labels that
failures count, whether or not a selector wants them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.checks.counted_labels import CountedLabels
from momlint.base.phrasing import fields_of, phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.label_slips import SlipIndex
from momlint.model.topology.short_forms.cell_spellings import loose_forms
from momlint.model.topology.written_nodes import label_place

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule, RuleLabel
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.selectors import Attributes
    from momlint.model.topology.short_forms.origins import Origins

_PLAIN_SCALAR = re.compile(r"[A-Za-z][A-Za-z0-9_-]*")


class _Holder(NamedTuple):
    """The broker or topic with some `name`, and the `place` of one of its labels."""

    name: str
    place: Place


#: The holders of each label of one kind.
_Holders = dict[str, list[_Holder]]


def find_misspelt_labels(
    loaded: LoadedTopology, policies: Sequence[CustomRule], enabled: Sequence[CustomRule]
) -> Iterator[Draft]:
    """Yield MOM113 for each doubtful label, and MOM205 for each label of a rule that selects nothing.

    `enabled` has those of the `policies` that apply to the file.
    """
    topology = loaded.topology
    assert topology is not None
    if not topology.incomplete.isdisjoint(("brokers", "links", "topics")):
        return  # An unreadable entry may have the label, or the selector that wants it.
    reported_sites = {fields_of(problem.message).get("cell", "") for problem in loaded.problems}
    has_selectors = loaded.origins.wanted_labels or policies
    selectable = _labels_of(topology, loaded.origins).items() if has_selectors else ()
    for key, holders in selectable:
        section, kind = key
        in_rules = {label.text for policy in policies for label in _labels_in(policy, key)}
        if section == "brokers":
            wanted = {text for wanted_kind, text in loaded.origins.wanted_labels if wanted_kind == kind}
        else:
            wanted = {label.text for policy in enabled for label in _labels_in(policy, key) if label.text in holders}
        for label, meant in _slips(holders, wanted, in_rules):
            if section == "topics":
                yield _of_topic(loaded, holders[label][0], label, meant)
            elif not _is_missed_cell(loaded, holders[label][0], label, meant):
                yield _of_broker(loaded, holders[label][0], kind, label, meant)
                reported_sites.update([label] if kind == "site" else [])
        yield from _of_rules(topology, enabled, key, holders)
    yield from CountedLabels(loaded).drafts(reported_sites)


def _labels_in(policy: CustomRule, key: tuple[str, str]) -> list[RuleLabel]:
    return [label for label in policy.labels if (label.section, label.kind) == key]


def _labels_of(topology: Topology, origins: Origins) -> dict[tuple[str, str], _Holders]:
    """Return the labels by what has them (``brokers`` or ``topics``) and by their kind (``site`` or ``tag``)."""
    sites: _Holders = {}
    tags: _Holders = {}
    topic_tags: _Holders = {}
    for broker in topology.brokers:
        labelled: Sequence[tuple[str, Place, Attributes]] = origins.members.get(broker.id, ())
        for name, place, attributes in labelled or [(broker.id, broker.place, broker)]:
            for site in attributes.sites:
                sites.setdefault(site, []).append(_Holder(name, place.below("site")))
            for tag in attributes.tags or ():
                tags.setdefault(tag, []).append(_Holder(name, place.below("tags")))
    for topic in topology.topics:
        for tag in topic.tags:
            topic_tags.setdefault(tag, []).append(_Holder(topic.name, topic.place.below("tags")))
    return {("brokers", "site"): sites, ("brokers", "tag"): tags, ("topics", "tag"): topic_tags}


def _slips(holders: _Holders, wanted: Collection[str], confirmed: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield each unwanted label that has one holder and is a slip, with the wanted label."""
    suspects = [label for label in holders if len(holders[label]) == 1 and label not in wanted]
    index = SlipIndex(wanted if suspects else ())
    for label in suspects:
        if label not in confirmed and (meant := index.meant_by(label)):
            yield label, meant


def _is_missed_cell(loaded: LoadedTopology, holder: _Holder, label: str, meant: str) -> bool:
    """Return whether the label is in a row, and differs only in case, spaces or zeros. `row_misses` judges those."""
    row = loaded.origins.broker_rows.declared.get(holder.name)
    return row is not None and row.entry.has_rows and not loose_forms(label).isdisjoint(loose_forms(meant))


def _of_broker(loaded: LoadedTopology, holder: _Holder, kind: str, label: str, meant: str) -> Draft:
    written = label if _PLAIN_SCALAR.fullmatch(label) else json.dumps(label, ensure_ascii=False)
    exception = f"except: [{{{kind}: {written}}}]"
    return Draft(
        "MOM113",
        label_place(loaded, holder.place, label),
        phrase("misspelt-label", kind=kind, label=label, broker=holder.name, meant=meant),
        f"write `{meant}`; if the {kind} is right, add `{exception}` to a selector that wants `{meant}`",
    )


def _of_topic(loaded: LoadedTopology, holder: _Holder, label: str, meant: str) -> Draft:
    return Draft(
        "MOM113",
        label_place(loaded, holder.place, label),
        phrase("misspelt-topic-tag", label=label, topic=holder.name, meant=meant),
        f"write `{meant}`; if the tag is right, select `{label}` in some custom rule, or rename it",
    )


def _of_rules(
    topology: Topology, policies: Sequence[CustomRule], key: tuple[str, str], holders: _Holders
) -> Iterator[Draft]:
    """Report each label of a rule that nothing has, unless the rule also lists the one that it resembles."""
    index = None
    for policy in policies:
        labels = _labels_in(policy, key)
        for label in labels:
            if label.text in holders:
                continue
            index = index or SlipIndex(holders)
            meant = index.meant_by(label.text)
            if meant is None or any(other.text == meant for other in labels):
                continue
            why = phrase("rule-label-unused", section=label.section, kind=label.kind, label=label.text, meant=meant)
            holder = holders[meant][0]
            yield Draft(
                "MOM205",
                topology.place.at_setting((policy.file, label.span)),
                phrase("empty-rule-label", rule=policy.rule.id, why=why),
                f"write `{meant}`; if the {label.kind} is right, disable the rule here with `per-file-ignores`",
                related=[RelatedDraft(holder.place, f"`{holder.name}` has the {label.kind} `{meant}`")],
            )

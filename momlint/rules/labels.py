"""Reports the sites, tags, zones, racks and clusters whose names have a slip.

A *label* is such a name. A selector, in the topology or in a custom rule, *wants* the sites and tags that it matches.
`find_misspelt_labels` reports a label that a slip separates from its selector.

`CountedLabels` reports a label that is typed in two ways, or that is only a placeholder (MOM113), whether or not a
selector wants it. The zones ``eu-a`` and ``EU-A`` would fail apart, so a proof would count three zones where two exist.
A label matters only if it is *counted*: a failure takes all its brokers, or it decides where replicas lie.

A *slip* is a probable typing error, such as ``persnal`` for ``personal``. The *holders* of a label are the brokers or
topics that have it.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import accumulate
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.phrasing import fields_of, phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.label_typos import SlipIndex
from momlint.model.topology.sections.selector_text import ATTRIBUTE
from momlint.model.topology.short_forms.cells import folded, loose_forms, visible
from momlint.model.topology.written_entries import label_place
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.model.custom_rules.records import CustomRule, RuleLabel
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.selectors import Attributes
    from momlint.model.topology.short_forms.origins import Origins


_PLAIN_SCALAR = re.compile(r"[A-Za-z][A-Za-z0-9_-]*")
_CURLY_QUOTES: Final = "\u2018\u2019\u201c\u201d\u201e"
_LIST_SEPARATOR: Final = re.compile(r"[,;|\r\n]")

#: A number without its leading zeros and without a fraction of zero, or else a word between separators.
_NUMBER_OR_WORD: Final = re.compile(r"0*(\d+)(?:\.0+(?![\d.]))?|([^\d\s_.,:/-]+)")
#: What people write for a missing value. ``na`` is absent, because it often means North America.
_PLACEHOLDERS: Final = frozenset({"tbd", "tba", "tbc", "todo", "n/a", "n.a.", "none", "null", "unknown", "xxx"})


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
        changed_tags = dict(_changed_tags(loaded, holders, enabled, in_rules)) if section == "topics" else {}
        yield from changed_tags.values()
        for label, meant in _slips(holders, wanted, {*in_rules, *changed_tags}):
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


def _changed_tags(
    loaded: LoadedTopology, holders: _Holders, policies: Sequence[CustomRule], confirmed: Collection[str]
) -> Iterator[tuple[str, Draft]]:
    """Yield each tag such as ``pii, gold`` or ``PII`` that a rule about ``pii`` misses, with its finding.

    A sheet often has such a cell in many rows, so the number of holders does not matter.
    """
    in_rules = [label.text for policy in policies for label in _labels_in(policy, ("topics", "tag"))]
    by_form = {form: tag for tag in in_rules for form in loose_forms(tag)}
    for label, own in holders.items():
        if label in confirmed:
            continue
        parts = [part.strip(_CURLY_QUOTES) for part in _LIST_SEPARATOR.split(label)]
        meant = next((by_form[form] for part in parts for form in sorted(loose_forms(part)) if form in by_form), None)
        if meant is not None and len(parts) > 1:
            message = phrase("topic-tag-is-list", label=label, topic=own[0].name, meant=meant)
            help_ = "give each tag its own item of `tags`, and in a table its own column"
            yield label, Draft("MOM113", label_place(loaded, own[0].place, label), message, help_)
        elif meant is not None and meant in holders:  # Otherwise, the rule gets MOM205.
            yield label, _of_topic(loaded, own[0], label, meant)


def _is_missed_cell(loaded: LoadedTopology, holder: _Holder, label: str, meant: str) -> bool:
    """Return whether the label is in a row, and differs only in case, spaces or zeros. `cell_typos` judges those."""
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


class _BrokerEntry(NamedTuple):
    """A broker, and the place of its entry."""

    name: str
    place: Place


class _Mention(NamedTuple):
    """A `text` in a `section` other than ``brokers``. `key` is that of the nearest mapping."""

    section: str
    key: str
    text: str


class CountedLabels:
    """The labels of one topology."""

    def __init__(self, loaded: LoadedTopology) -> None:
        assert loaded.topology is not None
        self._loaded = loaded
        self._topology = loaded.topology

    def drafts(self, reported_sites: Collection[str]) -> Iterator[Draft]:
        """Yield the findings. The `reported_sites` have one already, because a selector misses them."""
        members = self._loaded.origins.members
        nouns = {group.noun for group in self._topology.groups}
        if "zone" in nouns:
            yield from self._of_kind("zone", self._holders("zone", members, with_plain=True))
        if "site" in nouns or self._fails_each_site:
            yield from self._of_kind("site", self._holders("site", members, with_plain=True), reported_sites)
        yield from self._of_kind("cluster", self._holders("cluster", members))
        for cluster in members:
            yield from self._of_kind("rack", self._holders("rack", [cluster]))

    def _holders(
        self, kind: str, clusters: Collection[str], *, with_plain: bool = False
    ) -> dict[str, list[_BrokerEntry]]:
        """Return the brokers that have each label of a kind."""
        members = self._loaded.origins.members
        holders: dict[str, list[_BrokerEntry]] = defaultdict(list)
        plain_brokers = self._topology.brokers if with_plain else ()
        for broker in plain_brokers:
            if broker.id not in members and getattr(broker, kind):
                holders[getattr(broker, kind)].append(_BrokerEntry(broker.id, broker.place))
        for cluster in clusters:
            for member in members[cluster]:
                if getattr(member.entry, kind):
                    holders[getattr(member.entry, kind)].append(_BrokerEntry(member.name, member.place))
        return holders

    def _of_kind(
        self, kind: str, holders: dict[str, list[_BrokerEntry]], reported: Collection[str] = ()
    ) -> Iterator[Draft]:
        for label in filter(is_placeholder, holders):
            if not self._is_named(kind, label):
                holder = holders[label][0]
                message = phrase("label-is-placeholder", kind=kind, label=label, broker=holder.name)
                help_ = f"write its real {kind}; if `{label}` is one, suppress this finding"
                yield Draft(
                    "MOM113", self._place(holder, kind, label), message, help_, data={"key": kind, "label": label}
                )
        for labels in spellings_of_one_label(holders):
            # The commonest spelling is probably the right one, and otherwise the plainest.
            usual = max(labels, key=lambda label: (len(holders[label]), label == folded(label)))
            for label in labels:
                is_deliberate = self._is_named(kind, label) and self._is_named(kind, usual)
                if label != usual and not is_deliberate and label not in reported and usual not in reported:
                    yield self._second_spelling(kind, holders, label, usual)

    def _second_spelling(self, kind: str, holders: dict[str, list[_BrokerEntry]], label: str, usual: str) -> Draft:
        holder, other = holders[label][0], holders[usual][0]
        shown = label if label.isprintable() else repr(label)[1:-1]
        return Draft(
            "MOM113",
            self._place(holder, kind, label),
            phrase("label-typed-twice", kind=kind, label=shown, broker=holder.name, usual=usual),
            f"write `{usual}`; if these are two {kind}s, rename one, or suppress this finding",
            related=[RelatedDraft(self._place(other, kind, usual), f"`{other.name}` has the {kind} `{usual}`")],
            data={"key": kind, "label": shown},
        )

    def _place(self, holder: _BrokerEntry, kind: str, label: str) -> Place:
        return label_place(self._loaded, holder.place.below(kind), label)

    def _is_named(self, kind: str, label: str) -> bool:
        """Return whether a selector spells out a site, or any reference a cluster. Neither exists for other kinds."""
        if kind == "site":
            return any(key in ("site", "sites") and text == label for _, key, text in self._mentions)
        return kind == "cluster" and any(text == label for _, _, text in self._mentions)

    @cached_property
    def _fails_each_site(self) -> bool:
        """Return whether a scenario or a group is repeated for each site."""
        has_selected_sites = any(kind == "site" for kind, _ in self._loaded.origins.wanted_labels)
        if not (has_selected_sites and (self._topology.colours or self._topology.groups)):
            return False
        in_failures = (mention for mention in self._mentions if mention.section in ("groups", "failures"))
        return any(key == "site" and "{" in text for _, key, text in in_failures)

    @cached_property
    def _mentions(self) -> set[_Mention]:
        mentions: set[_Mention] = set()
        for _, document in self._loaded.documents:
            root = document.find(())
            top_pairs = root.pairs() if isinstance(root, MappingNode) else ()
            for key, value in top_pairs:
                if key.text in ("links", "topics", "groups", "failures", "publications", "subscriptions"):
                    mentions.update(_mentions_in(value, key.text, ""))
        return mentions


def _mentions_in(node: Node, section: str, key: str) -> Iterator[_Mention]:
    if isinstance(node, ScalarNode):
        attribute = ATTRIBUTE.fullmatch(node.text)
        yield _Mention(section, *attribute.groups()) if attribute else _Mention(section, key, node.text)
    elif isinstance(node, SequenceNode):
        for item in node.items:
            yield from _mentions_in(item, section, key)
    elif isinstance(node, MappingNode):
        for name, value in node.pairs():
            if key == "takeover":
                yield from _mentions_in(name, section, key)
            yield from _mentions_in(value, section, name.text)


def is_placeholder(label: str) -> bool:
    """Return whether a label only says that the real one is missing, as ``TBD`` and ``-`` do."""
    text = visible(label).strip().casefold()
    return text in _PLACEHOLDERS or not text.strip("-_?./*")


def spellings_of_one_label(labels: Iterable[str]) -> Iterator[list[str]]:
    """Yield each list of labels that differ only in case, invisible characters, separators or the form of a number.

    ``eu-west-1``, ``EU West 01`` and ``euwest1`` are one label. ``1-11`` and ``11-1`` are two, because each has a
    separator that the other lacks.
    """
    # Group the labels by their letters and digits, each with the offsets at which its parts end. `eu-west-1` has
    # {2, 6, 7}, and `euwest1` has {6, 7}. A label joins the most divided one that has all its offsets.
    by_letters: dict[str, dict[str, set[int]]] = defaultdict(dict)
    for label in labels:
        parts = [number or word for number, word in _NUMBER_OR_WORD.findall(visible(label).casefold())]
        if parts:
            by_letters["".join(parts)][label] = set(accumulate(map(len, parts)))
    for boundaries in by_letters.values():
        while len(boundaries) > 1:
            finest = max(boundaries.values(), key=len)
            alike = [label for label, ends in boundaries.items() if ends <= finest]
            for label in alike:
                del boundaries[label]
            if len(alike) > 1:
                yield alike

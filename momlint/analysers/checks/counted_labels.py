"""MOM113: reports a zone, site, rack or cluster that is typed in two ways, or that is only a placeholder.

The zones ``eu-a`` and ``EU-A`` would fail apart, so a proof would count three zones where two exist. A label matters
only if it is *counted*: a failure takes all its brokers, or it decides where replicas lie.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.checks.label_spellings import is_placeholder, spellings_of_one_label
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.sections.selector_text import ATTRIBUTE
from momlint.model.topology.short_forms.cell_spellings import folded
from momlint.model.topology.written_nodes import label_place
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


class _Holder(NamedTuple):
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

    def _holders(self, kind: str, clusters: Collection[str], *, with_plain: bool = False) -> dict[str, list[_Holder]]:
        """Return the brokers that have each label of a kind."""
        members = self._loaded.origins.members
        holders: dict[str, list[_Holder]] = defaultdict(list)
        plain_brokers = self._topology.brokers if with_plain else ()
        for broker in plain_brokers:
            if broker.id not in members and getattr(broker, kind):
                holders[getattr(broker, kind)].append(_Holder(broker.id, broker.place))
        for cluster in clusters:
            for member in members[cluster]:
                if getattr(member.entry, kind):
                    holders[getattr(member.entry, kind)].append(_Holder(member.name, member.place))
        return holders

    def _of_kind(self, kind: str, holders: dict[str, list[_Holder]], reported: Collection[str] = ()) -> Iterator[Draft]:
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

    def _second_spelling(self, kind: str, holders: dict[str, list[_Holder]], label: str, usual: str) -> Draft:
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

    def _place(self, holder: _Holder, kind: str, label: str) -> Place:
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

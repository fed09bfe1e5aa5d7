"""Applies a selector of ``never`` to each member of a cluster that may hold a message.

With members in ``paris`` and ``virginia``, a cluster matches ``{site: virginia}``, and also
``{name: "*", except: [{site: paris}]}``. A pure controller holds no message, so its site and tags do not count.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.base.name_patterns import Bindings
from momlint.model.topology.sections.selector_text import PartOfCluster, as_compound, is_by_attribute
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.short_forms.expansion import substituted
from momlint.model.topology.written_members import WrittenMember


def uses_labels(selector: str) -> bool:
    """Return whether a selector, or one of its exceptions, has a site or a tag."""
    compound = as_compound(selector)
    return is_by_attribute(selector) or (compound is not None and any(map(uses_labels, compound.excepted)))


class ForbiddenMembers:
    """The members of the declared clusters among some `brokers`."""

    def __init__(self, brokers: BrokerIndex, members: Mapping[str, Sequence[WrittenMember]]) -> None:
        self._brokers = brokers
        #: The members of each cluster that hold messages, in lists of those with the same site and tags.
        self._alike: dict[str, list[list[WrittenMember]]] = {}
        for cluster, written in members.items():
            by_labels: dict[object, list[WrittenMember]] = defaultdict(list)
            for member in written:
                if "broker" in member.roles:
                    by_labels[member.entry.site, tuple(member.entry.tags or ())].append(member)
            if cluster in brokers.brokers:
                self._alike[cluster] = [*by_labels.values()]
        # In the index at each position, a cluster has the labels of its members at that position.
        self._indexes = []
        for position in range(max(map(len, self._alike.values()), default=0)):
            labels = {name: alike[position][0].entry for name, alike in self._alike.items() if position < len(alike)}
            self._indexes.append(BrokerIndex(labels, brokers.declared))

    def select(self, selector: str, bindings: Bindings) -> list[str]:
        """Return the plain brokers and the clusters that a selector forbids. A cluster may be a `PartOfCluster`."""
        names = {name: name for name in self._brokers.select(selector, bindings) if name not in self._alike}
        inside: dict[str, list[list[WrittenMember]]] = defaultdict(list)
        for position, index in enumerate(self._indexes):
            for cluster in index.select(selector, bindings):
                inside[cluster].append(self._alike[cluster][position])
        for cluster, selected in inside.items():
            names[cluster] = cluster
            if len(selected) < len(self._alike[cluster]):
                members = (member.name for alike in selected for member in alike)
                names[cluster] = PartOfCluster(cluster, members, substituted(selector, bindings))
        return [names[name] for name in self._brokers.in_order(names)]

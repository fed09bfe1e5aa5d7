"""Adds, changes and removes the entries that have a form, by patching the YAML files of a topology.

All other text, including comments, stays byte for byte. An edit that cannot guarantee this raises `Unpatchable`.

The public methods of `Editing` only record what to add, replace and remove, and `Editing.made` patches the text.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from momlint.findings import Place
from momlint.model.facts.forwarding import is_router
from momlint.model.topology.covering import covers, is_impossible
from momlint.model.topology.rewriting import require_own_entry, route_of
from momlint.model.topology.sections.field_types import SELECTOR_KEYS
from momlint.model.topology.sections.selector_text import has_selector_syntax
from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS
from momlint.source.patching import Unpatchable
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.tools.fixing.renaming import RenameEdit, applied, name_edits, scalars, uses, written
from momlint.tools.studio.attributes import digits, filter_attributes, flow, list_of, quoted
from momlint.tools.studio.failures import (
    SetKind,
    add_set,
    add_takeover,
    case_text,
    change_case,
    change_set,
    change_takeover,
    extend_cases,
    find_set,
    remove_case,
    remove_takeover,
)
from momlint.tools.studio.removing import FailureNames, Removal, has_id
from momlint.tools.studio.request_values import InvalidField
from momlint.tools.studio.short_forms import OVERRIDABLE, ShortFormEdits, overridable_links, write_override
from momlint.tools.studio.text_edits import TextEdits

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Interest, Link, Topic, Topology
    from momlint.model.topology.written_members import WrittenMember
    from momlint.tools.studio.attributes import WrittenValue


#: The paths whose values select topics.
_FILTER_ROUTES: Final = (
    ("links", "*", "topics", "-"),
    ("links", "*", "topics", "-", "filter"),
    ("subscriptions", "*", "filter"),
    ("publications", "*", "filter"),
)


class Editing:
    """Collect edits to one topology until `made` applies them. Discard the object if it raises `Unpatchable`."""

    def __init__(self, loaded: LoadedTopology, read: Callable[[str], bytes]) -> None:
        """Start editing `loaded`. `read` returns the content of one of its files."""
        assert loaded.topology is not None
        self.loaded = loaded
        self.topology: Topology = loaded.topology
        self._names = {
            "broker": [broker.id for broker in self.topology.brokers],
            "link": [link.id for link in self.topology.links],
            "topic": [topic.name for topic in self.topology.topics],
        }
        self._text = TextEdits(loaded, read)
        self._short = ShortFormEdits(loaded, self._text)

    def made(self) -> dict[str, bytes]:
        """Apply the edits and return the new content of each changed file."""
        self._short.finish()
        return self._text.made()

    # Additions

    def add_broker(self, name: str, attributes: Mapping[str, str | None]) -> None:
        """Add a broker. Attribute values are YAML text, and None omits an attribute."""
        self._require_new(name, "broker")
        self._short.add_broker(name, attributes)

    def add_link(self, tail: str, head: str, name: str, attributes: Mapping[str, str | None], *, one_way: bool) -> None:
        """Add a link between two brokers. An empty `name` omits its id."""
        self._require_new(self._link_name(name, tail, head, one_way=one_way), "link")
        ends = _ends(tail, head, one_way=one_way)
        self._short.add_link(tail, head, {"id": quoted(name), **ends, **attributes})

    def add_topic(
        self,
        name: str,
        publishers: Sequence[str],
        subscribers: Sequence[str],
        attributes: Mapping[str, str | None] | None = None,
    ) -> None:
        """Add a topic. Attribute values are YAML text, and None omits an attribute."""
        self._require_new(name, "topic")
        for broker in (*publishers, *subscribers):
            self._number(broker, "broker")
        roles = self._short.set_roles(name, None, {"publishers": publishers, "subscribers": subscribers})
        entry = flow({**{role: yaml_list(brokers) for role, brokers in roles.items()}, **(attributes or {})})
        if entry or not (publishers or subscribers):
            self._text.append("topics", name, entry)

    def add_interest(self, section: str, broker: str, pattern: str) -> None:
        """Add an entry to the ``subscriptions`` or ``publications`` of a bridged topology."""
        self._check_interest(broker, pattern)
        self._text.append(section, None, f"{{at: {yaml_name(broker)}, filter: {yaml_name(pattern)}}}")

    def add_set(self, kind: SetKind, name: str, failed: Sequence[str]) -> None:
        """Add a colour or a group, with the names or patterns of the elements that fail."""
        add_set(self._text, kind, name, failed)

    def add_tolerance(self, topic: str, values: Mapping[str, WrittenValue]) -> None:
        """Add a case to the ``tolerate`` of a topic, or to that of the file if `topic` is empty."""
        case = case_text(values)
        if extend_cases(self._text, topic, case):
            return
        if not topic:
            self._text.append("failures", "tolerate", case)
            return
        entry, names = self.topology.topics[self._number(topic, "topic")], self._names["broker"]
        publishers, subscribers = ([names[broker] for broker in own] for own in (entry.publishers, entry.subscribers))
        self.change_topic(topic, publishers, subscribers, {"tolerate": case})

    # Changes

    def set_product(self, product: str) -> None:
        """Set or remove ``routing.product``. Remove a ``protocol`` that the product does not have."""
        if product == (self.topology.product or ""):
            return
        attributes = {"product": quoted(product)}
        if product and is_router(product) == (self.topology.protocol == "relay"):
            attributes["protocol"] = None
        for number, (_, document) in enumerate(self.loaded.documents):
            if document.find(("routing",)) is not None:
                self._text.update_at(number, ("routing",), attributes)
                return
        self._text.append("routing", "product", product)

    def change_set(self, kind: SetKind, old: str, name: str, failed: Sequence[str] | None) -> None:
        """Set the name of a colour or a group everywhere, and what fails in it. None leaves that list unchanged."""
        change_set(self._text, kind, old, name, failed)

    def change_tolerance(self, topic: str, number: int, values: Mapping[str, WrittenValue]) -> None:
        """Set the counts of one case in the ``tolerate`` of a topic, or of the file."""
        change_case(self._text, topic, number, values)

    def change_broker(self, name: str, attributes: Mapping[str, str | None]) -> None:
        """Set the attributes of a broker or a member. Values are YAML text, and None removes an attribute."""
        member = self.member(name)
        if member is not None:
            require_own_entry(self.loaded, member.place)
            self._text.update(member.place, attributes)
            return
        self._number(name, "broker")
        self._short.change_broker(name, attributes)

    def member(self, name: str) -> WrittenMember | None:
        """Return the member of a cluster that has this name, or None."""
        members = (member for cluster in self.loaded.origins.members.values() for member in cluster)
        return next((member for member in members if member.name == name), None)

    def set_takeover(self, old: str | None, name: str, targets: Sequence[str]) -> None:
        """Move the clients of the failed broker `name` to `targets`. Change the entry `old`, or add one for None."""
        if old is None:
            add_takeover(self._text, name, targets)
        else:
            change_takeover(self._text, old, name, targets)

    def change_topic(
        self, name: str, publishers: Sequence[str], subscribers: Sequence[str], attributes: Mapping[str, str | None]
    ) -> None:
        """Set the publishers, subscribers and attributes of a topic."""
        topic = self.topology.topics[self._number(name, "topic")]
        require_own_entry(self.loaded, topic.place)
        for broker in (*publishers, *subscribers):
            self._number(broker, "broker")
        names = self._names["broker"]
        values = dict(attributes)
        if "max_latency_ms" in values and topic.normal_latency_ms is not None:
            # The form has only the budget of failures, so keep that of normal operation.
            budgets = {"normal": digits(topic.normal_latency_ms), "failure": values["max_latency_ms"]}
            values["max_latency_ms"] = flow(budgets)
        roles = self._short.set_roles(name, topic, {"publishers": publishers, "subscribers": subscribers})
        for key, wanted in roles.items():
            before = [names[broker] for broker in getattr(topic, key)]
            if list(wanted) != before and not self._change_names(topic.place, key, before, wanted):
                values[key] = yaml_list(wanted) if wanted else None
        if self._short.node_at(topic.place) is not None:
            self._text.update(topic.place, values)
        elif flow(values) or not (publishers or subscribers):
            self._text.append("topics", name, flow(values))

    def change_link(
        self, name: str, new: str, tail: str, head: str, attributes: Mapping[str, str | None], *, one_way: bool
    ) -> None:
        """Set the ends, id and attributes of a link, and update references to it. An empty `new` removes the id."""
        number = self._number(name, "link")
        link = self.topology.links[number]
        require_own_entry(self.loaded, link.place)
        names = self._names["broker"]
        new_name = self._link_name(new, tail, head, one_way=one_way)
        if new_name != name:
            self._require_new(new_name, "link")
        values = dict(attributes)
        if new != (name if has_id(self.loaded, link) else ""):
            values["id"] = yaml_name(new) if new else None
        ends = (names[link.tail], names[link.head], link.one_way)
        is_moved = ends != (tail, head, one_way)
        if is_moved:
            if link.alternatives:
                raise Unpatchable("the link's `alternatives` refer to its ends; edit the YAML source")
            self._short.move_link(link, tail, head, one_way=one_way)
        if self._short.is_short(link):
            self._short.change_link(link, values, _ends(tail, head, one_way=one_way) if is_moved else None)
        else:
            if is_moved:
                self._change_ends(link, tail, head, one_way=one_way)
            self._text.update(link.place, values)
        if new_name != name:
            self._rename_references(number, new_name)

    def is_override(
        self, name: str, new: str, tail: str, head: str, attributes: Mapping[str, str | None], *, one_way: bool
    ) -> bool:
        """Return whether a change, as in `change_link`, concerns a link of a shared entry and fits an override."""
        link, names = self.topology.links[self._number(name, "link")], self._names["broker"]
        has_same_ends = (names[link.tail], names[link.head], link.one_way) == (tail, head, one_way)
        is_plain = has_same_ends and new in ("", name) and attributes.keys() <= OVERRIDABLE.keys()
        return is_plain and name in overridable_links(self.loaded)

    def override_link(self, name: str, attributes: Mapping[str, str | None]) -> None:
        """Set some attributes for one link of a shared entry, and leave its other links as they are."""
        link, names = self.topology.links[self._number(name, "link")], self._names["broker"]
        write_override(self._text, link, _ends(names[link.tail], names[link.head], one_way=link.one_way), attributes)

    def change_filters(self, name: str, filters: Sequence[Mapping[str, str | None]] | None) -> None:
        """Set the ordered topic filters of a link. None lets the link forward every topic.

        Only the attributes that differ are rewritten.
        """
        link = self.topology.links[self._number(name, "link")]
        require_own_entry(self.loaded, link.place)
        document, path = route_of(link.place)
        route = (*path, "topics")
        node = self.loaded.documents[document][1].find(route)
        if filters is None or not isinstance(node, SequenceNode) or not node.items:
            value = None if filters is None else list_of(filters)
            if self._short.is_short(link):
                self._short.change_link(link, {"topics": value})
            else:
                self._text.update(link.place, {"topics": value})
            return
        self._text.find(document, route)
        before = [filter_attributes(entry) for entry in link.filters or ()]
        if len(before) != len(node.items):
            raise Unpatchable("some of the link's filters are invalid; edit the YAML source")
        # Skip the unchanged filters at the start and at the end. Only those between are edited.
        equal_at_start = 0
        while equal_at_start < min(len(before), len(filters)) and before[equal_at_start] == filters[equal_at_start]:
            equal_at_start += 1
        equal_at_end = 0
        while (
            equal_at_end < min(len(before), len(filters)) - equal_at_start
            and before[-1 - equal_at_end] == filters[len(filters) - 1 - equal_at_end]
        ):
            equal_at_end += 1
        old, new = (
            range(equal_at_start, len(before) - equal_at_end),
            filters[equal_at_start : len(filters) - equal_at_end],
        )
        for index, new_filter in zip(old, new, strict=False):
            attributes = {key: value for key, value in new_filter.items() if value != before[index].get(key)}
            # A filter that is only a text becomes a whole mapping.
            is_text = isinstance(node.items[index], ScalarNode)
            self._text.update_at(document, (*route, index), new_filter if is_text and attributes else attributes)
        for index in old[len(new) :]:
            self._text.drop(document, (*route, index))
        if not filters:
            self._text.emptied.add((document, route))
        if len(new) > len(old):
            self._text.new[document, route] += [flow(new_filter) for new_filter in new[len(old) :]]
            self._text.behind[document, route] = equal_at_start + len(old) - 1

    def change_interest(self, section: str, number: int, broker: str, pattern: str) -> None:
        """Set the broker and filter of a subscription or publication."""
        self._check_interest(broker, pattern)
        interest = self._interests(section, number)
        attributes: dict[str, str | None] = {}
        if self.topology.brokers[interest.broker].id != broker:
            attributes["at"] = yaml_name(broker)
        if interest.filter != pattern:
            attributes["filter"] = yaml_name(pattern)
        self._text.update(interest.place, attributes)

    # Removals

    def remove_link(self, name: str) -> list[str]:
        """Remove a link and all references to it. Return descriptions of what else was removed."""
        return self._remove(lambda removal: removal.link(self._number(name, "link")))

    def remove_topic(self, name: str) -> list[str]:
        """Remove a topic and all references to it. Return descriptions of what else was removed."""
        return self._remove(lambda removal: removal.topic(self._number(name, "topic")))

    def remove_broker(self, name: str) -> list[str]:
        """Remove a broker, its links and all references to them. Return descriptions of what else was removed."""
        if self._names["broker"] == [name]:
            raise Unpatchable("a topology needs a broker; change this one, or add another first")
        return self._remove(lambda removal: removal.broker(self._number(name, "broker")))

    def remove_interest(self, section: str, number: int) -> list[str]:
        """Remove a subscription or publication."""
        self._interests(section, number)
        return self._remove(lambda removal: removal.interest(section, number))

    def remove_takeover(self, name: str) -> list[str]:
        """Remove an entry of ``failures.takeover``. Nothing depends on it, so the result is empty."""
        remove_takeover(self._text, name)
        return []

    def remove_colour(self, name: str) -> list[str]:
        """Remove a colour and its recovery routes. Return descriptions of what else was removed."""
        written = find_set(self.loaded, "colour", name)
        return self._remove(lambda removal: removal.colour((written.document, written.path)))

    def remove_group(self, name: str) -> list[str]:
        """Remove a group and all references to it. Return descriptions of what else was removed."""
        written = find_set(self.loaded, "group", name)
        return self._remove(lambda removal: removal.group((written.document, written.path)))

    def remove_tolerance(self, topic: str, number: int) -> None:
        """Remove one case from the ``tolerate`` of a topic, or of the file."""
        remove_case(self._text, topic, number)

    def remove_specifications(self, numbers: Sequence[int]) -> list[str]:
        """Remove the specifications with these indices, and return a description of the removal."""

        return self._remove(lambda removal: removal.specifications(numbers))

    # Helpers

    def _remove(self, take: Callable[[Removal], None]) -> list[str]:
        removal = Removal(self.loaded)
        take(removal)
        for document, path in removal.entries:
            self._text.drop(document, path)
        self._text.hollow |= removal.hollow
        self._text.emptied |= removal.emptied
        return removal.words()

    def _interests(self, section: str, number: int) -> Interest:
        known = {"subscriptions": self.topology.subscriptions, "publications": self.topology.publications}
        interests = known.get(section) or ()
        if not 0 <= number < len(interests):
            raise Unpatchable("there is no such subscription or publication")
        return interests[number]

    def _number(self, name: str, noun: str) -> int:
        """Return the index of a broker, link or topic. Raise `Unpatchable` if there is none."""
        if name not in self._names[noun]:
            raise Unpatchable(f"there is no {noun} `{name}`")
        return self._names[noun].index(name)

    def _link_name(self, name: str, tail: str, head: str, *, one_way: bool) -> str:
        """Check the ends of a link, and return `name` or else its default name."""
        if self._number(tail, "broker") == self._number(head, "broker"):
            raise InvalidField("to", "a link must connect two different brokers")
        return name or f"{tail}{'->' if one_way else '--'}{head}"

    def _check_interest(self, broker: str, pattern: str) -> None:
        self._number(broker, "broker")
        if not pattern:
            raise InvalidField("filter", "a filter cannot be empty")

    def _require_new(self, name: str, noun: str) -> None:
        if not name.strip():
            raise InvalidField("name", f"a {noun} needs a name")
        if name in self._names[noun] or (noun == "broker" and self.loaded.origins.cluster_of(name)):
            raise InvalidField("name", f"{noun} `{name}` already exists")

    def _change_names(self, place: Place, key: str, before: Sequence[str], after: Sequence[str]) -> bool:
        """Edit a list of names item by item, keeping its other lines. Return False if it must be replaced whole."""
        document, path = route_of(place)
        route = (*path, key)
        _, tree = self.loaded.documents[document]
        node = tree.find(route)
        if not isinstance(node, SequenceNode):
            return False
        written = [item.text for item in node.items if isinstance(item, ScalarNode)]
        selectors = list(filter(self._is_selector, node.items))
        # To drop one match of a pattern, the list names the other matches in its place.
        is_narrowed = not set(before) <= set(after) and all(isinstance(item, ScalarNode) for item in selectors)
        if selectors and not is_narrowed:
            return self._change_beside_selectors(document, route, node, before, after)
        has_queues = len(written) < len(node.items)
        if not has_queues and not (before and after):
            return False
        self._text.find(document, route)
        for index, item in enumerate(node.items):
            if isinstance(item, ScalarNode) and item.text not in after:
                self._text.drop(document, (*route, index))
        self._text.new[document, route] += [yaml_name(broker) for broker in after if broker not in written]
        return True

    def _is_selector(self, item: Node) -> bool:
        if isinstance(item, ScalarNode):
            return has_selector_syntax(item.text) and item.text not in self._names["broker"]
        return isinstance(item, MappingNode) and any(map(item.get, SELECTOR_KEYS))

    def _change_beside_selectors(
        self,
        document: int,
        route: tuple[str | int, ...],
        node: SequenceNode,
        before: Sequence[str],
        after: Sequence[str],
    ) -> bool:
        """Add and remove names in a list whose selectors stay. Refuse to remove a broker that only they select."""
        self._text.find(document, route)
        written = {item.text: index for index, item in enumerate(node.items) if isinstance(item, ScalarNode)}
        for broker in sorted(set(before).difference(after)):
            if broker not in written:
                raise Unpatchable(f"`{broker}` is a match of a selector in `{route[-1]}`; edit that list in the source")
            self._text.drop(document, (*route, written[broker]))
        known = set(before)
        self._text.new[document, route] += [yaml_name(broker) for broker in after if broker not in known]
        return True

    def _change_ends(self, link: Link, tail: str, head: str, *, one_way: bool) -> None:
        """Set the ends of a link. A change between one-way and two-way swaps ``between`` with ``from`` and ``to``."""
        document, path = route_of(link.place)
        node = self._text.find(document, path)
        if not isinstance(node, MappingNode):
            raise Unpatchable("the entry comes from an anchor or a merge key")
        ends = [entry for entry in node.entries if entry.key.text in ("between", "from", "to")]
        if any(entry.via or entry.alias is not None for entry in ends):
            raise Unpatchable("the link's ends come from an anchor or a merge key")
        if one_way == link.one_way:
            self._text.update(link.place, _ends(tail, head, one_way=one_way))
            return
        first, *others = ends
        between = ", " if self._text.is_flow(document, node) else f"\n{' ' * first.key.start_column}"
        text = between.join(f"{key}: {value}" for key, value in _ends(tail, head, one_way=one_way).items())
        self._text.entries.append((document, first, text))
        for other in others:
            self._text.drop(document, (*path, other.key.text))

    def _rename_references(self, number: int, name: str) -> None:
        """Rename the references to a link in failure scenarios and groups."""
        naming = FailureNames(self.loaded)
        for document, (_, tree) in enumerate(self.loaded.documents):
            for base in (("groups",), *WRITTEN_SCENARIO_PATHS):
                section = tree.find(base)
                if not isinstance(section, MappingNode):
                    continue
                for entry in section.entries:
                    if not isinstance(entry.value, SequenceNode):
                        continue
                    for item in entry.value.items:
                        if isinstance(item, ScalarNode) and naming.of(item.text) == ([number], ()):
                            self._text.find(document, (*base, entry.key.text))  # This refuses an entry from an anchor.
                            self._text.values.append((document, item, yaml_name(name)))


def _ends(tail: str, head: str, *, one_way: bool) -> dict[str, str]:
    return {"from": yaml_name(tail), "to": yaml_name(head)} if one_way else {"between": yaml_list((tail, head))}


def rename_bridged_topic(loaded: LoadedTopology, old: str, new: str, read: Callable[[str], bytes]) -> dict[str, bytes]:
    """Return the changed files. Raise `Unpatchable` or `RenameRefused` if the topic cannot be renamed.

    Renaming ``orders`` to ``sales`` changes its key, the link filters and subscriptions ``orders`` and ``east.orders``,
    and its ``arrives_as: "*orders"``. A wildcard such as ``ord*`` stays, and the check reports if it no longer matches.
    """
    topology = loaded.topology
    assert topology is not None
    topics = {topic.name: topic for topic in topology.topics}
    if old not in topics:
        raise Unpatchable(f"there is no topic `{old}`")
    if not new or new in topics:
        raise InvalidField("name", f"topic `{new}` already exists" if new else "a topic needs a name")
    if is_impossible(new, topology.syntax_facts):
        raise InvalidField("name", f"`{new}` is not a valid topic or filter in the syntax `{topology.syntax}`")
    topic = topics[old]
    require_own_entry(loaded, topic.place)
    edits = name_edits([use for use in uses(loaded) if (use.kind, use.name) == ("topic", old)], new)
    # With the key `topic`, the name is only a label.
    if topic.filter == old:
        for file, node in _naming_nodes(loaded, topic):
            edits.append(RenameEdit(file, node.span, written(node.text.removesuffix(old) + new, node.style)))
    return applied(dict.fromkeys(edits), read)


def _naming_nodes(loaded: LoadedTopology, topic: Topic) -> Iterator[tuple[str, ScalarNode]]:
    """Yield the filters that end in the name of a topic and mean that topic, each with its file."""
    topology = loaded.topology
    assert topology is not None
    names = {topic.name, *(prefix + topic.name for prefix in _prefixes(topology))}
    for source, document in loaded.documents:
        for node in scalars(document.root, ("topics", topic.name, "arrives_as")):
            if node.text.endswith(topic.name):
                yield source.file, node
        for route in _FILTER_ROUTES:
            for node in scalars(document.root, route):
                if node.text in names:
                    _require_unshared(topology, topic, node.text, f"{source.file}:{node.span.start.line}")
                    yield source.file, node


def _prefixes(topology: Topology) -> set[str]:
    """Return the prefixes that a link can add to a topic."""
    prefixes = {entry.add for link in topology.links for entry in link.filters or ()}
    if topology.forwarding.prefixes_copies:
        prefixes.update(f"{broker.id}." for broker in topology.brokers)
    return prefixes


def _require_unshared(topology: Topology, topic: Topic, pattern: str, location: str) -> None:
    for other in topology.topics:
        if other.name != topic.name and covers(pattern, other.filter, topology.key_syntax):
            reason = f"`{other.name}` also needs the filter `{pattern}` at {location}"
            raise InvalidField("name", f"{reason}; add a topic with the new name instead")

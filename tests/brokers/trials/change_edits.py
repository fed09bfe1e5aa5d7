"""Changes a random design as its owner might. The result need not be proved, so the caller checks it.

A *unit* is a cluster, or a broker that stands alone. The documents are those of ``tests/support/designs``, which have
no selectors. An edit raises `IndexError` if the design has nothing that it could change.
"""

from __future__ import annotations

import copy
import itertools
import json
import random
import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import networkx as nx

_ROLES = ("publishers", "subscribers", "never")
_STORAGE_KEYS = ("durable", "max_outage", "rate", "replicas", "min_insync_replicas", "placement", "tolerate")
_LINK_KEYS = ("kind", "durable", "backlog")
#: A trial leaves fewer messages than this in a backlog.
_SMALLEST_BACKLOG = 200


class _Levels(NamedTuple):
    """The filters of a product whose topics have levels. An *open* filter ends with a wildcard."""

    separator: str
    everything: str

    def below(self, prefix: str) -> str:
        return f"{prefix}{self.separator}{self.everything}"

    def is_open(self, pattern: str) -> bool:
        return pattern.endswith(self.everything)

    def part(self, pattern: str, level: str) -> str:
        """Return a part of an open filter: ``sales/eu/#`` for ``sales/#``."""
        return self.below(pattern.removesuffix(self.everything) + level)

    def wider(self, pattern: str) -> str:
        """Return a filter without its last fixed level, or nothing if it has only one."""
        kept = pattern.split(self.separator)[: -2 if self.is_open(pattern) else -1]
        return self.below(self.separator.join(kept)) if kept else ""


class _Globs:
    """Kafka's filters. No entry can end with ``*``, because MirrorMaker skips some of its topics."""

    everything = "*"

    def below(self, prefix: str) -> str:
        return f"{prefix}-?"

    def is_open(self, pattern: str) -> bool:
        return pattern.endswith(("?", "*"))

    def part(self, pattern: str, level: str) -> str:
        return pattern[:-1] + (level[0] if pattern.endswith("?") else level)

    def wider(self, pattern: str) -> str:
        return "" if self.is_open(pattern) else f"{pattern[:-1]}?"


_SYNTAXES = {
    "mosquitto": _Levels("/", "#"),
    "nats": _Levels(".", ">"),
    "rabbitmq": _Levels(".", "#"),
    "kafka": _Globs(),
}


def _ends(link: dict[str, Any]) -> list[str]:
    """Return the units of a link, without its alternatives."""
    ends = link.get("between") or [link["from"], link["to"]]
    return [name for end in ends for name in ([end] if isinstance(end, str) else end)]


def _pairs(link: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield each source and target between which a link can carry messages."""
    pairs = itertools.permutations(set(_ends(link)), 2) if "between" in link else [(link["from"], link["to"])]
    standbys = link.get("alternatives", {})
    for source, target in pairs:
        yield from itertools.product([source, *standbys.get(source, ())], [target, *standbys.get(target, ())])


def _filter_of(item: str | dict[str, Any]) -> str:
    return item if isinstance(item, str) else item["filter"]


def _is_denial(item: str | dict[str, Any]) -> bool:
    return isinstance(item, dict) and "deny" in item


class Editor:
    """A copy of a design. Each method in `EDITS` changes `document`, and returns a description of that change."""

    def __init__(self, document: dict[str, Any], draw: random.Random) -> None:
        # Unlike `deepcopy`, this separates the lists that several keys share.
        self.document = json.loads(json.dumps(document))
        self._draw = draw
        self._product = document["routing"]["product"]
        self._syntax = _SYNTAXES[self._product]
        self._brokers = self.document["brokers"]
        self._links = self.document.setdefault("links", [])
        self._entries = self.document["topics"]

    def add_topic(self) -> str:
        """Add a topic with the ends and the storage of another."""
        model = self._entries[self._draw.choice(self._required())]
        name = self._add_entry(model["publishers"], model["subscribers"], model)
        return f"add the topic {name}"

    def remove_topic(self) -> str:
        name = self._draw.choice(self._required())
        pattern = self._pattern(name)
        del self._entries[name]
        if self._chance(0.7):
            self._withdraw(pattern)
        return f"remove the topic {name}"

    def widen_topic(self) -> str:
        name = self._draw.choice([own for own in self._required() if self._syntax.wider(self._pattern(own))])
        old = self._pattern(name)
        self._replace_pattern(name, self._syntax.wider(old))
        return f"widen the topic {old} to {self._syntax.wider(old)}"

    def narrow_topic(self) -> str:
        name = self._draw.choice([own for own in self._required() if self._syntax.is_open(self._pattern(own))])
        old = self._pattern(name)
        self._replace_pattern(name, self._syntax.part(old, "eu"))
        return f"narrow the topic {old} to {self._syntax.part(old, 'eu')}"

    def add_subscriber(self) -> str:
        name = self._draw.choice(self._required())
        entry = self._entries[name]
        unit = self._draw.choice([own for own in self._units() if own not in entry["subscribers"]])
        entry["subscribers"].append(unit)
        if self._product == "kafka":
            entry["arrives_as"] = f"*{self._pattern(name)}"
        self._carry(name)
        return f"subscribe to {name} at {unit}"

    def add_edge(self) -> str:
        """Add a broker with a link and a topic of its own."""
        edge, centre = self._unused("edge-"), self._draw.choice(self._units())
        self._brokers[edge] = {}
        self._connect(*self._draw.sample([edge, centre], 2), dialling=edge)
        return f"add the broker {edge} at {centre}"

    def copy_edge(self) -> str:
        """Add a broker with the links and the topics of another."""
        model = self._draw.choice(self._edges())
        edge = self._unused(re.sub(r"-\w$", "", model) + "-")
        self._brokers[edge] = {}
        for link in [own for own in self._links if model in _ends(own)]:
            self._links.append(_renamed({key: link[key] for key in link if key != "id"}, model, edge))
        for entry, role in itertools.product(self._entries.values(), _ROLES):
            if model in entry.get(role, ()):
                entry[role].append(edge)
        return f"add the broker {edge} like {model}"

    def remove_edge(self) -> str:
        edge = self._draw.choice(self._edges())
        del self._brokers[self._members(edge)[0]]
        self._links[:] = [link for link in self._links if edge not in _ends(link)]
        for entry, role in itertools.product(self._entries.values(), _ROLES):
            if edge in entry.get(role, ()):
                entry[role].remove(edge)
        self._drop_broken_routes()
        return f"remove the broker {edge}"

    def add_server(self) -> str:
        """Add a server to a cluster. One that stood alone gets two, because two servers cannot lose one."""
        model = self._draw.choice([name for name in self._brokers if "cluster" in (self._brokers[name] or {})])
        keys = self._brokers[model]
        count = 2 if len(self._members(keys["cluster"])) == 1 and self._product != "kafka" else 1
        for _ in range(count):
            self._brokers[self._unused(f"{keys['cluster']}-")] = copy.deepcopy(keys)
        return f"add {count} to the servers of {keys['cluster']}"

    def add_link(self) -> str:
        """Connect two units for a new topic."""
        graph = self._graph()
        source, target = self._draw.choice([*itertools.permutations(self._units(), 2)])
        if graph.has_edge(source, target):
            raise IndexError("the link exists")
        self._connect(source, target, dialling=source)
        return f"add a link from {source} to {target}"

    def remove_link(self) -> str:
        link = self._links.pop(self._draw.choice(range(len(self._links))))
        self._drop_broken_routes()
        return f"remove the link {'--'.join(_ends(link))}"

    def change_link_kind(self) -> str:
        others = {"shovel": "federation", "federation": "shovel"}
        link = self._draw.choice([own for own in self._links if own.get("kind") in others])
        link["kind"] = others[link["kind"]]
        return f"make {'--'.join(_ends(link))} a {link['kind']} link"

    def widen_filter(self) -> str:
        link = self._draw.choice([own for own in self._links if "topics" in own])
        position = self._draw.choice(range(len(link["topics"])))
        item = link["topics"][position]
        if _is_denial(item):
            del link["topics"][position]
            self._entries.pop(item["filter"], None)
        elif wider := self._syntax.wider(_filter_of(item)):
            link["topics"][position] = wider if isinstance(item, str) else {**item, "filter": wider}
        else:
            link["topics"].append(self._syntax.below(self._unused("spare")))
        return f"widen the filter {_filter_of(item)} of {'--'.join(_ends(link))}"

    def narrow_filter(self) -> str:
        """Let a link carry only the topics that need it."""
        link = self._draw.choice([own for own in self._links if own.get("kind") not in ("route", "gateway")])
        needed = [self._filter_at(link, name) for name in self._required() if link in self._path(name)]
        if not needed or sorted(set(needed)) == sorted(map(_filter_of, link.get("topics", ()))):
            raise IndexError("the link has no narrower filter")
        link["topics"] = list(dict.fromkeys(needed))
        return f"narrow the filters of {'--'.join(_ends(link))}"

    def ban_new_topic(self) -> str:
        """Forbid a topic that a link carries, and that no entry has."""
        link = self._draw.choice(self._links)
        source, target = self._draw.choice(sorted(_pairs(link)))
        allowed = [_filter_of(item) for item in link.get("topics", ()) if not _is_denial(item)]
        pattern = self._draw.choice([own for own in allowed or [self._syntax.everything] if self._syntax.is_open(own)])
        if pattern in map(self._pattern, self._required()):
            raise IndexError("an entry requires all that the filter allows")
        secret = self._syntax.part(pattern, self._unused("secret"))
        self._ban(secret, [source], [target])
        return f"forbid {secret} at {target}"

    def ban_part(self) -> str:
        """Narrow a topic, and forbid another part of it."""
        name = self._draw.choice([own for own in self._required() if self._syntax.is_open(self._pattern(own))])
        entry, old = self._entries[name], self._pattern(name)
        target = self._draw.choice([own for own in entry["subscribers"] if own not in entry["publishers"]])
        self._replace_pattern(name, self._syntax.part(old, "eu"))
        self._ban(self._syntax.part(old, "us"), entry["publishers"], [target])
        return f"narrow {old}, and forbid {self._syntax.part(old, 'us')} at {target}"

    def ban_subscriber(self) -> str:
        """Forbid a topic where it was required."""
        name = self._draw.choice(self._required())
        entry = self._entries[name]
        target = self._draw.choice([own for own in entry["subscribers"] if own not in entry["publishers"]])
        entry["subscribers"].remove(target)
        entry.setdefault("never", []).append(target)
        self._block(self._pattern(name), target)
        self._drop_broken_routes()
        return f"forbid {name} at {target}"

    def lift_ban(self) -> str:
        name = self._draw.choice([own for own in self._entries if self._entries[own].get("never")])
        del self._entries[name]["never"]
        for link in self._links:
            if "topics" in link:
                link["topics"] = [own for own in link["topics"] if own != {"filter": self._pattern(name), "deny": True}]
        self._drop_broken_routes()
        return f"remove the ban of {name}"

    def more_replicas(self) -> str:
        most = max(len(self._members(unit)) for unit in self._units())
        name = self._draw.choice([own for own in self._required() if self._entries[own].get("replicas", 1) < most])
        self._set_replicas(self._entries[name], min(most, self._entries[name].get("replicas", 1) + 2))
        return f"give {name} more replicas"

    def fewer_replicas(self) -> str:
        name = self._draw.choice([own for own in self._required() if self._entries[own].get("replicas", 1) > 1])
        self._set_replicas(self._entries[name], 1)
        if "failures" in self.document:
            self._entries[name]["tolerate"] = "none"
        return f"give {name} one replica"

    def more_partitions(self) -> str:
        name = self._draw.choice([own for own in self._required() if self._product == "kafka"])
        self._entries[name]["partitions"] = self._entries[name].get("partitions", 1) + 2
        return f"give {name} more partitions"

    def larger_backlog(self) -> str:
        """Raise the limits of a link, or of all links, because a product may have one limit for each broker."""
        links = [own for own in self._links if own.get("durable") or "backlog" in own or self._product == "kafka"]
        chosen = self._draw.choice([[self._draw.choice(links)], links])
        for link in chosen:
            unstated = {"max_age": "7d"} if self._product == "kafka" else {"max_messages": 1000}
            link["backlog"] = _scaled(link.get("backlog", unstated), 3)
        return f"enlarge the backlog of {', '.join('--'.join(_ends(link)) for link in chosen)}"

    def smaller_backlog(self) -> str:
        link = self._draw.choice([own for own in self._links if "backlog" in own])
        link["backlog"] = _scaled(link["backlog"], 0.5)
        return f"shrink the backlog of {'--'.join(_ends(link))}"

    def make_durable(self) -> str:
        name = self._draw.choice([own for own in self._required() if not self._entries[own].get("durable")])
        self._entries[name]["durable"] = True
        if self._product == "nats":
            self._entries[name].setdefault("replicas", 1)
        for link in self._path(name):
            link.update({} if self._product == "kafka" else {"durable": True})
        return f"make {name} durable"

    def rename_entry(self) -> str:
        name = self._draw.choice(list(self._entries))
        label = self._unused("label-")
        self._entries[name].setdefault("topic", name)
        self._rename_entry(name, label)
        return f"name the entry {name} {label}"

    def rename_link(self) -> str:
        link = self._draw.choice(self._links)
        key = self._draw.choice(["id", "connection"]) if self._product == "mosquitto" else "id"
        link[key] = self._unused("line-")
        return f"set the {key} of {'--'.join(_ends(link))} to {link[key]}"

    def rename_edge(self) -> str:
        old, new = self._draw.choice(self._edges()), self._unused("branch-")
        self.document = _renamed(self.document, old, new)
        return f"rename the broker {old} to {new}"

    def rename_design(self) -> str:
        self.document["name"] = self._unused("estate-")
        return f"name the design {self.document['name']}"

    def reorder(self) -> str:
        self._draw.shuffle(self._links)
        for section in ("brokers", "topics"):
            items = list(self.document[section].items())
            self.document[section] = dict(self._draw.sample(items, len(items)))
        return "reorder the brokers, the links and the topics"

    def relax(self) -> None:
        """Tolerate no failure, and keep one replica of each topic, so that a later change can add some."""
        self.document.pop("failures", None)
        for entry in self._entries.values():
            entry.pop("tolerate", None)
            if "replicas" in entry:
                self._set_replicas(entry, 1)

    def _chance(self, share: float) -> bool:
        return self._draw.random() < share

    def _unused(self, stem: str) -> str:
        text = json.dumps(self.document)
        return next(name for name in (f"{stem}{number}" for number in itertools.count(1)) if name not in text)

    def _units(self) -> list[str]:
        return list(dict.fromkeys((keys or {}).get("cluster", name) for name, keys in self._brokers.items()))

    def _members(self, unit: str) -> list[str]:
        return [name for name, keys in self._brokers.items() if (keys or {}).get("cluster", name) == unit]

    def _edges(self) -> list[str]:
        """Return the units of one server that no failure and no alternative names."""
        special = json.dumps([self.document.get("failures"), [link.get("alternatives") for link in self._links]])
        return [unit for unit in self._units() if len(self._members(unit)) == 1 and f'"{unit}"' not in special]

    def _required(self) -> list[str]:
        return [name for name, entry in self._entries.items() if entry.get("publishers") and entry.get("subscribers")]

    def _pattern(self, name: str) -> str:
        return self._entries[name].get("topic", name)

    def _graph(self) -> nx.DiGraph:
        graph = nx.DiGraph([pair for link in self._links for pair in _pairs(link)])
        graph.add_nodes_from(self._units())
        return graph

    def _path(self, name: str) -> list[dict[str, Any]]:
        """Return the links on the shortest paths of an entry, also from and to the standbys of its ends."""
        graph, takeover = self._graph(), self.document.get("failures", {}).get("takeover", {})

        def with_standbys(units: list[str]) -> list[str]:
            standbys = [takeover.get(unit, []) for unit in units]
            return [*units, *(own for names in standbys for own in ([names] if isinstance(names, str) else names))]

        entry, used = self._entries[name], set()
        for ends in itertools.product(with_standbys(entry["publishers"]), with_standbys(entry["subscribers"])):
            if nx.has_path(graph, *ends):
                used.update(pair for path in nx.all_shortest_paths(graph, *ends) for pair in itertools.pairwise(path))
        return [link for link in self._links if not used.isdisjoint(_pairs(link))]

    def _filter_at(self, link: dict[str, Any], name: str) -> str:
        """Return the filter that passes an entry at a link. An earlier Kafka mirror may have added its prefix."""
        is_mirrored = self._product == "kafka" and link["from"] not in self._entries[name]["publishers"]
        return f"*{self._pattern(name)}" if is_mirrored else self._pattern(name)

    def _carry(self, name: str) -> None:
        """Add the filter of an entry to the links that it needs."""
        for link in self._path(name):
            wanted = self._filter_at(link, name)
            if "topics" in link and {wanted, self._syntax.everything}.isdisjoint(map(_filter_of, link["topics"])):
                link["topics"].append(wanted)

    def _withdraw(self, pattern: str) -> None:
        """Remove a filter from each link that has another."""
        for link in self._links:
            kept = [item for item in link.get("topics", ()) if _is_denial(item) or _filter_of(item) != pattern]
            if not all(map(_is_denial, kept)):
                link["topics"] = kept

    def _block(self, pattern: str, target: str) -> None:
        """Keep a filter from the links into a unit."""
        for link in self._links:
            if any(target == end for _, end in _pairs(link)):
                items = link.get("topics", [self._syntax.everything])
                kept = [item for item in items if item != pattern]
                is_gone = kept != items and not all(map(_is_denial, kept))
                link["topics"] = kept if is_gone else [{"filter": pattern, "deny": True}, *items]

    def _ban(self, pattern: str, publishers: list[str], targets: list[str]) -> None:
        self._entries[pattern] = {"publishers": [*publishers], "never": targets}
        if any("max_outage" in entry for entry in self._entries.values()):
            self._entries[pattern]["rate"] = "1/min"
        for target in targets:
            self._block(pattern, target)

    def _add_entry(self, publishers: list[str], subscribers: list[str], model: dict[str, Any]) -> str:
        name = self._syntax.part(self._syntax.below(self._unused("news")), "main")
        entry = {"publishers": [*publishers], "subscribers": [*subscribers]}
        self._entries[name] = entry | {key: model[key] for key in _STORAGE_KEYS if key in model}
        if self._product == "kafka" and self._path(name):
            self._entries[name]["arrives_as"] = f"*{name}"
        self._carry(name)
        return name

    def _connect(self, source: str, target: str, dialling: str) -> None:
        """Add a link, and a topic that crosses it. Both keep messages as others of the design do."""
        models = [own for own in self._links if own.get("kind") not in ("route", "gateway")]
        keys = {key: own[key] for own in self._draw.sample(models, min(1, len(models))) for key in own}
        link = {key: copy.deepcopy(keys[key]) for key in _LINK_KEYS if key in keys}
        if self._product == "nats":
            link = {"between": [dialling, target if dialling == source else source], **link, "kind": "leaf"}
        else:
            link = {"from": source, "to": target, **link}
        self._links.append(link | {"topics": []})
        model = self._entries[self._draw.choice(self._required())]
        name = self._add_entry([source], [target], model)
        self._entries[name].pop("placement", None)
        if self._product == "kafka":
            # A new broker would get a server for each replica.
            self._set_replicas(self._entries[name], 1)
        if "failures" in self.document and self._chance(0.5):
            self._entries[name]["tolerate"] = "none"

    def _replace_pattern(self, name: str, new: str) -> None:
        """Give an entry another filter. Its links follow, but may keep a wider one."""
        entry, old = self._entries[name], self._pattern(name)
        if "arrives_as" in entry:
            shared = len(list(itertools.takewhile(lambda pair: pair[0] == pair[1], zip(old, new, strict=False))))
            entry["arrives_as"] = entry["arrives_as"].removesuffix(old[shared:]) + new[shared:]
        if new == self._syntax.wider(old) or self._chance(0.7):
            for link in self._path(name):
                for position, item in enumerate(link.get("topics", ())):
                    if _filter_of(item) == old and not _is_denial(item):
                        link["topics"][position] = new if isinstance(item, str) else {**item, "filter": new}
        if "topic" in entry:
            entry["topic"] = new
        else:
            self._rename_entry(name, new)

    def _rename_entry(self, old: str, new: str) -> None:
        items = list(self._entries.items())
        self._entries.clear()
        self._entries.update((new if name == old else name, entry) for name, entry in items)

    def _drop_broken_routes(self) -> None:
        """Remove the subscribers that a publisher cannot reach, and then the entries that promise nothing."""
        graph = self._graph()
        for name, entry in list(self._entries.items()):
            sources = entry.get("publishers", [])
            reached = [own for own in entry.get("subscribers", ()) if all(nx.has_path(graph, s, own) for s in sources)]
            entry["subscribers"] = reached
            if not reached:
                for key in ("arrives_as", *_STORAGE_KEYS):
                    if key != "rate":
                        entry.pop(key, None)
            if not sources or not (reached or entry.get("never")):
                del self._entries[name]
            for role in _ROLES:
                if not entry.get(role):
                    entry.pop(role, None)

    def _set_replicas(self, entry: dict[str, Any], count: int) -> None:
        entry["replicas"] = count
        if self._product == "kafka":
            entry["min_insync_replicas"] = min(count, 2)


def _renamed(value: Any, old: str, new: str) -> Any:
    """Replace a broker's name in a part of a document, and in the prefix of its Kafka mirrors."""
    return json.loads(re.sub(rf'"{re.escape(old)}(?=[".])', f'"{new}', json.dumps(value)))


def _scaled(backlog: dict[str, Any], factor: float) -> dict[str, Any]:
    """Multiply the limits of a backlog. A smaller one than ``unlimited`` is a large number."""
    scaled = {}
    for key, limit in backlog.items():
        if limit == "unlimited" and factor < 1:
            scaled[key] = "60d" if key == "max_age" else 5000
        elif limit == "unlimited":
            scaled[key] = limit
        elif key == "max_age":
            amount, unit = re.fullmatch(r"(\d+)(\w+)", limit).groups()
            scaled[key] = f"{max(1, int(int(amount) * factor))}{unit}"
        else:
            scaled[key] = max(_SMALLEST_BACKLOG, int(limit * factor))
    return scaled


#: Each of these is drawn equally often, if it can change the design.
EDITS: tuple[Callable[[Editor], str], ...] = (
    Editor.add_topic,
    Editor.remove_topic,
    Editor.widen_topic,
    Editor.narrow_topic,
    Editor.add_subscriber,
    Editor.add_edge,
    Editor.copy_edge,
    Editor.remove_edge,
    Editor.add_server,
    Editor.add_link,
    Editor.remove_link,
    Editor.change_link_kind,
    Editor.widen_filter,
    Editor.narrow_filter,
    Editor.ban_new_topic,
    Editor.ban_part,
    Editor.ban_subscriber,
    Editor.lift_ban,
    Editor.more_replicas,
    Editor.fewer_replicas,
    Editor.more_partitions,
    Editor.larger_backlog,
    Editor.smaller_backlog,
    Editor.make_durable,
    Editor.rename_entry,
    Editor.rename_link,
    Editor.rename_edge,
    Editor.rename_design,
    Editor.reorder,
)

"""Summarises what a play or task may do, without evaluating it.

An *entry* is a play, role, block or task. Its *outline* lists its possible effects, such as the unrendered destinations
of the files that it writes. `momlint.readers.formats.ansible.outlines` builds the outlines.

`PossibleValues` decides whether such a destination may concern a broker. For ``dest: "{{ conf_dir }}/main.conf"``, it
searches the literal text, then every definition of ``conf_dir``, then the variables that those use.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from momlint.base.search import reachable
from momlint.readers.formats.ansible.broker_files import CONFIG, PathPatterns, looks_like_config
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables
from momlint.readers.formats.ansible.task_syntax import (
    TaskCall,
)
from momlint.readers.formats.ansible.variables import EvaluatedValue, Layer
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar, Value, walk

TEMPLATE = re.compile(r"(?s)\{[{%].{0,2000}?[%}]\}")
_NAME = re.compile(r"[A-Za-z_]\w*")
_STRING = re.compile(r"""'[^']*'|"[^"]*\"""")
_MORE_PATH = re.compile(r"/[\w{]")
_NOWHERE = PackagingFile("", Text(""), "")
_FRAGMENTS = re.compile(r"\.d(?:/|$)")

Folders = tuple[str, ...]


@dataclass(eq=False)
class EntryOutline:
    """The possible effects of one entry, without those of its `children`."""

    #: Whether its own text concerns a broker.
    has_broker: bool = False
    #: Whether it may install the settings of a broker's client, and whether it may edit a file of settings.
    has_client: bool = False
    edits_settings: bool = False
    #: Whether it includes tasks that only evaluation can find.
    is_open: bool = False
    #: Whether it may end a play or role, or show a role's variables to the play.
    steers: bool = False
    #: The unrendered destinations and contents that may create a broker's main config file.
    creates: set[str] = field(default_factory=set)
    #: The unrendered paths of all files that it may change.
    writes: set[str] = field(default_factory=set)
    #: The computed folders of files that are a broker's if the folder is one such as ``conf.d``.
    folders: set[str] = field(default_factory=set)
    #: The variables that it sets, with ``*`` for a computed part of a name, and the folders of its roles.
    names: set[str] = field(default_factory=set)
    roles: set[str] = field(default_factory=set)
    #: The variables that hold the results of its tasks. They are unknown, whether a task is evaluated or not.
    results: dict[str, EvaluatedValue] = field(default_factory=dict)
    #: The tasks that add hosts to groups.
    groups: list[TaskCall] = field(default_factory=list)
    children: list[EntryOutline] = field(default_factory=list)
    call: TaskCall | None = None
    #: Whether its text has a command or a request that defines links.
    has_links: bool = False
    #: The commands that it writes to a systemd unit and that may start a broker.
    starts: list[str] = field(default_factory=list)
    is_play: bool = False
    #: Whether it depends on the folders around its role.
    searches: bool = False

    @cached_property
    def total(self) -> EntryOutline:
        """Return the effects of the entry and of all that it includes."""
        if not self.children:
            return self
        total, seen, pending = EntryOutline(), {self}, [self]
        while pending:
            part = pending.pop()
            cached_total = part.__dict__.get("total")  # It already covers the children.
            if not cached_total:
                unseen = [child for child in part.children if child not in seen]
                pending += unseen
                seen.update(unseen)
            part = cached_total or part
            total.has_broker |= part.has_broker
            total.has_client |= part.has_client
            total.edits_settings |= part.edits_settings
            total.is_open |= part.is_open
            total.writes |= part.writes
            total.steers |= part.steers
            total.creates |= part.creates
            total.roles |= part.roles
            total.folders |= part.folders
            total.names |= part.names
            total.results |= part.results
            total.groups += [call for call in part.groups if all(call is not other for other in total.groups)]
        return total


class _Parts(NamedTuple):
    """What a template is made of."""

    #: The text outside its tags, and the strings inside them.
    literals: tuple[str, ...]
    #: The names in its tags, and those in the tags that may end a path.
    names: frozenset[str]
    last_names: frozenset[str]
    #: Whether it holds or names a broker's config.
    is_config: bool


class PossibleValues:
    """Every value that a variable may have, whatever the conditions and the precedence."""

    def __init__(self, repository: AnsibleRepository) -> None:
        self.repository = repository
        #: The texts that each variable may hold, by the role that defines them. Others have no role.
        self._definitions: dict[str, dict[str, list[Value]]] = defaultdict(lambda: defaultdict(list))
        #: The layers that are already recorded, by id and role. The reference keeps each id unique.
        self._defined: dict[tuple[int, str], object] = {}
        #: The caches of `texts_of` by variable and role, of `_parts_of`, and of `_meaning`.
        self._texts: dict[tuple[str, str], set[str]] = {}
        self._parts: dict[str, _Parts] = {}
        self._meanings: dict[tuple[str, str], tuple[bool, frozenset[str]]] = {}
        #: The patterns that apply only to the end of a path.
        self._ends: set[re.Pattern[str]] = set()
        #: The cache of `_mentions` and `_leads_to`. A new definition or role clears it.
        self._answers: dict[Hashable, bool] = {}

    def define(self, layers: Iterable[Layer], folders: Folders = ()) -> None:
        """Record possible values of variables. Those of a role count only in the plays that use it."""
        role = folders[0] if len(folders) > 1 else ""
        for layer in layers:
            if not isinstance(layer, UnreadVariables) and layer and (id(layer), role) not in self._defined:
                self._defined[id(layer), role] = layer
                self._answers.clear()
                for name, value in layer.items():
                    self._texts.pop((name, role), None)
                    written = Scalar(str(value.value), _NOWHERE) if isinstance(value, EvaluatedValue) else value
                    self._definitions[name][role].append(written)

    def add_roles(self, play: EntryOutline, role: EntryOutline) -> None:
        """Record that a play uses a role, whose name may be computed."""
        if not role.total.roles <= play.total.roles:
            play.total.roles |= role.total.roles
            self._answers.clear()

    def sources(self, names: set[str], among: set[str]) -> set[str]:
        """Return the variables in `among` that the values of `names` are computed from, directly or through others."""

        def used_by(name: str) -> set[str]:
            texts = texts_of([*self._definitions.get(name, {}).values()])
            return among & {used for text in texts for used in self._parts_of(text).names}

        return {*reachable(names, used_by)}

    def touches(self, outline: EntryOutline, play: EntryOutline) -> bool:
        """Return whether an entry of a play may configure a broker on a host that has none yet."""
        word = self.repository.broker_word
        is_fragment = all(self._mentions(outline, "folders", pattern, play) for pattern in (_FRAGMENTS, word))
        return outline.total.has_broker or is_fragment or self._mentions(outline, "creates", word, play)

    def may_change(self, outline: EntryOutline, paths: PathPatterns | None, play: EntryOutline) -> bool:
        """Return whether an entry of a play may change a broker's file, or a folder above it."""
        if paths is None:
            return False
        self._ends.add(paths.ends)
        return any(self._mentions(outline, "writes", pattern, play) for pattern in paths)

    def _mentions(self, outline: EntryOutline, kind: str, pattern: re.Pattern[str], play: EntryOutline) -> bool:
        """Return whether a template in the outline's field `kind` may render to a text that matches `pattern`."""
        texts: set[str] = getattr(outline.total, kind)
        if not texts:
            return False
        if (key := (outline, kind, pattern.pattern, play)) not in self._answers:
            self._answers[key] = any(self._leads_to(text, pattern, play) for text in texts)
        return self._answers[key]

    def _leads_to(self, template: str, pattern: re.Pattern[str], play: EntryOutline) -> bool:
        """Return whether a template, or a variable that it uses directly or indirectly, matches or holds a config."""
        matches, names = self._meaning(template, pattern)
        pending, seen = list(names), set(names)
        while pending and not matches:
            name = pending.pop()
            if (known := self._answers.get((name, pattern.pattern, play))) is not None:
                matches = known
                continue
            for role, values in self._definitions.get(name, {}).items():
                if not role or role in play.total.roles:
                    if (name, role) not in self._texts:
                        self._texts[name, role] = texts_of(values)
                    for text in self._texts[name, role]:
                        is_match, used = self._meaning(text, pattern)
                        matches |= is_match
                        pending += used - seen
                        seen |= used
            if matches:
                self._answers[name, pattern.pattern, play] = True
        if not matches:
            self._answers.update({(name, pattern.pattern, play): False for name in seen})
        return matches

    def _meaning(self, text: str, pattern: re.Pattern[str]) -> tuple[bool, frozenset[str]]:
        """Return whether a template's own text has a match, and the variables that may give it one."""
        if (key := (text, pattern.pattern)) not in self._meanings:
            parts = self._parts_of(text)
            matches = any(map(pattern.search, parts.literals))
            is_end = pattern in self._ends
            self._meanings[key] = (matches, parts.last_names) if is_end else (matches or parts.is_config, parts.names)
        return self._meanings[key]

    def _parts_of(self, text: str) -> _Parts:
        if text not in self._parts:
            tags, products = [*TEMPLATE.finditer(text)], self.repository.products
            code = " ".join(tag[0] for tag in tags)
            last = " ".join(tag[0] for tag in tags if not _MORE_PATH.match(text, tag.end()))
            is_config_text = "\n" in text.strip() and looks_like_config("", text, products)
            self._parts[text] = _Parts(
                literals=(TEMPLATE.sub("", text), *(string[1:-1] for string in _STRING.findall(code))),
                names=frozenset(_NAME.findall(code)),
                last_names=frozenset(_NAME.findall(last)),
                is_config=is_config_text or bool(CONFIG.search(text) and looks_like_config(text, "", products)),
            )
        return self._parts[text]


def texts_of(value: Value) -> set[str]:
    """Return the strings and keys in a value."""
    return {text for path, scalar in walk(value) for text in (scalar.value, *path)}

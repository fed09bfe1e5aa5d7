"""Finds what a play, role or task can do without evaluating it, so that those without a broker can be skipped.

An *entry* is a play, role, block or task. Its `EntryOutline` lists its possible effects, such as the unrendered
destinations of the files that it writes. An outline overestimates. It ignores conditions and precedence, and takes
every definition of a variable as possible. Each method of `EntryOutlines` that takes an `outline` adds the effects of
one construct to it.

`PossibleValues` decides whether such a destination may concern a broker. For ``dest: "{{ conf_dir }}/main.conf"``, it
searches the literal text, then every definition of ``conf_dir``, then the variables that those use.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from momlint.base.search import reachable
from momlint.readers.formats import unread
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible import is_playbook
from momlint.readers.formats.ansible.broker_files import (
    CONFIG,
    SETTINGS,
    PathPatterns,
    looks_like_config,
    start_commands,
)
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables, tables
from momlint.readers.formats.ansible.roles import PARTS, role_entries, role_meta
from momlint.readers.formats.ansible.tasks import (
    FREE_FORM,
    ROLE_INCLUDES,
    SECTIONS,
    TASK_INCLUDES,
    TaskCall,
    call_of,
    expanded,
    loop_key,
    matching_files,
    path_arguments,
    search_paths,
)
from momlint.readers.formats.ansible.variables import EvaluatedValue, Layer
from momlint.source.decoding import Text
from momlint.source.jinja.limits import MAX_SIZE
from momlint.source.jinja.unknown import UnknownTemplateValue
from momlint.source.values import PackagingFile, Scalar, Table, Value, as_list, folder_of, join, walk

#: Stands for the variables of a file that only evaluation can find.
ANY = "*"
_SUFFIX = re.compile(r"\.(?!d$)[a-z]+$")
_DESTINATION = ("dest", "path", "name", "destfile")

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


class EntryOutlines(PossibleValues):
    """The outlines of a repository. `folders` has the roles of a task, innermost first, and its playbook's folder."""

    def __init__(self, repository: AnsibleRepository) -> None:
        super().__init__(repository)
        #: The folders of the roles that have an outline.
        self.role_folders: set[str] = set()
        self._api_modules = {name for modules in repository.products.ansible.modules for name in modules.names}
        self._outlines: dict[Hashable, EntryOutline] = {}
        #: Cached tests of files. The key's second part is "/" for `_is_playbook`, empty for `_has_links`,
        #: and the destination's name for `_is_config`.
        self._files: dict[tuple[str, str], bool] = {}
        self._by_name: dict[str, dict[str, list[str]]] = {}

    def plays(self, file: str) -> list[EntryOutline]:
        """Return the outlines of the plays of a playbook, with those that it imports."""
        visited, pending = {}, [self.playbook(file)]
        while pending:
            if (outline := pending.pop()) not in visited:
                visited[outline] = outline.is_play
                if not outline.is_play:
                    pending += outline.children
        return [outline for outline, is_play in visited.items() if is_play or not outline.children]

    def playbook(self, file: str) -> EntryOutline:
        """Return the outline of a playbook."""
        return self._file(file, (folder_of(file),), self.play)

    def play(self, play: Table, folders: Folders) -> EntryOutline:
        """Return the outline of a play, or of an entry that imports a playbook."""
        return self._outline((id(play),), lambda outline: self._play(outline, play, folders))

    def role(self, folder: str, folders: Folders, files: Mapping[str, str]) -> EntryOutline:
        """Return the outline of a role with its dependencies. `files` replaces the main file of some parts."""
        self.role_folders.add(folder)
        folders = inside(folder, folders)
        return self._outline((*folders, *files.items()), lambda outline: self._role(outline, folders, files))

    def task(self, entry: Table, folders: Folders) -> EntryOutline:
        """Return the outline of a task or block."""
        # A task that searches no outer folder has the same outline wherever its role is used.
        shared_key = id(entry), folders[0], len(folders) > 1
        if shared_key not in self._outlines:
            outline = self._outline((id(entry), *folders), lambda outline: self._task(outline, entry, folders))
            if outline.call is None or outline.searches:
                return outline
            self._outlines[shared_key] = outline
        return self._outlines[shared_key]

    def _outline(self, key: Hashable, fill: Callable[[EntryOutline], None]) -> EntryOutline:
        """Return a cached outline. It is cached before `fill` runs, so that a recursive include ends."""
        if key not in self._outlines:
            self._outlines[key] = EntryOutline()
            fill(self._outlines[key])
        return self._outlines[key]

    def _file(self, file: str, folders: Folders, read: Callable[[Table, Folders], EntryOutline]) -> EntryOutline:
        def fill(outline: EntryOutline) -> None:
            self.repository.problems.clear()
            document = self.repository.document(file)
            if self.repository.problems:
                outline.writes = {ANY}
                outline.has_broker = bool(self.repository.broker_word.search(file + self.repository.preview(file)))
            outline.children = [read(entry, folders) for entry in tables(document)]

        return self._outline((file, read.__name__, *folders), fill)

    def _play(self, outline: EntryOutline, play: Table, folders: Folders) -> None:
        self._keywords(outline, play, folders)
        outline.is_play = "hosts" in play
        if file := imported_playbook(play, self.repository):
            outline.children.append(self.playbook(file))
        for _, name in walk(play.get("vars_files")):
            for file in self._find(name, folders, "vars") or ():
                self.define(self.repository.variable_file(file))
        self._listed_roles(outline, play.get("roles"), folders)
        outline.children += [self.task(entry, folders) for key in SECTIONS for entry in tables(play.get(key))]

    def _keywords(self, outline: EntryOutline, entry: Table, folders: Folders) -> None:
        """Record an entry's ``vars``. A path in its ``module_defaults`` makes the outline open."""
        self.define(tables(entry.get("vars")), folders)
        if defaults := entry.get("module_defaults"):
            outline.is_open = any(path[-1:] in (("dest",), ("path",), ("src",)) for path, _ in walk(defaults))

    def _listed_roles(self, outline: EntryOutline, entries: Value, folders: Folders) -> None:
        keywords = allow_lists("ansible")["role"]
        for name, entry in role_entries(entries):
            self.define([{key: value for key, value in entry.items() if not keywords.find(key)}], folders)
            self._keywords(outline, entry, folders)
            self._named_role(outline, name, folders, {})

    def _named_role(self, outline: EntryOutline, name: Scalar, folders: Folders, files: Mapping[str, str]) -> None:
        if any("{" in text for text in (name.value, *files.values())):
            outline.is_open = True
        elif folder := self.repository.role(name, folders):
            outline.children.append(self.role(folder, folders, files))
        else:
            outline.has_broker |= self.repository.missing_role(name) is not None

    def _role(self, outline: EntryOutline, folders: Folders, files: Mapping[str, str]) -> None:
        self._listed_roles(outline, role_meta(self.repository, folders[0]).get("dependencies"), folders)
        outline.roles = {folders[0]}
        for part in PARTS:
            stem = join(folders[0], f"{part}/{files.get(part, 'main')}")
            if part in ("vars", "defaults"):
                self.define(self.repository.variables(stem), folders)
            elif file := self.repository.yaml_file(stem):
                outline.children.append(self._file(file, folders, self.task))

    def _task(self, outline: EntryOutline, entry: Table, folders: Folders) -> None:
        """Add the effects of a task to `outline`, according to its module. The tasks of a block become children."""
        self._keywords(outline, entry, folders)
        if "block" in entry:
            parts = (tables(entry.get(key)) for key in ("block", "rescue", "always"))
            outline.children = [self.task(child, folders) for part in parts for child in part]
            return
        outline.call = call = call_of(entry)
        module, arguments = call.module, call.arguments
        items = entry.get(loop_key(entry) or "")
        variable = next((name.value for path, name in walk(entry.get("loop_control")) if path == ("loop_var",)), "item")
        for _, name in walk(entry.get("register")):
            outline.results[name.value] = EvaluatedValue(UnknownTemplateValue(name.value))
            if "{" in name.value:
                outline.names.add(ANY)
        outline.searches = module in (*TASK_INCLUDES, *ROLE_INCLUDES, "include_vars")
        if module in (*TASK_INCLUDES, *ROLE_INCLUDES):
            self.define([{variable: items}] if items else [], folders)
            self.define([arguments] if module == "include" else [], folders)
            self.define(
                (table for apply in tables(arguments.get("apply")) for table in tables(apply.get("vars"))), folders
            )
            self._include(outline, call, folders)
        elif module == "set_fact":
            sources: dict[str, Value] = dict.fromkeys(arguments if items else (), items)
            self.define([arguments, sources])
            is_any = any("{%" in name or name in (FREE_FORM, "args") for name in arguments)
            outline.names |= {*map(wildcards, arguments), *([ANY] if is_any else [])}
        elif module == "include_vars":
            self._include_variables(outline, call, folders)
        elif module in ("group_by", "add_host"):
            self.define([arguments] if module == "add_host" else [])
            outline.groups.append(call)
        elif module == "meta":
            actions = [action.value for _, action in walk(arguments)]
            outline.steers = any(allow_lists("ansible")["meta"].status(action) != "harmless" for action in actions)
        elif module in self._api_modules:
            outline.has_broker = True
        else:
            outline.has_links = module not in ("template", "copy", "file") and self._has_links(entry)
            outline.has_broker |= outline.has_links
            if allow_lists("ansible")["module"].status(module) != "harmless":
                for expanded_call in expanded(
                    call, variable, items if loop_key(entry) in ("loop", "with_items") else None
                ):
                    self._write(outline, expanded_call, folders)
            if items is not None:
                _replace_loop_variable(outline, variable, items)

    def _include(self, outline: EntryOutline, call: TaskCall, folders: Folders) -> None:
        """Add the role or task files that a task includes. The outline is open if only evaluation can find them."""
        name = _first(call.arguments, *(("name", "role") if call.module in ROLE_INCLUDES else ("file", FREE_FORM)))
        if name is None:
            return
        if call.module in ROLE_INCLUDES:
            files = {part: file.value for part in PARTS if (file := _first(call.arguments, f"{part}_from"))}
            outline.steers = call.module == "import_role" or "public" in call.arguments
            self._named_role(outline, name, folders, files)
        elif (found := self._find(name, folders, "tasks")) is None:
            outline.is_open = True
        else:
            # A computed name may also fit the playbooks, which Ansible cannot include.
            found = [file for file in found if "{" not in name.value or not self._is_playbook(file)]
            outline.children = [self._file(file, folders, self.task) for file in found]
            outline.has_broker |= not found and bool(self.repository.broker_word.search(name.source.file + name.value))

    def _is_playbook(self, file: str) -> bool:
        if (key := (file, "/")) not in self._files:
            self._files[key] = is_playbook(self.repository.preview(file).encode("utf-8", "replace"))
        return self._files[key]

    def _include_variables(self, outline: EntryOutline, call: TaskCall, folders: Folders) -> None:
        """Record the variables that an ``include_vars`` task may load."""
        name = _first(call.arguments, "dir", "file", FREE_FORM)
        is_exact = name is not None and "{" not in name.value and "dir" not in call.arguments
        files = self._find(name, folders, "vars") if name and is_exact else None
        if files is None:
            places = [join(folder, "vars") for folder in folders]
            places += search_paths(call.at, folders, "vars", name.value) if name else []
            files = [file for place in places for file in self.repository.walk(place)]
            files += (self._find(name, folders, "vars") or []) if name else []
        layers = [layer for file in files for layer in self.repository.variable_file(file)]
        self.define(layers)
        if holder := _first(call.arguments, "name"):
            self.define({holder.value: layer} for layer in layers if isinstance(layer, Table))
            outline.names.add(ANY if "{" in holder.value else holder.value)
        else:
            for layer in layers:
                outline.names.update(layer if isinstance(layer, Table) else [ANY])
            if not (is_exact and files):
                outline.names.add(ANY)

    def _write(self, outline: EntryOutline, call: TaskCall, folders: Folders) -> None:
        """Record the paths that a task may write, and whether it may create a broker's config."""
        arguments, products = call.arguments, self.repository.products
        is_modelled = allow_lists("ansible")["module"].status(call.module) == "modelled"
        state, destination = _first(arguments, "state"), _first(arguments, *_DESTINATION)
        if call.module == "file" and (state is None or state.value in ("directory", "touch", "file")):
            return
        keys = (*_DESTINATION, "src", "args", FREE_FORM) if is_modelled else path_arguments(arguments)
        texts = texts_of([arguments.get(key) for key in keys])
        outline.writes |= texts
        if any(".service" in text for text in texts):
            self._unit(outline, call, folders)
        outline.has_broker |= bool(self.repository.broker_word.search(call.module))
        path = destination.value if destination else ""
        name = wildcards(path).rpartition("/")[2]
        if call.module not in ("template", "copy"):
            outline.edits_settings = bool(SETTINGS.search(name))
        elif SETTINGS.search(name) or not _SUFFIX.search(name):
            outline.has_client = self._outline_client_file(outline, call, folders, path)
        if call.module == "file" and state and state.value == "absent":
            return
        # Inline content is no config if its destination has a literal name that is not a config's.
        if call.module == "copy" and "content" in arguments and "*" not in name and not CONFIG.search(name):
            return  # The destination of inline content is never a folder.
        # Record the templates that may turn out to name a broker's config file.
        if not is_modelled and not {"dest", "path"} & arguments.keys():
            if any(".conf" in text for text in texts):
                outline.creates |= texts
        elif name.endswith((".conf", ".config")):
            parent = wildcards(path).rpartition("/")[0].rpartition("/")[2]
            if "*" in name or parent.endswith(".d") or name.endswith(".config"):
                outline.creates.add(path)
            if parent.endswith("*"):
                outline.folders.add(path)
        elif not _SUFFIX.search(name):
            source = _first(arguments, "src")
            is_file = source and "{" not in source.value and self._find(source, folders, "files")
            is_other = source and is_file and "*" not in name and not CONFIG.search(source.value)
            if is_other:
                outline.searches = True
            else:
                outline.creates |= texts
        outline.has_broker |= bool(CONFIG.search(name) and looks_like_config(path, "", products))
        if _SUFFIX.search(name) and not CONFIG.search(name):
            return
        # The destination does not rule out a config, so examine the content.
        outline.creates |= {
            text for text in texts_of(arguments.get("content")) if "\n" in text or text.startswith("{{")
        }
        if call.module in ("template", "copy") and (source := _first(arguments, "src")) and not outline.has_broker:
            files, searches = self._possible_sources(call, source, folders)
            outline.searches |= searches
            outline.has_broker = any(self._is_config(file, path if CONFIG.search(path) else "") for file in files)

    def _outline_client_file(self, outline: EntryOutline, call: TaskCall, folders: Folders, path: str) -> bool:
        """Add the search of a ``template`` or ``copy`` task to `outline`.

        Return whether the task may write the address of a broker to a settings file.
        """
        repository, source = self.repository, _first(call.arguments, "src")
        if any(map(self._names_broker, texts_of(call.arguments.get("content")))):
            return True
        if source is None:
            return False
        files, searches = self._possible_sources(call, source, folders)
        outline.searches |= searches
        for file in files:
            name = path if SETTINGS.search(path) else repository.products.without_template_suffix(file)
            if not SETTINGS.search(name) or self._is_config(file, name):
                continue
            if (key := (file, "/client")) not in self._files:
                is_readable = bool(repository.first([file])) and os.path.getsize(file) <= MAX_SIZE
                self._files[key] = is_readable and self._names_broker(repository.preview(file))
            if self._files[key]:
                return True
        return False

    def _names_broker(self, text: str) -> bool:
        products = self.repository.products
        words = ("broker", *products.client_ports)
        return any(word in text for word in words) or products.may_hold_address(text.encode(errors="replace"))

    def _possible_sources(self, call: TaskCall, source: Scalar, folders: Folders) -> tuple[list[str], bool]:
        """Return the files that a ``src`` may name, and whether Ansible may search beyond the role's folder.

        A computed name stands for every file in that folder.
        """
        kind = "templates" if call.module == "template" else "files"
        files = self._find(source, folders, kind)
        searches = not files or not all(file.startswith(f"{folders[0]}/") for file in files)
        searched: list[str] = []
        if files is None or "{" in source.value:
            searched += [join(folder, kind) for folder in folders[:1]]
        if not files:
            searched += search_paths(source, folders, kind, source.value)
        return [*(files or ()), *(file for folder in searched for file in self.repository.walk(folder))], searches

    def _unit(self, outline: EntryOutline, call: TaskCall, folders: Folders) -> None:
        """Record the commands that may start a broker in a systemd unit that a task writes."""
        source, kind = _first(call.arguments, "src"), "templates" if call.module == "template" else "files"
        files = (self._find(source, folders, kind) if source else None) or ()
        texts = (*sorted(texts_of(call.arguments)), *map(self.repository.preview, files))
        outline.starts += (command for text in texts for command in start_commands(text, self.repository))
        outline.has_broker |= bool(outline.starts)
        outline.searches |= not all(file.startswith(f"{folders[0]}/") for file in files)

    def _is_config(self, file: str, destination: str) -> bool:
        """Return whether a repository file looks like a broker's config when it is installed at `destination`."""
        key = file, os.path.basename(destination or self.repository.products.without_template_suffix(file))
        if key not in self._files:
            is_other = (_SUFFIX.search(key[1]) and not CONFIG.search(key[1])) or not self.repository.first([file])
            text = "" if is_other or os.path.getsize(file) > MAX_SIZE else self.repository.preview(file)
            self._files[key] = bool(text) and looks_like_config(key[1], text, self.repository.products)
        return self._files[key]

    def _find(self, name: Scalar, folders: Folders, kind: str) -> list[str] | None:
        """Return the files that a name may refer to, or None if only evaluation can find them."""
        pattern = name.value
        for variable, folder in (("role_path", folders[0]), ("playbook_dir", folders[-1])):
            pattern = os.path.abspath(folder).join(re.split(rf"\{{\{{ *{variable} *\}}\}}", pattern))
        pattern = TEMPLATE.sub("*", pattern)
        if "*" in os.path.dirname(pattern) and "*" not in os.path.basename(pattern):
            return self._namesakes(os.path.basename(pattern), folders[-1])
        if "*" in os.path.dirname(pattern) or pattern == "*":
            return None
        paths = search_paths(name, folders, kind, pattern)
        if "*" not in pattern:
            return matching_files(self.repository, paths)
        return [file for path in paths for file in matching_files(self.repository, [path])] or None

    def _namesakes(self, name: str, folder: str) -> list[str]:
        """Return the files with a name in or near a playbook's folder."""
        root = self.repository.top_folder(folder)
        if root not in self._by_name:
            self._by_name[root] = defaultdict(list)
            for file in self.repository.walk(root):
                self._by_name[root][os.path.basename(file)].append(file)
        return self._by_name[root][name]

    def _has_links(self, task: Table) -> bool:
        """Return whether the text of a task has a command or request that defines broker links."""
        first = next(iter(task.at.values()))
        source, products = first.source, self.repository.products
        key = source.file, ""
        if key not in self._files:
            self._files[key] = bool(unread.find("task.yml", source.text.text.encode("utf-8", "replace"), products))
        if not self._files[key]:
            return False
        end = max((scalar.end for _, scalar in walk(task)), default=0)
        return bool(unread.find("task.yml", source.text.text[first.start : end].encode("utf-8", "replace"), products))

    def imported_roles(self, entries: Value, folders: Folders, depth: int = 0) -> list[tuple[TaskCall, Folders]]:
        """Return the ``import_role`` tasks that Ansible loads together with these tasks, in its order."""
        imports: list[tuple[TaskCall, Folders]] = []
        if depth >= 32:
            return imports
        for entry in tables(entries):
            outline = self.task(entry, folders)
            call = outline.call
            if not outline.total.steers:
                continue
            if call is None:
                parts = [child for key in ("block", "rescue", "always") for child in as_list(entry.get(key))]
                imports += self.imported_roles(parts, folders, depth + 1)
            elif call.module == "import_role":
                imports.append((call, folders))
            elif call.module == "import_tasks" and (name := _first(call.arguments, "file", FREE_FORM)):
                for file in (self._find(name, folders, "tasks") or [])[:1]:
                    imports += self.imported_roles(self.repository.document(file), folders, depth + 1)
        return imports


def imported_playbook(play: Table, repository: AnsibleRepository) -> str | None:
    """Return the file that a playbook entry imports."""
    values = (value for key, value in play.items() if key.endswith(("import_playbook", "include")))
    names = (
        value.with_value(re.sub(r"^\{\{ *playbook_dir *\}\}/", "", value.value))
        for value in values
        if isinstance(value, Scalar)
    )
    return repository.first(name.path() or "" for name in names)


def inside(role: str, folders: Folders) -> Folders:
    """Return the folders of a task in a role that `folders` includes."""
    return role, *(folder for folder in folders[:-1] if folder != role), folders[-1]


def wildcards(text: str) -> str:
    """Replace each Jinja expression in a text with ``*``."""
    return TEMPLATE.sub("*", text)


def _replace_loop_variable(outline: EntryOutline, variable: str, items: Value) -> None:
    """Replace the loop variable in an outline's templates with ``_``, and add the texts of the loop's items."""
    loop_variable = re.compile(rf"\b{re.escape(variable)}\b")
    for texts in (outline.creates, outline.writes, outline.folders):
        if uses := set(filter(loop_variable.search, texts)):
            texts.difference_update(uses)
            texts.update((loop_variable.sub("_", text) for text in uses), texts_of(items))


def _first(arguments: Table, *names: str) -> Scalar | None:
    return next((value for name in names if isinstance(value := arguments.get(name), Scalar)), None)


class _Parts(NamedTuple):
    """What a template is made of."""

    #: The text outside its tags, and the strings inside them.
    literals: tuple[str, ...]
    #: The names in its tags, and those in the tags that may end a path.
    names: frozenset[str]
    last_names: frozenset[str]
    #: Whether it holds or names a broker's config.
    is_config: bool


def texts_of(value: Value) -> set[str]:
    """Return the strings and keys in a value."""
    return {text for path, scalar in walk(value) for text in (scalar.value, *path)}

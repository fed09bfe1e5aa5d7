"""Finds and reads Ansible's INI and YAML inventories, and selects hosts by pattern.

`find_inventories` locates the files, and `HostInventory` reads them. Inventory scripts and plugins are never run.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from graphlib import CycleError, TopologicalSorter

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables
from momlint.readers.formats.ansible.tasks import unlisted, unsupported
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join

MAX_HOSTS = 2_000

#: A range in a host name, such as ``[01:20]``, ``[a:f]`` or ``[1:9:2]``.
_RANGE = re.compile(r"\[(?:([0-9]{0,9}):([0-9]{1,9})|([a-zA-Z]):([a-zA-Z]))(?::([1-9][0-9]{0,8}))?\]")
#: The names that suggest an inventory folder or file.
_FOLDER = re.compile(r"inventor(?:y|ies).*|inv|hosts|environments|envs?")
_NAME = re.compile(r"(?:^|[._-])(?:hosts?|inventory|inv)(?:$|[._-])")
#: The whole text of an INI inventory.
_INI = re.compile(
    r"(?:\s|[#;].*|\[[\w.-]+:vars\].*(?:\n(?!\[).*)*" r"|[\w.\[][\w.:\[\]-]*+(?:[ \t]+\w+=.*)?(?=[ \t\r]*(?:#|\n|$)))*+"
)
#: The start of a YAML inventory: a group such as ``all:``, then an indented ``hosts:`` or ``children:`` without a list.
_YAML = re.compile(r"(?m)\A(?:\s|#.*|---)*+[\w-]+:[ \r]*(?:#.*)?\n(?s:.*?)^ {1,4}(?:hosts|children):(?!\s*[-\[])")
#: An inventory script, or the configuration of an inventory plugin.
_DYNAMIC = re.compile(r"(?m)\A#!|^plugin: *\S")
_NOT_HOSTS = re.compile(r"(?:group|host)_vars|files|templates|.*\.(?:md|cfg|orig|retry|bak|j2|conf)")


class HostInventory:
    """Hosts and groups. Without `files`, the real inventory is unknown. `gaps` may change any host."""

    def __init__(self, repository: AnsibleRepository, files: Sequence[str] = ()) -> None:
        self.files = files
        self.folder = folder_of(files[0]) if files else None
        self.hosts: dict[str, list[Table]] = {}
        self.gaps: list[UnreadVariables] = []
        self._repository = repository
        self._members: dict[str, dict[str, None]] = defaultdict(dict)
        self._children: dict[str, list[str]] = defaultdict(list)
        self._variables: dict[str, list[Table]] = defaultdict(list)
        #: The groups, with each child before its parents.
        self._order: list[str] = []
        #: The number of host entries read so far, including repeated ones.
        self._listed = 0
        for file in files:
            with repository.reporting():
                self._read(repository.source(file))

    @cached_property
    def groups(self) -> dict[str, list[str]]:
        """Return the hosts of each group, including those of its children."""
        groups = {name: list(hosts) for name, hosts in self._members.items()}
        for name in self._order:
            hosts = (host for group in (name, *self._children[name]) for host in groups.get(group, ()))
            groups[name] = list(dict.fromkeys(hosts))
        grouped = {host for name, hosts in groups.items() if name not in ("all", "ungrouped") for host in hosts}
        return {**groups, "all": list(self.hosts), "ungrouped": [host for host in self.hosts if host not in grouped]}

    def groups_of(self, host: str) -> list[str]:
        """Return the groups of a host except ``all``, from lowest to highest precedence."""
        return self._ranked.get(host, []) if self.files else [host]

    @cached_property
    def _ranked(self) -> dict[str, list[str]]:
        depth: dict[str, int] = defaultdict(lambda: 1, all=0)
        for name in reversed(self._order):
            for child in self._children[name]:
                depth[child] = max(depth[child], depth[name] + 1)

        def rank(name: str) -> tuple[int, int, str]:
            texts = " ".join(table.string("ansible_group_priority") for table in self._variables[name])
            priorities = re.findall("-?[0-9]{1,9}", texts)
            priority = int(priorities[-1]) if priorities else 1
            return depth[name], priority, name

        ranked = defaultdict(list)
        for name in sorted(self.groups.keys() - {"all"}, key=rank):
            for host in self.groups[name]:
                ranked[host].append(name)
        return ranked

    def variables(
        self, repository: AnsibleRepository, host: str, playbook_folder: str, joined: Sequence[UnreadVariables] = ()
    ) -> list[Table | UnreadVariables]:
        """Return the variables of a host, lowest first. `joined` are those of the groups that tasks add it to."""
        groups = self.groups_of(host)
        inline = [table for group in ("all", *groups) for table in self._variables[group]]
        shared = [self._load(repository, playbook_folder, "group_vars", names) for names in (["all"], groups)]
        host_layers = self._load(repository, playbook_folder, "host_vars", [host])
        return [*inline, *shared[0], *shared[1], *joined, *self.hosts.get(host, ()), *host_layers]

    def variables_of_groups(
        self, repository: AnsibleRepository, pattern: str, playbook_folder: str
    ) -> list[Table | UnreadVariables]:
        """Return the variables of the groups that may gain a host, with their parents."""
        files = (
            path for folder in self._folders(playbook_folder) for path in repository.children(f"{folder}/group_vars")
        )
        names = {*self.groups, *self._variables, *(os.path.splitext(os.path.basename(path))[0] for path in files)}
        groups = {name for name in names if self.may_gain_hosts(name, pattern)}
        for name in self._order:
            if groups.intersection(self._children[name]):
                groups.add(name)
        groups.discard("all")
        inline = [table for group in groups for table in self._variables[group]]
        return [*inline, *self._load(repository, playbook_folder, "group_vars", sorted(groups))]

    def may_gain_hosts(self, group: str, pattern: str) -> bool:
        """Return whether a task may add hosts to a group. A wholly computed name means a group that has none."""
        return fnmatchcase(group, pattern) and (pattern.strip("*_") != "" or not self.groups.get(group))

    def all_variables(
        self, repository: AnsibleRepository, playbook_folders: Sequence[str]
    ) -> list[Table | UnreadVariables]:
        """Return the variables of all hosts and groups."""
        inline = [table for tables in (*self._variables.values(), *self.hosts.values()) for table in tables]
        folders = dict.fromkeys([*map(folder_of, self.files), *playbook_folders])
        stems = (join(folder, kind) for folder in folders for kind in ("group_vars", "host_vars"))
        files = (file for stem in stems for file in repository.walk(stem))
        return [*inline, *(layer for file in files for layer in repository.variable_file(file))]

    def _folders(self, playbook_folder: str) -> list[str]:
        return [*dict.fromkeys(map(folder_of, self.files)), playbook_folder]

    def _load(
        self, repository: AnsibleRepository, playbook_folder: str, kind: str, names: Sequence[str]
    ) -> list[Table | UnreadVariables]:
        stems = (join(folder, f"{kind}/{name}") for folder in self._folders(playbook_folder) for name in names)
        return [layer for stem in stems for layer in repository.variables(stem)]

    def select(self, pattern: str) -> list[str]:
        """Return the hosts that match a play's pattern. Without an inventory, each name stands for one host."""
        terms = re.findall(r"(?:\[[^\[\]]*\]|[^\s,:])+", pattern)
        included = [term for term in terms if term[0] not in "&!"] or ["all"]
        if not self.files:
            return included
        hosts = list(dict.fromkeys(host for term in included for host in self._match(term)))
        for term in terms:
            if term[0] in "&!":
                matched = set(self._match(term[1:]))
                hosts = [host for host in hosts if (host in matched) == (term[0] == "&")]
        return hosts

    def _match(self, term: str) -> list[str]:
        """Return the hosts of one term: a name, a wildcard, or a subscript such as ``brokers[1:2]``."""
        if match := re.fullmatch(r"([^\[]+)\[(-?[0-9]{1,9})(?::([0-9]{0,9}))?\]", term):
            last = match[2] if match[3] is None else match[3] or "-1"
            return self._match(match[1])[int(match[2]) : int(last) + 1 or None]
        hosts = [host for name in _named(self.groups, term) for host in self.groups[name]]
        hosts += _named(self.hosts, term)
        return hosts or ([term] if term in ("localhost", "127.0.0.1") else [])

    def _read(self, source: PackagingFile) -> None:
        text = source.text.text
        if dynamic := _DYNAMIC.search(text):
            at = Scalar(os.path.basename(source.file), source, *dynamic.span())
            self.gaps.append(unsupported(at, "save the output of `ansible-inventory --list --yaml` as the inventory"))
        elif _YAML.match(text) or (
            source.file.endswith((".yml", ".yaml", ".json")) and not re.search(r"(?m)^\[", text)
        ):
            if isinstance(document := self._repository.document(source.file), Table):
                self._read_groups(document)
        else:
            self._read_ini(source)
        try:
            self._order = list(TopologicalSorter(self._children).static_order())
        except CycleError as error:
            raise Invalid(Scalar("", source), phrase("group-cycle")) from error

    def _read_groups(self, groups: Table) -> None:
        for name in groups:
            group = groups.table(name)
            self.gaps += unlisted(group, "inventory_group")
            self._members.setdefault(name, {})
            self._variables[name].append(group.table("vars"))
            self._children[name] += group.table("children")
            if isinstance(only := group.get("hosts"), Scalar):
                self._add(name, only, Table())
            else:
                for host, at in group.table("hosts").at.items():
                    self._add(name, at, group.table("hosts").table(host))
            self._read_groups(group.table("children"))

    def _read_ini(self, source: PackagingFile) -> None:
        group, kind = "ungrouped", None
        for match in re.finditer(r"(?m)^[ \t]*([^\s#;][^\n]*)", source.text.text.replace("\r", "\n")):
            line = Scalar(match[1], source, *match.span(1), match[1])
            if section := re.match(r"\[([^\s:\]]+)(?::(\w+))?\](?=\s|$)", line.value):
                group, kind = section.groups()
                if kind and allow_lists("ansible")["inventory_group"].gaps([kind]):
                    self.gaps.append(unsupported(line.with_value(kind)))
                self._members.setdefault(group, {})
            elif kind == "children":
                self._children[group].append(line.value.split()[0])
            elif kind == "vars":
                self._variables[group].append(assignments([line], literals=True))
            else:
                host, *words = line.words()
                self._add(group, host, assignments(words, literals=True))

    def _add(self, group: str, pattern: Scalar, variables: Table) -> None:
        """Add the hosts of one entry to a group. The entry may have ranges and a port."""
        name = re.sub(r"^((?:[^:\[]|\[[^\]]*\])+):[0-9]+$", r"\1", pattern.value)
        if len(name) > 253:
            raise Invalid(pattern, phrase("host-name-too-long"))
        for host in _expand(name):
            self._listed += 1
            if (host not in self.hosts and len(self.hosts) >= MAX_HOSTS) or self._listed > 100 * MAX_HOSTS:
                self.hosts.clear()
                self._members.clear()
                raise Invalid(pattern, phrase("too-many-hosts", limit=MAX_HOSTS))
            self.hosts.setdefault(host, []).append(variables)
            self._members[group][host] = None


def assignments(words: Sequence[Scalar], *, literals: bool = False) -> Table:
    """Read ``key=value`` words. With `literals`, a value may be a Python literal, as in an INI inventory."""
    table = Table()
    for word in words:
        key, equals, value = (part.strip() for part in word.value.partition("="))
        if key.startswith("#"):
            break
        if not equals:
            raise Invalid(word, phrase("assignment-expected"))
        if literals and (quoted := re.fullmatch(r"""(["'])(.*)\1(?:\s+#.*)?""", value)):
            value = quoted[2]
        elif literals and re.fullmatch(
            r"True|False|None|-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?|[\[{][^{%].*[\]}]|\[\{[^{].*\]|\[\]", value
        ):
            value = f"{{{{ {value} }}}}"
        table.put(word.with_value(key), word.with_value(value))
    return table


def find_inventories(repository: AnsibleRepository, playbook_folder: str) -> list[tuple[str, ...]]:
    """Return the files of each static inventory in the nearest folder above a playbook that has one."""
    paths = repository.setting(playbook_folder, "inventory")
    configured = named_inventory(repository, paths)
    for folder in repository.ancestors(playbook_folder):
        inventories = [configured] if configured else []
        for path in [*paths, *repository.children(folder)]:
            is_named = path in paths or bool(_FOLDER.fullmatch(os.path.basename(path)))
            for files in _inventories(repository, path, is_named=is_named, merge=False):
                if not any(files[0] in known for known in inventories):
                    inventories.append(files)
        if inventories:
            return inventories
    return []


def named_inventory(repository: AnsibleRepository, paths: Sequence[str]) -> tuple[str, ...]:
    """Return the files of the inventory that these files and folders form. It is empty if none of them is static."""
    files = [file for path in paths for file in repository.children(path) or [path] if repository.first([file])]
    static = [
        file
        for file in files
        if not _is_dynamic(repository, file) and (file in paths or _is_inventory(repository, file, is_named=True))
    ]
    return (*static, *(file for file in files if _is_dynamic(repository, file))) if static else ()


def _is_dynamic(repository: AnsibleRepository, file: str) -> bool:
    return repository.first([file]) is not None and _DYNAMIC.search(repository.preview(file)) is not None


def _inventories(repository: AnsibleRepository, path: str, *, is_named: bool, merge: bool) -> Iterator[tuple[str, ...]]:
    """Yield the files of each inventory at a path.

    `is_named` means that a setting or a folder name marks the path as an inventory. With `merge`, the files of a folder
    form one inventory.
    """
    if not os.path.isdir(path):
        if _is_inventory(repository, path, is_named=is_named):
            yield (path,)
        return
    children = repository.children(path)
    names = {os.path.basename(child) for child in children}
    if not is_named and not all(_NAME.search(name) or _NOT_HOSTS.fullmatch(name) for name in names):
        return
    if _NOT_HOSTS.fullmatch(os.path.basename(path)) or os.path.islink(path):
        return
    files = [child for child in children if _is_inventory(repository, child, is_named=is_named)]
    # A script in such a folder may also be a tool, so only plugins count.
    plugins = [
        file for file in children if is_named and file.endswith((".yml", ".yaml")) and _is_dynamic(repository, file)
    ]
    if merge and files:
        yield (*files, *plugins)
    else:
        yield from [(file, *plugins) for file in files]
    if is_named:
        for child in filter(os.path.isdir, children):
            yield from _inventories(repository, child, is_named=True, merge=True)


def _is_inventory(repository: AnsibleRepository, file: str, *, is_named: bool) -> bool:
    """Return whether a file is a static INI or YAML inventory.

    `is_named` means that a setting or a folder name marks the file as an inventory.
    """
    name = os.path.basename(file)
    suffix = os.path.splitext(name)[1]
    has_name = bool(_NAME.search(name))
    if not (has_name or suffix in ("", ".ini", ".yml", ".yaml")) or not repository.first([file]):
        return False
    text = repository.preview(file).replace("\r", "\n")
    if _NOT_HOSTS.fullmatch(name.removesuffix(".cfg")) or _DYNAMIC.search(text):
        return False
    if _YAML.match(text):
        return is_named or has_name or bool(re.search(r"(?m)^all:|ansible_|^ +hosts:\s+[^\s:]+:", text))
    # An INI inventory needs two of three signs: its name, a section header, and valid syntax throughout.
    evidence = [is_named or has_name, re.search(r"(?m)^\[[\w.:-]+\]", text), text.strip() and _INI.fullmatch(text)]
    return sum(map(bool, evidence)) >= 2


def _expand(pattern: str) -> Iterator[str]:
    """Yield the host names that the ranges in a pattern stand for, such as ``mq1`` and ``mq2`` for ``mq[1:2]``."""
    match = _RANGE.search(pattern)
    if match is None:
        yield pattern
        return
    first, last = (ord(match[3]), ord(match[4])) if match[3] else (int(match[1] or 0), int(match[2]))
    for number in range(first, max(first, last) + 1, int(match[5] or 1)):
        middle = chr(number) if match[3] else str(number).zfill(len(match[1]))
        yield from (pattern[: match.start()] + middle + rest for rest in _expand(pattern[match.end() :]))


def _named(names: Collection[str], pattern: str) -> list[str]:
    if re.search(r"[*?[]", pattern):
        return [name for name in names if fnmatchcase(name, pattern)]
    return [pattern] if pattern in names else []

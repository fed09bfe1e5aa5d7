"""Reads INI and YAML inventories, and selects hosts by pattern."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from graphlib import CycleError, TopologicalSorter

from momlint.base.phrasing import phrase
from momlint.formats.ansible.repository import Repository
from momlint.source.values import Invalid, Scalar, Source, Table, folder_of, join

MAX_HOSTS = 2_000

_RANGE = re.compile(r"\[(?:([0-9]{0,9}):([0-9]{1,9})|([a-zA-Z]):([a-zA-Z]))(?::([1-9][0-9]{0,8}))?\]")
_FOLDER = re.compile(r"inventor(?:y|ies).*|inv|hosts|environments|envs?")
_NAME = re.compile(r"(?:^|[._-])(?:hosts?|inventory|inv)(?:$|[._-])")
_INI = re.compile(
    r"(?:\s|[#;].*|\[[\w.-]+:vars\].*(?:\n(?!\[).*)*" r"|[\w.\[][\w.:\[\]-]*+(?:[ \t]+\w+=.*)?(?=[ \t\r]*(?:#|\n|$)))*+"
)
_YAML = re.compile(r"(?m)\A(?:\s|#.*|---)*+[\w-]+:[ \r]*(?:#.*)?\n(?s:.*?)^ {1,4}(?:hosts|children):(?!\s*[-\[])")
_NOT_HOSTS = re.compile(r"(?:group|host)_vars|files|templates|.*\.(?:md|cfg|orig|retry|bak|j2|conf)")


class Inventory:
    """Hosts and groups. Without `files`, the real inventory is unknown."""

    def __init__(self, repository: Repository, files: Sequence[str] = ()) -> None:
        self.files = files
        self.folder = folder_of(files[0]) if files else None
        self.hosts: dict[str, list[Table]] = {}
        self._repository = repository
        self._members: dict[str, dict[str, None]] = defaultdict(dict)
        self._children: dict[str, list[str]] = defaultdict(list)
        self._variables: dict[str, list[Table]] = defaultdict(list)
        self._order: list[str] = []
        self._listed = 0
        for file in files:
            with repository.reporting():
                self._read(repository.source(file))

    @cached_property
    def groups(self) -> dict[str, list[str]]:
        """Return the hosts of each group, including those of its children."""
        groups = {name: list(hosts) for name, hosts in self._members.items()}
        for name in self._order:
            hosts = (host for one in (name, *self._children[name]) for host in groups.get(one, ()))
            groups[name] = list(dict.fromkeys(hosts))
        grouped = {host for name, hosts in groups.items() if name not in ("all", "ungrouped") for host in hosts}
        return {**groups, "all": list(self.hosts), "ungrouped": [one for one in self.hosts if one not in grouped]}

    def groups_of(self, host: str) -> list[str]:
        """Return the groups of a host except ``all``, from lowest to highest precedence."""
        return [name for name in self._ranked if host in self.groups[name]] if self.files else [host]

    @cached_property
    def _ranked(self) -> list[str]:
        depth: dict[str, int] = defaultdict(lambda: 1, all=0)
        for name in reversed(self._order):
            for child in self._children[name]:
                depth[child] = max(depth[child], depth[name] + 1)

        def rank(name: str) -> tuple[int, int, str]:
            texts = (table.string("ansible_group_priority") for table in self._variables[name])
            return depth[name], next((int(one) for one in texts if re.fullmatch("[0-9]{1,9}", one)), 1), name

        return sorted(self.groups.keys() - {"all"}, key=rank)

    def variables(self, host: str, playbook_folder: str) -> list[Table]:
        """Return the inventory variables of a host, from lowest to highest precedence."""
        folders = [one for one in (self.folder, playbook_folder) if one]

        def load(kind: str, names: Sequence[str]) -> list[Table]:
            stems = (join(folder, f"{kind}/{name}") for folder in folders for name in names)
            return [table for stem in stems for table in self._repository.variables(stem)]

        groups = self.groups_of(host)
        inline = [table for group in ("all", *groups) for table in self._variables[group]]
        shared = [*inline, *load("group_vars", ["all"]), *load("group_vars", groups)]
        return [*shared, *self.hosts.get(host, ()), *load("host_vars", [host])]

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
        if match := re.fullmatch(r"([^\[]+)\[(-?[0-9]{1,9})(?::([0-9]{0,9}))?\]", term):
            last = match[2] if match[3] is None else match[3] or "-1"
            return self._match(match[1])[int(match[2]) : int(last) + 1 or None]
        hosts = [host for name, members in self.groups.items() if fnmatchcase(name, term) for host in members]
        hosts += [host for host in self.hosts if fnmatchcase(host, term)]
        return hosts or ([term] if term in ("localhost", "127.0.0.1") else [])

    def _read(self, source: Source) -> None:
        text = source.text.text
        if _YAML.match(text) or (source.file.endswith((".yml", ".yaml")) and not re.search(r"(?m)^\[", text)):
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
            self._variables[name].append(group.table("vars"))
            self._children[name] += group.table("children")
            if isinstance(only := group.get("hosts"), Scalar):
                self._add(name, only, Table())
            else:
                for host, at in group.table("hosts").at.items():
                    self._add(name, at, group.table("hosts").table(host))
            self._read_groups(group.table("children"))

    def _read_ini(self, source: Source) -> None:
        group, kind = "ungrouped", None
        for match in re.finditer(r"(?m)^[ \t]*([^\s#;][^\n]*)", source.text.text.replace("\r", "\n")):
            line = Scalar(match[1], source, *match.span(1), match[1])
            if section := re.match(r"\[([^\s:\]]+)(?::(vars|children))?\]", line.value):
                group, kind = section.groups()
                self._members.setdefault(group, {})
            elif kind == "children":
                self._children[group].append(line.value.split()[0])
            elif kind == "vars":
                self._variables[group].append(assignments([line], literals=True))
            else:
                host, *words = line.words()
                self._add(group, host, assignments(words, literals=True))

    def _add(self, group: str, pattern: Scalar, variables: Table) -> None:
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
        elif literals and re.fullmatch(r"True|False|0|-?[1-9][0-9]*|[\[{][^{%].*[\]}]|\[\{[^{].*\]|\[\]", value):
            value = f"{{{{ {value} }}}}"
        table.put(word.with_value(key), word.with_value(value))
    return table


def find_inventories(repository: Repository, playbook_folder: str) -> list[tuple[str, ...]]:
    """Return the files of each static inventory in the nearest folder above a playbook that has one."""
    configured = repository.setting(playbook_folder, "inventory")
    for folder in repository.ancestors(playbook_folder):
        found: list[tuple[str, ...]] = []
        for path in [*configured, *repository.children(folder)]:
            is_named = path in configured or bool(_FOLDER.fullmatch(os.path.basename(path)))
            for files in _inventories(repository, path, is_named=is_named, merge=path in configured):
                if not any(files[0] in known for known in found):
                    found.append(files)
        if found:
            return found
    return []


def _inventories(repository: Repository, path: str, *, is_named: bool, merge: bool) -> Iterator[tuple[str, ...]]:
    if not os.path.isdir(path):
        yield from [(path,)] if _is_inventory(repository, path, is_named=is_named) else []
        return
    children = repository.children(path)
    names = {os.path.basename(one) for one in children}
    if not is_named and not all(_NAME.search(name) or _NOT_HOSTS.fullmatch(name) for name in names):
        return
    if _NOT_HOSTS.fullmatch(os.path.basename(path)) or os.path.islink(path):
        return
    files = [one for one in children if _is_inventory(repository, one, is_named=is_named)]
    yield from [tuple(files)] if merge and files else [(one,) for one in files]
    for child in filter(os.path.isdir, children if is_named else ()):
        yield from _inventories(repository, child, is_named=True, merge=True)


def _is_inventory(repository: Repository, file: str, *, is_named: bool) -> bool:
    name = os.path.basename(file)
    suffix = os.path.splitext(name)[1]
    has_name = bool(_NAME.search(name))
    if not (has_name or suffix in ("", ".ini", ".yml", ".yaml")) or not repository.first([file]):
        return False
    text = repository.preview(file).replace("\r", "\n")
    if _NOT_HOSTS.fullmatch(name.removesuffix(".cfg")) or text.startswith("#!"):
        return False
    if _YAML.match(text):
        return is_named or has_name or bool(re.search(r"(?m)^all:|ansible_|^ +hosts:\s+[^\s:]+:", text))
    evidence = [is_named or has_name, re.search(r"(?m)^\[[\w.:-]+\]", text), text.strip() and _INI.fullmatch(text)]
    return sum(map(bool, evidence)) >= 2


def _expand(pattern: str) -> Iterator[str]:
    match = _RANGE.search(pattern)
    if match is None:
        yield pattern
        return
    first, last = (ord(match[3]), ord(match[4])) if match[3] else (int(match[1] or 0), int(match[2]))
    for number in range(first, max(first, last) + 1, int(match[5] or 1)):
        middle = chr(number) if match[3] else str(number).zfill(len(match[1]))
        yield from (pattern[: match.start()] + middle + rest for rest in _expand(pattern[match.end() :]))

"""Builds one project for each inventory, and for each playbook or role that has none.

The *plain run* evaluates the playbooks without any option. Each ``ansible-playbook`` command in the repository that
gives a different result adds a variant.
"""

from __future__ import annotations

import fnmatch
import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import count
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.phrasing import fields_of
from momlint.readers.formats import unread
from momlint.readers.formats.ansible import file_modules, is_playbook, is_role_entry
from momlint.readers.formats.ansible.broker_files import has_broker, is_read, path_pattern, product_of
from momlint.readers.formats.ansible.inventory import HostInventory, find_inventories, named_inventory
from momlint.readers.formats.ansible.outlines import ANY, EntryOutline, EntryOutlines, imported_playbook
from momlint.readers.formats.ansible.playbooks import PassScope, PlaybookRun
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables, tables
from momlint.readers.formats.ansible.services import add_applications, add_services, starts_containers
from momlint.readers.formats.ansible.start_commands import PlaybookCommand, PlaybookCommands, settings
from momlint.readers.formats.ansible.tasks import ManagedHost, unsupported
from momlint.readers.formats.ansible.variables import EvaluatedValue, Evaluation, Layer, extra_value
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.source.jinja.limits import RenderingLimitExceeded
from momlint.source.jinja.sandbox import Sandbox
from momlint.source.values import Invalid, Scalar, folder_of, join, walk

#: The number of passes after which every task is evaluated.
MAX_PASSES = 8
#: The number of commands with other values that are evaluated for one inventory. Any further one is a gap.
MAX_COMMANDS = 8


class Result(NamedTuple):
    """The runs of some playbooks, the files that they read, and the variables that they looked up."""

    repository: AnsibleRepository
    runs: dict[str, PlaybookRun]
    names: set[str]


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Read playbooks and the main task files of roles. `variables` act as Ansible's extra variables."""
    search = AnsibleRepository(access, products)
    outlines = EntryOutlines(search.fresh())
    roles = {file for file in files if is_role_entry(file) and not is_playbook(access.read(file))}
    playbooks = sorted(set(files) - roles)
    # The entry points are the playbooks that no other playbook imports.
    imported = {imported_playbook(play, search) for file in playbooks for play in tables(search.document(file))}
    inventories = {folder: find_inventories(search, folder) for folder in sorted(set(map(folder_of, playbooks)))}
    entries = [file for file in playbooks if file not in imported] or playbooks
    for file in entries:
        outlines.playbook(file)
    used = {os.path.realpath(folder) for folder in outlines.role_folders}
    starts = PlaybookCommands(search.fresh(), inventories)
    named = [(start, named_inventory(search, start.inventories)) for start in starts.commands if start.inventories]
    # Group the entry points by the files of their inventory. One without an inventory has the key ("", file).
    groups: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for file in entries:
        found = inventories[folder_of(file)]
        passed = (inventory for start, inventory in named if inventory and start.runs(file))
        for inventory in dict.fromkeys([*found, *passed]) or [()]:
            groups[inventory or ("", file)].append(file)
    extra = {name: EvaluatedValue(extra_value(text)) for name, text in variables.items()}
    projects: list[Project] = []
    # Inventories with the same playbooks need mostly the same variables and files. Sharing them saves passes.
    needed: dict[tuple[str, ...], PassScope] = {}
    for key, members in groups.items():
        site = InventoryPlaybooks(outlines, key if key[0] else (), members, extra, starts)
        first = needed.setdefault(tuple(members), site.scope)
        site.scope.names, site.scope.files = first.names, first.files
        projects += site.projects()
    # A role that no playbook uses is evaluated on its own, with its defaults.
    used |= {os.path.realpath(folder) for folder in outlines.role_folders}
    for file in sorted(roles):
        if os.path.realpath(join(file, "../..")) not in used:
            projects += InventoryPlaybooks(EntryOutlines(search.fresh()), (), [file], extra).projects()
    return projects


class InventoryPlaybooks:
    """The playbooks of one inventory. Without `starts`, the only entry is the main task file of a role."""

    def __init__(
        self,
        outlines: EntryOutlines,
        files: Sequence[str],
        entries: list[str],
        extra: Layer,
        starts: PlaybookCommands | None = None,
    ) -> None:
        self._outlines = outlines
        self._entries = entries
        self._extra = extra
        self._starts = starts
        self._base = outlines.repository.fresh()
        self._inventory = HostInventory(self._base, files)
        self._sandbox = Sandbox()
        self.scope = PassScope()
        folders = sorted(set(map(folder_of, entries)))
        outlines.define(self._inventory.all_variables(outlines.repository, folders) if starts else ())
        for layer in (extra, *(layer for start in self._commands for layer in start.variables)):
            outlines.define([layer])
        configurations = {self._base.configuration(folder) for folder in folders if starts}
        names = [name for file in sorted(filter(None, configurations)) for name in settings(self._base, file)]
        names += starts.settings if starts else []
        self._merging = next((unsupported(name) for name in names if name.value == "hash_behaviour"), None)
        self._gaps = [*self._inventory.gaps, *(unsupported(name) for name in names if name.value != "hash_behaviour")]

    @cached_property
    def _commands(self) -> list[PlaybookCommand]:
        """Return the commands that may run one of the playbooks with this inventory."""
        commands = self._starts.commands if self._starts else []
        return [
            start
            for start in commands
            if any(map(start.runs, self._entries))
            and named_inventory(self._base.fresh(), start.inventories) in ((), tuple(self._inventory.files))
        ]

    @cached_property
    def _possible(self) -> list[UnreadVariables]:
        """Return the extra variables that the repository may pass in a way that is not evaluated."""
        if self._starts is None:
            return []
        folder = os.path.commonpath([folder_of(file) for file in (*self._entries, *self._inventory.files)]) or "."
        used = {*self._outlines.repository.texts, *self._inventory.files}
        possible = (gap for start in self._starts.possible if any(map(start.runs, self._entries)) for gap in start.gaps)
        return [*possible, *self._starts.unused_files(folder, used)]

    def projects(self) -> Iterator[Project]:
        """Yield the projects of the plain run, and of each command that gives another result."""
        plays = [play for file in self._entries for play in self._plays(file)]
        is_relevant = any(self._outlines.touches(play, play) for play in plays)
        if not is_relevant and not any(play.total.is_open for play in plays) and not self._base.problems:
            return
        plain = self.evaluate(PlaybookCommand())
        main = self._inventory.files[0] if self._inventory.files else self._entries[0]
        seen, others = [_summary(plain)], {}
        commands = {_identity(start): start for start in self._commands if self._may_differ(start, plain)}
        for index, start in enumerate(commands.values()):
            assert start.at is not None
            if index >= MAX_COMMANDS:
                plain.repository.report(unsupported(start.at).problem)
            elif (summary := _summary(result := self.evaluate(start, plain))) not in seen:
                seen.append(summary)
                others[f"{os.path.basename(start.at.source.file)}:{start.at.span.start.line}"] = result
        for name, result in (("", plain), *others.items()):
            brokers = [
                file for file, run in result.runs.items() if any(host.is_configured for host in run.hosts.values())
            ]
            gaps = [gap for start in self._commands if any(map(start.runs, brokers)) for gap in start.gaps]
            for gap in (*gaps, *(self._gaps if is_relevant else ())):
                result.repository.report(gap.problem)
            yield from self._projects(main, name, result, is_relevant=is_relevant)

    def _may_differ(self, start: PlaybookCommand, plain: Result) -> bool:
        """Return whether a command runs a playbook for a broker, with tags or variables that can change the result."""
        playbooks = (file for file in self._entries if start.runs(file))
        if not any(self._outlines.touches(play, play) for file in playbooks for play in self._plays(file)):
            return False
        return bool(start.tags or start.skipped_tags) or any(_may_set(layer, plain.names) for layer in start.variables)

    def _plays(self, file: str) -> list[EntryOutline]:
        folder = join(file, "../..")
        return self._outlines.plays(file) if self._starts else [self._outlines.role(folder, (folder,), {})]

    def evaluate(self, start: PlaybookCommand, plain: Result | None = None) -> Result:
        """Run the playbooks until no skipped task can matter. `plain` has the results without the command `start`."""
        scope, products = self.scope, self._base.products
        evaluation = Evaluation(self._sandbox, not self._inventory.files, self._merging)
        runs = {**plain.runs} if plain else {}
        pending = playbooks = [file for file in self._entries if not plain or start.runs(file)]
        for passes in count(1):
            runs |= {file: self._run(file, start, evaluation, plain) for file in pending}
            # Widen the scope to the broker files and the variables that this pass has found.
            brokers: dict[str, ManagedHost] = defaultdict(ManagedHost)
            for name, host in (item for run in runs.values() for item in run.hosts.items()):
                if name in brokers or has_broker(host, products):
                    brokers[name].files |= host.files
            for name, host in brokers.items():
                scope.brokers[name] = scope.brokers.get(name, {}) | host.files
                scope.files |= host.files
            scope.paths = path_pattern(scope.files, products) if scope.brokers else None
            scope.names |= evaluation.names
            # Without this, a chain of skipped assignments would take one pass for each.
            assigned = {name for file in playbooks for total in runs[file].skipped for name in total.names}
            scope.names |= self._outlines.sources(scope.names & assigned, assigned)
            pending = [file for file in playbooks if self._has_skipped_too_much(runs[file], brokers)]
            if not pending or scope.is_everything:
                break
            scope.is_everything = passes == MAX_PASSES
            if scope.is_everything:
                pending = playbooks
        repository = self._base.fresh()
        for part in (plain.repository if plain else self._base, *(runs[file].repository for file in playbooks)):
            repository.add(part)
        return Result(repository, runs, evaluation.names)

    def _has_skipped_too_much(self, run: PlaybookRun, brokers: Mapping[str, ManagedHost]) -> bool:
        """Return whether a run has skipped an entry or a file that can affect the brokers which are now known."""
        names = self.scope.names
        computed = {name for total in run.skipped for name in total.names if ANY in name}
        names.update([name for name in computed if fnmatch.filter(names, name)])
        if any(not total.names.isdisjoint(names) for total in run.skipped):
            return True
        for name in (*brokers, ANY):
            if any(
                self._outlines.may_change(outline, self.scope.paths, play) for outline, play in run.skipped_writes[name]
            ):
                return True
        return any(_has_ignored_broker_file(host, brokers[name]) for name, host in run.hosts.items() if name in brokers)

    def _run(self, file: str, start: PlaybookCommand, evaluation: Evaluation, plain: Result | None) -> PlaybookRun:
        repository = self._base.fresh()
        command = replace(start, variables=[*self._possible, *start.variables, self._extra])
        run = PlaybookRun(repository, self._inventory, self._outlines, evaluation, self.scope, start=command)
        if command.tags and plain:  # Some tasks run again on the hosts that a full run has configured.
            run.hosts.update({name: host.copy() for name, host in plain.runs[file].hosts.items()})
        self._sandbox.budget.steps = 0
        with repository.reporting():
            try:
                if self._starts:
                    run.playbook(file)
                else:
                    run.role(join(file, "../.."), Scalar("", repository.source(file)))
            except RenderingLimitExceeded as error:
                if not any(str(error) in fields_of(seen.message).values() for seen in repository.problems):
                    raise Invalid(Scalar("", repository.source(file)), str(error)) from error
        return run

    def _projects(self, main: str, command: str, result: Result, *, is_relevant: bool) -> Iterator[Project]:
        """Yield a project for each variant of a result. `main` is the file that names it, and `command` its label."""
        repository, runs, _ = result
        covers = _covered(repository, runs)
        # A file that starts a playbook may do more, so another reader must see it.
        fully_read = repository.texts.keys() - _with_unread_links(repository, runs)
        for file in (problem.file for problem in repository.problems if problem.file):
            with repository.reporting():
                repository.source(file)
        if command:
            for start in self._commands:
                for file in start.files:
                    repository.source(file)
        is_relevant = (
            is_relevant
            or bool(covers)
            or any(repository.broker_word.search(file + text.text) for file, text in repository.texts.items())
        )
        for variant, hosts in _variants(runs):
            label = "+".join(filter(None, (variant, command)))
            project = Project(main, label, texts=repository.texts, covers=set(covers), environment_file=main)
            project.problems = [*repository.problems]
            is_native = not starts_containers(project)
            for name, host in hosts.items():
                try:
                    add_services(project, name, host, repository.access, repository.products, is_native=is_native)
                except Invalid as error:
                    project.problems.append(error.problem)
            if project.services:
                project.covers |= fully_read
                if not label:
                    self._add_clients(project, is_native=is_native)
            if project.services or is_relevant:
                yield project

    def _add_clients(self, project: Project, *, is_native: bool) -> None:
        """Run the playbooks again with the tasks for clients. The gaps of this run concern no broker."""
        if not any(play.total.has_client for file in self._entries for play in self._plays(file)):
            return
        for_brokers = self.scope
        self.scope = replace(
            for_brokers,
            names={*for_brokers.names},
            brokers={**for_brokers.brokers},
            files={**for_brokers.files},
            has_clients=True,
        )
        repository, runs, _ = self.evaluate(PlaybookCommand())
        self.scope = for_brokers
        add_applications(project, [run.hosts for run in runs.values()], repository.access, is_native=is_native)
        if any(service.is_application for service in project.services):
            project.texts = repository.texts | project.texts


def _has_ignored_broker_file(host: ManagedHost, broker: ManagedHost) -> bool:
    """Return whether a path that a run has ignored on `host` may matter, given all the files in `broker`."""
    if host.ignored and broker.files.keys() - host.expected.keys() - host.files.keys():
        return True
    return any(is_read(path, broker) and not is_read(path, ManagedHost(files=host.expected)) for path in host.ignored)


def _may_set(layer: Layer, names: set[str]) -> bool:
    return any(map(layer.may_set, names)) if isinstance(layer, UnreadVariables) else not names.isdisjoint(layer)


def _identity(start: PlaybookCommand) -> tuple[object, ...]:
    """Return a value that is equal for commands with the same playbooks, tags and variables."""
    return *start.playbooks, start.tags, start.skipped_tags, repr(list(map(_content, start.variables)))


def _content(layer: Layer) -> object:
    """Return what identifies the values of a layer."""
    if isinstance(layer, UnreadVariables):
        return layer.names
    return [(name, value if isinstance(value, EvaluatedValue) else id(value)) for name, value in layer.items()]


def _summary(result: Result) -> object:
    """Return what two results must share to give the same findings."""
    hosts = [
        (
            playbook,
            name,
            {path: file.text for path, file in host.files.items()},
            sorted(host.unknown),
            {
                repr([request.method, *((path, text.value) for path, text in walk([*request.path, request.body]))])
                for requests in host.requests.values()
                for request in requests
            },
        )
        for playbook, run in result.runs.items()
        for name, host in run.hosts.items()
        if host.is_configured
    ]
    return hosts, [*result.repository.problems]


def _variants(runs: dict[str, PlaybookRun]) -> Iterator[tuple[str, dict[str, ManagedHost]]]:
    """Combine the playbooks of an inventory. Those that write different content to one file are alternatives."""
    writers: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
    for playbook, run in runs.items():
        for name, host in run.hosts.items():
            for path, file in host.files.items():
                if not file.is_partial:
                    writers[name, path].setdefault(file.text, playbook)
    rivals = sorted({playbook for texts in writers.values() if len(texts) > 1 for playbook in texts.values()})
    for chosen in rivals or [""]:
        hosts = _combined_hosts(runs, chosen)
        label = os.path.relpath(os.path.splitext(chosen)[0], os.path.commonpath(rivals) or ".") if chosen else ""
        yield label, hosts


def _combined_hosts(runs: dict[str, PlaybookRun], chosen: str) -> dict[str, ManagedHost]:
    """Merge the hosts of all runs. The playbook `chosen` comes last, so its files win."""
    hosts: dict[str, ManagedHost] = defaultdict(ManagedHost)
    for playbook in sorted(runs, key=lambda playbook: playbook == chosen):
        for name, host in runs[playbook].hosts.items():
            hosts[name].addresses |= host.addresses
            hosts[name].files |= {path: file for path, file in host.files.items() if not file.is_partial}
            hosts[name].unknown |= host.unknown
            hosts[name].started |= host.started
            for kind, requests in host.requests.items():
                hosts[name].requests[kind] += requests
    # One playbook may edit or append to a file that another one installs.
    for run in runs.values():
        for name, host in run.hosts.items():
            _apply_changes(host, hosts[name])
    return hosts


def _apply_changes(host: ManagedHost, combined: ManagedHost) -> None:
    """Apply the line edits and the appended text of one run's `host` to the combined files."""
    for edit in host.edits:
        if edit.path in combined.files and (edit.path not in host.files or host.files[edit.path].is_partial):
            file_modules.apply_line_edit(edit, combined)
    for path, file in host.files.items():
        if file.is_partial:
            before = combined.files.setdefault(path, file)
            if not before.has(file.text):
                combined.files[path] = before._replace(pieces=[*before.pieces, *file.pieces])


def _covered(repository: AnsibleRepository, runs: dict[str, PlaybookRun]) -> set[str]:
    """Return the broker configs that tasks install, or would install under other conditions."""
    folders = {*map(folder_of, runs), *(role for run in runs.values() for role in run.roles)}
    sources = "\n".join(line for text in repository.texts.values() for line in re.findall(r"\bsrc[:=].*", text.text))
    files = (
        file for folder in folders for part in ("templates", "files") for file in repository.walk(join(folder, part))
    )
    named = (file for file in files if file not in repository.copied and os.path.basename(file) in sources)
    products = repository.products
    configs = {
        file for file in filter(products.may_be_config, named) if product_of(file, repository.preview(file), products)
    }
    # After a problem, a task may have been missed and not skipped.
    return repository.installed | (set() if repository.problems else configs)


def _with_unread_links(repository: AnsibleRepository, runs: dict[str, PlaybookRun]) -> set[str]:
    """Return the files that may define links in a skipped task, or in a command line that a variable holds."""
    return {file for run in runs.values() for file in run.unread} | {
        file
        for file, text in repository.texts.items()
        if unread.find(file, text.text.encode("utf-8", "replace"), repository.products, only_commands=True)
    }

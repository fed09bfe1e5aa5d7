"""Follows the plays, roles and includes of a playbook for each host."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.formats.ansible import file_modules
from momlint.formats.ansible.includes import candidates, load_variables, report_missing, report_missing_include
from momlint.formats.ansible.inventory import Inventory
from momlint.formats.ansible.model import Host, Task
from momlint.formats.ansible.repository import Repository, as_list, tables
from momlint.formats.ansible.task_syntax import FREE_FORM, arguments_of, loop_items
from momlint.formats.ansible.variables import Fixed, HostVariables, Layer, Variables, extra_value, fixed
from momlint.source.jinja.limits import MAX_DEPTH, TooLarge
from momlint.source.jinja.sandbox import Sandbox
from momlint.source.jinja.unknown import Unknown, unknown_name
from momlint.source.values import Scalar, Table, Value, folder_of, join

_INCLUDES = ("include", "include_tasks", "import_tasks")
_ROLES = ("include_role", "import_role")
_MODULES = {*_INCLUDES, *_ROLES, "set_fact", "include_vars", *file_modules.MODULES}
_ROLE_KEYWORDS = ("role", "name", "vars", "when", "tags", "become")


class _Frame(NamedTuple):
    """What a task inherits. `folders` has its roles, innermost first, and then the playbook's folder."""

    host: str
    folders: tuple[str, ...]
    defaults: tuple[Layer, ...] = ()
    variables: tuple[Layer, ...] = ()
    parameters: tuple[Layer, ...] = ()
    doubt: Scalar | None = None
    depth: int = 0


class Run:
    """One run of a playbook. `other_tasks` collects the tasks whose modules are not evaluated, by identity."""

    def __init__(
        self, repository: Repository, inventory: Inventory, sandbox: Sandbox, extra: Mapping[str, str]
    ) -> None:
        self.hosts: dict[str, Host] = defaultdict(Host)
        self.roles: set[str] = set()
        self.other_tasks: dict[int, Table] = {}
        self._repository = repository
        self._api_modules = {name: modules for modules in repository.products.ansible.modules for name in modules.names}
        self._modules = {*_MODULES, *self._api_modules}
        self._inventory = inventory
        self._sandbox = sandbox
        self._extra = {name: Fixed(extra_value(text)) for name, text in extra.items()}
        self._folder = ""
        self._inventory_layers: dict[tuple[str, str], list[Layer]] = {}
        self._included: dict[str, dict[str, Value | Fixed]] = defaultdict(dict)
        self._empty_includes: dict[str, list[Task]] = defaultdict(list)
        self._facts: dict[str, dict[str, Fixed]] = defaultdict(dict)
        self._hostvars = HostVariables(
            inventory.hosts, lambda host: self._variables(_Frame(host, (self._folder,)), f"hostvars.{host}.")
        )

    def playbook(self, file: str, inherited: tuple[Layer, ...] = (), depth: int = 0) -> None:
        """Run every play of a playbook. Raise `TooLarge` at a limit."""
        self._enter(depth)
        for play in tables(self._repository.document(file)):
            with self._repository.reporting():
                variables = (*inherited, *tables(play.get("vars")))
                if imported := imported_playbook(play, self._repository):
                    self.playbook(imported, variables, depth + 1)
                elif "hosts" in play:
                    self._play(play, _Frame("localhost", (folder_of(file),), variables=variables))

    def role(self, folder: str) -> None:
        """Run a role with its defaults, on a host that is named after it. Raise `TooLarge` at a limit."""
        name = os.path.basename(os.path.abspath(folder))
        self._role(folder, _Frame(name, (folder,)))
        if (host := self.hosts.get(name)) and (host.files or host.request_count):
            self._report_missing_includes(name)

    def _enter(self, depth: int) -> None:
        self._sandbox.budget.spend(10)
        if depth > MAX_DEPTH:
            raise TooLarge(phrase("includes-too-deep", limit=MAX_DEPTH))

    def _variables(self, frame: _Frame, prefix: str = "") -> Variables:
        key = frame.host, frame.folders[-1]
        if key not in self._inventory_layers:
            self._inventory_layers[key] = [self._built_in(*key), *self._inventory.variables(*key)]
        layers = [*frame.defaults, *self._inventory_layers[key], *frame.variables]
        layers += [self._included[frame.host], self._facts[frame.host], *frame.parameters, self._extra]
        return Variables(layers, self._sandbox, is_open=not self._inventory.files, prefix=prefix)

    def _built_in(self, host: str, folder: str) -> Layer:
        values = fixed(
            inventory_hostname=host,
            inventory_hostname_short=host.partition(".")[0],
            inventory_dir=os.path.abspath(self._inventory.folder or folder),
            groups=self._inventory.groups,
            group_names=sorted(self._inventory.groups_of(host)),
            hostvars=self._hostvars,
        )
        if not self._inventory.files:
            values = {name: Fixed(Unknown(name)) for name in values}
        values |= fixed(playbook_dir=os.path.abspath(folder), omit=None)
        return values | fixed(ansible_managed="Ansible managed", ansible_check_mode=False)

    def _play(self, play: Table, frame: _Frame) -> None:
        self._folder = frame.folders[-1]
        pattern = ",".join(self._variables(frame).text(one) for one in as_list(play["hosts"]))
        adds_groups = any(key.endswith(("group_by", "add_host")) for one in self.other_tasks.values() for key in one)
        is_dynamic = "~" in pattern or (adds_groups and not self._inventory.select(pattern))
        if name := unknown_name(pattern) or ("a dynamic host pattern" if is_dynamic else None):
            pattern = "all"
            frame = frame._replace(doubt=play.at["hosts"].with_value(name) if self._inventory.files else None)
        hosts = self._inventory.select(pattern)
        names = ("ansible_play_hosts", "ansible_play_hosts_all", "ansible_play_batch", "play_hosts")
        values = {name: Fixed(hosts if self._inventory.files else Unknown(name)) for name in names}
        values |= {one.string("name"): Fixed(Unknown(one.string("name"))) for one in tables(play.get("vars_prompt"))}
        for host in hosts:
            self._sandbox.budget.steps = 0
            # `hostvars` does not have this default.
            address = fixed(ansible_host=host if self._inventory.files else Unknown("ansible_host"))
            self._play_on(play, frame._replace(host=host, defaults=(address,), variables=(*frame.variables, values)))

    def _play_on(self, play: Table, frame: _Frame) -> None:
        host, variable_files = self.hosts[frame.host], []
        before = {**host.files}, host.request_count
        for entry in as_list(play.get("vars_files")):
            task = self._task("vars_files", play.at["vars_files"], Table(), frame)
            names = [one.with_value(task.variables.text(one)) for one in as_list(entry) if isinstance(one, Scalar)]
            frame = frame._replace(variables=(*frame.variables, load_variables(task, names)))
            variable_files.append((task, names))
        # Every task of a play sees the variables of all its roles.
        for folder, _ in list(self._listed_roles(play.get("roles"), frame)):
            frame = self._with_role(folder, frame)
        variables = self._variables(frame)
        addresses = (frame.host, variables.get("ansible_host"), variables.get("ansible_ssh_host"))
        host.addresses |= {one.lower() for one in addresses if isinstance(one, str)}
        self._tasks(play.get("pre_tasks"), frame)
        self._roles(play.get("roles"), frame)
        self._tasks(play.get("tasks"), frame)
        self._tasks(play.get("post_tasks"), frame)
        self._skip(play.get("handlers"))
        if (host.files, host.request_count) != before:  # The play configures a broker.
            for task, names in variable_files:
                report_missing(task, names)
            self._report_missing_includes(frame.host)

    def _report_missing_includes(self, host: str) -> None:
        for task in self._empty_includes.pop(host, ()):
            report_missing_include(task)

    def _skip(self, entries: Value) -> None:
        """Record tasks that are not evaluated, so that they are searched for links."""
        self.other_tasks.update((id(one), one) for one in tables(entries))

    def _listed_roles(self, entries: Value, frame: _Frame) -> Iterator[tuple[str, Table]]:
        for entry in as_list(entries):
            name = entry.scalar("role") or entry.scalar("name") if isinstance(entry, Table) else entry
            if isinstance(name, Scalar):
                name = name.with_value(self._variables(frame).text(name))
                if folder := self._repository.role(name, frame.folders):
                    yield folder, entry if isinstance(entry, Table) else Table()

    def _with_role(self, folder: str, frame: _Frame) -> _Frame:
        self.roles.add(folder)
        defaults, variables = (self._repository.variables(join(folder, f"{one}/main")) for one in ("defaults", "vars"))
        own = fixed(role_path=os.path.abspath(folder), role_name=os.path.basename(folder))
        return frame._replace(defaults=(*frame.defaults, *defaults), variables=(*frame.variables, own, *variables))

    def _roles(self, entries: Value, frame: _Frame) -> None:
        for folder, entry in self._listed_roles(entries, frame):
            parameters = {name: value for name, value in entry.items() if name not in _ROLE_KEYWORDS}
            self._role(folder, frame._replace(parameters=(*frame.parameters, parameters)), entry)

    def _role(self, folder: str, frame: _Frame, entry: Table | None = None, tasks: str = "main") -> None:
        self._enter(frame.depth)
        entry = entry or Table()
        frame = frame._replace(folders=(folder, *frame.folders), depth=frame.depth + 1)
        meta = self._repository.variables(join(folder, "meta/main"))
        dependencies = meta[0].get("dependencies") if meta else None
        for other, _ in list(self._listed_roles(dependencies, frame)):
            frame = self._with_role(other, frame)
        frame = self._with_role(folder, frame)
        if inner := self._when(entry, frame._replace(variables=(*frame.variables, *tables(entry.get("vars"))))):
            self._roles(dependencies, inner)
            if file := self._repository.yaml_file(join(folder, f"tasks/{tasks}")):
                self._tasks(self._repository.document(file), inner)

    def _when(self, entry: Table, frame: _Frame) -> _Frame | None:
        if any(isinstance(tag, Scalar) and tag.value == "never" for tag in as_list(entry.get("tags"))):
            return None
        result = self._variables(frame).condition(entry.get("when"))
        return frame._replace(doubt=result) if isinstance(result, Scalar) else frame if result else None

    def _tasks(self, entries: Value, outer: _Frame) -> None:
        self._enter(outer.depth)
        for entry in tables(entries):
            self._sandbox.budget.spend()
            frame = outer._replace(variables=(*outer.variables, *tables(entry.get("vars"))), depth=outer.depth + 1)
            key = next((key for key in entry if key.rpartition(".")[2] in self._modules), None)
            with self._repository.reporting():
                if key:
                    self._call(entry, key, frame)
                elif "block" not in entry:
                    self._skip(entry)
                elif inner := self._when(entry, frame):
                    self._tasks([*as_list(entry["block"]), *as_list(entry.get("always"))], inner)
                    self._skip(entry.get("rescue"))
                if name := entry.string("register"):
                    self._facts[frame.host][name] = Fixed(Unknown(name))

    def _task(self, module: str, at: Scalar, arguments: Table, frame: _Frame) -> Task:
        return Task(module, at, arguments, self._variables(frame), self._repository, frame.folders, frame.doubt)

    def _call(self, entry: Table, key: str, frame: _Frame) -> None:
        module, arguments = key.rpartition(".")[2], arguments_of(entry, key)
        if module in ("include_tasks", "include_role"):
            frame = frame._replace(parameters=(*frame.parameters, *tables(entry.get("vars"))))
        hosts = self._variables(frame)["ansible_play_hosts"] if entry.string("run_once") in ("true", "yes") else None
        if isinstance(hosts, list) and hosts[:1] != [frame.host] and module not in ("set_fact", "include_vars"):
            return
        for each in _rounds(entry, self._task(module, entry.at[key], arguments, frame), frame):
            self._sandbox.budget.spend(10)
            if inner := self._when(entry, each):
                self._apply(entry, self._task(module, entry.at[key], arguments, inner), inner)

    def _apply(self, entry: Table, task: Task, frame: _Frame) -> None:
        delegate = task.variables.text(entry.get("delegate_to"))
        host = delegate if delegate in self._inventory.hosts and delegate != "localhost" else frame.host
        if task.module in _ROLES:
            if folder := self._repository.role(task.argument("name", "role"), frame.folders):
                self._role(folder, frame, tasks=task.argument("tasks_from", default="main").value)
        elif task.module in _INCLUDES:
            self._include(task, frame)
        elif task.module == "include_vars":
            self._include_variables(task, frame.host)
        elif task.module == "set_fact":
            for name, value in task.arguments.items():
                self._facts[frame.host][name] = Fixed(Unknown(name) if task.doubt else task.variables.evaluate(value))
            self._hostvars.loaded.pop(frame.host, None)
        elif modules := self._api_modules.get(task.module):
            addressed = self.hosts[self._addressed(task.argument("login_host").value) or host]
            load(modules.apply)(task, addressed.requests[modules.product])
        elif not file_modules.apply(task, self.hosts[host]):
            self._skip(entry)

    def _addressed(self, address: str) -> str | None:
        if address in ("", "localhost", "127.0.0.1") or unknown_name(address):
            return None
        return next((host for host, own in self._hostvars.items() if str(own["ansible_host"]) == address), address)

    def _include(self, task: Task, frame: _Frame) -> None:
        name = task.argument("file", FREE_FORM)
        files = candidates(task, "tasks", name.value)
        if unknown := unknown_name(name.value):
            frame = frame._replace(doubt=name.with_value(unknown))
            # Files that are included by name are not alternatives for this include.
            files = [one for one in files if os.path.basename(one) not in name.source.text.text + name.source.file]
            files = [one for one in files if not os.path.basename(one).startswith("main.") and not task.doubt]
        elif not files and self._repository.broker_word.search(name.source.file + name.value):
            self._repository.report(name.problem(phrase("task-file-missing"), "correct its path"))
        for file in files:
            self._tasks(self._repository.document(file), frame._replace(parameters=(*frame.parameters, task.arguments)))

    def _include_variables(self, task: Task, host: str) -> None:
        if folder := task.argument("dir").value:
            found = next(filter(None, map(self._repository.variables, task.paths("vars", folder))), [])
            values: Layer = {name: value for table in found for name, value in table.items()}
        else:
            values = load_variables(task, [task.argument("file", FREE_FORM)])
        if not values:
            self._empty_includes[host].append(task)
        if name := task.argument("name").value:
            values = {name: Fixed({key: task.variables.evaluate(value) for key, value in values.items()})}
        self._included[host].update({name: Fixed(Unknown(name)) for name in values} if task.doubt else values)


def imported_playbook(play: Table, repository: Repository) -> str | None:
    """Return the file that a playbook entry imports."""
    values = (value for key, value in play.items() if key.endswith(("import_playbook", "include")))
    return repository.first(one.path() or "" for one in values if isinstance(one, Scalar))


def _rounds(entry: Table, task: Task, frame: _Frame) -> Iterator[_Frame]:
    key = next((key for key in entry if key == "loop" or key.startswith("with_")), None)
    if key is None:
        yield frame
        return
    items, control = loop_items(entry, key, task), entry.table("loop_control")
    for index, item in enumerate(items if isinstance(items, list) else [items]):
        values = {control.string("loop_var") or "item": Fixed(item), control.string("index_var"): Fixed(index)}
        may_skip = isinstance(item, Unknown) and key != "with_first_found"
        doubt = entry.at[key].with_value(item.name) if may_skip else frame.doubt
        yield frame._replace(parameters=(*frame.parameters, values), doubt=doubt)

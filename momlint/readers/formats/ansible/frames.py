"""The context that a task inherits from its play, roles, blocks and includes, and the variables that it sees.

A *layer* is one source of variables, such as a role's defaults. Later layers take precedence, in Ansible's order. A
construct that momlint does not evaluate becomes an `UnreadVariables` layer, which is reported only if a broker's config
looks up a variable that the construct may have set.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.ansible.inventory import HostInventory
from momlint.readers.formats.ansible.outlines import ANY, Folders, wildcards
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables, tables
from momlint.readers.formats.ansible.roles import AnsibleRole, default_layers, variable_layers
from momlint.readers.formats.ansible.tasks import Task, TaskCall, module_name, unsupported
from momlint.readers.formats.ansible.variables import (
    EvaluatedValue,
    Evaluation,
    HostVariables,
    Layer,
    TaskVariables,
    fixed,
)
from momlint.source.jinja.limits import MAX_DEPTH, RenderingLimitExceeded
from momlint.source.jinja.unknown import DependsOnUnknown, UnknownTemplateValue
from momlint.source.values import Scalar, Table, Value, as_list, overlaid, walk


class Frame(NamedTuple):
    """The context of a task. `doubt` is the unknown value that may skip it."""

    host: str
    folders: Folders
    play: tuple[Layer, ...] = ()
    #: The roles that lead to the task, outermost first.
    roles: tuple[AnsibleRole, ...] = ()
    variables: tuple[Layer, ...] = ()
    parameters: tuple[Layer, ...] = ()
    conditions: tuple[Value, ...] = ()
    tags: frozenset[str] = frozenset()
    module_defaults: tuple[Table, ...] = ()
    delegate: Value = None
    run_once: Value = None
    doubt: Scalar | None = None
    depth: int = 0

    def below(self, entry: Table) -> Frame:
        """Return the frame with the inherited keywords of an entry, except its variables."""
        tags = (tag.strip() for _, text in walk(entry.get("tags")) for tag in text.value.split(","))
        return self._replace(
            conditions=(*self.conditions, *as_list(entry.get("when"))),
            tags=self.tags.union(tags),
            module_defaults=(*self.module_defaults, *tables(entry.get("module_defaults"))),
            delegate=entry.get("delegate_to", self.delegate),
            run_once=entry.get("run_once", self.run_once),
            depth=self.depth + 1,
        )

    def with_variables(self, entry: Table) -> Frame:
        """Return the frame with the ``vars`` of a task or block."""
        return self._replace(variables=(*self.variables, *tables(entry.get("vars")))) if "vars" in entry else self


class _GroupName(UnknownTemplateValue):
    """A group that a task may add a host to. Its name matches `pattern`."""

    def __init__(self, pattern: str, inventory: HostInventory) -> None:
        super().__init__("group_names")
        self._pattern, self._inventory = pattern, inventory

    def __eq__(self, other: object) -> bool:  # type: ignore[override]
        if isinstance(other, str) and not self._inventory.may_gain_hosts(other, self._pattern):
            return False
        raise DependsOnUnknown(self.name)

    __hash__ = UnknownTemplateValue.__hash__  # type: ignore[assignment]


class VariableState:
    """The variables that change while a playbook runs. `extra` holds the extra variables."""

    def __init__(
        self, repository: AnsibleRepository, inventory: HostInventory, evaluation: Evaluation, extra: Sequence[Layer]
    ) -> None:
        self.included: dict[str, list[Layer]] = defaultdict(list)
        self.facts: dict[str, dict[str, EvaluatedValue]] = defaultdict(dict)
        #: The variables that a gap may have changed, by host. The empty name stands for all hosts.
        self._changed: dict[str, dict[object, UnreadVariables]] = defaultdict(dict)
        #: The roles whose variables the whole play sees on the current host.
        self.public: list[AnsibleRole] = []
        #: The tasks that the current host has reached and that affect all hosts of the play, by identity.
        self.shared: dict[int, Scalar] = {}
        self.hostvars = HostVariables(inventory.hosts, self._host_variables)
        self._repository = repository
        self._inventory = inventory
        self._evaluation = evaluation
        self._extra = extra
        self._inventory_layers: dict[tuple[str, str], list[Layer]] = {}
        #: The gap of each ``group_by`` or ``add_host`` task, by the pattern of the group that it adds hosts to.
        self._groups: dict[str, UnreadVariables] = {}
        #: The cache of `_joined_in`.
        self._joined: dict[str, list[UnreadVariables]] = {}
        #: The variables that ``add_host`` tasks set.
        self._added: list[UnreadVariables] = []
        self._folder = self._host = ""
        self._play_hosts: Collection[str] = ()
        self._play_names: Layer = {}

    def add_groups(self, calls: Sequence[TaskCall]) -> None:
        """Record the ``group_by`` and ``add_host`` tasks of a playbook. Each is a gap, wherever it appears."""
        if not self._inventory.files:
            return
        for call in calls:
            gap = unsupported(call.at.with_value(call.module), "list the hosts and their groups in the inventory")
            self._groups |= dict.fromkeys(_group_patterns(call), gap)
            if call.module == "add_host":
                self._added.append(
                    UnreadVariables(gap.problem, call.arguments.keys() - {"name", "groups", "ansible_host"})
                )

    def dynamic_groups(self, terms: Sequence[str]) -> list[UnreadVariables]:
        """Return the tasks that may change which hosts these terms of a pattern select."""
        gaps = [gap for gap in self._added if any(term == "all" or not self._inventory.select(term) for term in terms)]
        for pattern, gap in self._groups.items():
            gaps += [
                gap for term in terms if self._inventory.may_gain_hosts(term, pattern) or fnmatchcase(pattern, term)
            ]
        return gaps

    def mark(self, host: str, gap: UnreadVariables, names: Collection[str]) -> None:
        """Record that a gap may have changed some variables of a host."""
        key = gap.problem.file, gap.problem.span
        known = self._changed[host].get(key, UnreadVariables(gap.problem, ())).names
        if known is not None and any(name not in known for name in names):
            self._changed[host][key] = UnreadVariables(gap.problem, None if ANY in names else {*known, *names})
            self.hostvars.loaded.clear()

    def start_play(self, folder: str, hosts: Collection[str], names: Collection[str]) -> None:
        """Begin a play that may set the variables `names` on its `hosts`."""
        self._folder, self._play_hosts, self.public = folder, frozenset(hosts), []
        self._play_names = {name: EvaluatedValue(UnknownTemplateValue(name)) for name in names if name != ANY}
        self.hostvars.loaded.clear()

    def start_host(self, host: str) -> None:
        """Begin the current play on a host."""
        self.hostvars.loaded.pop(self._host, None)
        self.hostvars.loaded.pop(host, None)
        self._host, self.public, self.shared = host, [], {}

    def variables(self, frame: Frame) -> TaskVariables:
        """Return the variables of a task."""
        host, roles = frame.host, frame.roles
        is_listed = bool(self._inventory.files)
        layers = [
            # `hostvars` does not have this default.
            fixed(ansible_host=host if is_listed else UnknownTemplateValue("ansible_host")),
            *default_layers(self.public, roles),
            *self._of_inventory(host, frame.folders[-1]),
            *frame.play,
            *variable_layers(self.public, roles),
            *frame.variables,
            *self._of_tasks(host),
            *(role.parameters for role in roles),
            *frame.parameters,
            *self._extra,
        ]
        if roles:
            folder = os.path.abspath(roles[-1].folder)
            layers.append(fixed(role_path=folder, role_name=os.path.basename(folder)))
        built_in = self._inventory_layers[host, frame.folders[-1]][0]  # Nothing overrides these.
        return TaskVariables([*layers, built_in], self._evaluation)

    def task(self, call: TaskCall, frame: Frame) -> Task:
        """Return a call with its variables and the defaults of its module."""
        arguments = call.arguments
        if defaults := [
            table.table(key) for table in frame.module_defaults for key in table if module_name(key) == call.module
        ]:
            arguments = overlaid(defaults[-1], arguments)
        return Task(
            call.module,
            call.at,
            arguments,
            variables=self.variables(frame),
            repository=self._repository,
            folders=frame.folders,
            doubt=frame.doubt,
        )

    def enter(self, depth: int) -> None:
        """Count the work of one list of tasks. Raise `RenderingLimitExceeded` at a limit."""
        self._evaluation.sandbox.budget.spend(10)
        if depth > MAX_DEPTH:
            raise RenderingLimitExceeded(phrase("includes-too-deep", limit=MAX_DEPTH))

    def _host_variables(self, host: str) -> TaskVariables:
        # Ansible runs each task on all hosts before the next. momlint runs a whole play on one host before the next.
        others = [self._play_names] if host != self._host and host in self._play_hosts else []
        layers = [*self._of_inventory(host, self._folder), *self._of_tasks(host), *others, *self._extra]
        return TaskVariables([*layers, layers[0]], self._evaluation, f"hostvars.{host}.")

    def _of_tasks(self, host: str) -> list[Layer]:
        """Return the variables that earlier tasks have set on a host, or may have set."""
        return [*self.included[host], self.facts[host], *self._changed[host].values(), *self._changed[""].values()]

    def _of_inventory(self, host: str, folder: str) -> list[Layer]:
        """Return the variables that Ansible sets, followed by those of the inventory."""
        if (host, folder) not in self._inventory_layers:
            joined = self._joined_in(folder)
            defaults = fixed(ansible_managed="Ansible managed")
            layers = self._inventory.variables(self._repository, host, folder, joined)
            self._inventory_layers[host, folder] = [self._built_in(host, folder), defaults, *layers]
        return self._inventory_layers[host, folder]

    def _joined_in(self, folder: str) -> list[UnreadVariables]:
        """Return the variables that a host may get from a group which a task adds it to."""
        if folder not in self._joined:
            self._joined[folder] = joined = [*self._added]
            for pattern, gap in self._groups.items():
                layers = self._inventory.variables_of_groups(self._repository, pattern, folder)
                names = {name for layer in layers if isinstance(layer, Table) for name in layer}
                joined += [
                    layer
                    for layer in (UnreadVariables(gap.problem, names), *layers)
                    if isinstance(layer, UnreadVariables) and layer.names != set()
                ]
        return self._joined[folder]

    def _built_in(self, host: str, folder: str) -> Layer:
        """Return Ansible's special variables, such as ``groups``. Without an inventory, most are unknown."""
        inventory = self._inventory
        groups: dict[str, object] = {**inventory.groups} if self._groups else inventory.groups  # type: ignore[assignment]
        for pattern in self._groups:
            names = (name for name in (*inventory.groups, pattern) if inventory.may_gain_hosts(name, pattern))
            groups |= {name: UnknownTemplateValue(f"groups.{name}") for name in names if "*" not in name}
        values = fixed(
            inventory_hostname=host,
            inventory_hostname_short=host if host.replace(".", "").isdigit() else host.partition(".")[0],
            inventory_dir=os.path.abspath(inventory.folder or folder),
            groups=groups,
            group_names=[*sorted(inventory.groups_of(host)), *(_GroupName(name, inventory) for name in self._groups)],
            hostvars=self.hostvars,
        )
        if not inventory.files:
            values = {name: EvaluatedValue(UnknownTemplateValue(name)) for name in values}
        return values | fixed(playbook_dir=os.path.abspath(folder), omit=None, ansible_check_mode=False)


def _group_patterns(call: TaskCall) -> Iterator[str]:
    """Yield the groups that a ``group_by`` or ``add_host`` task names, with ``*`` for each computed part."""
    keys = ("key", "parents") if call.module == "group_by" else ("groups", "group", "groupname")
    for _, text in walk([call.arguments.get(key) for key in keys]):
        yield from (name.strip() for name in wildcards(text.value).split(","))

"""Runs the plays, roles and includes of a playbook for each host.

One run is a *pass*. It evaluates only the entries whose outline shows that they can affect a broker, and records the
entries that it skips. `momlint.readers.formats.ansible.projects` repeats the pass with a larger `PassScope` until no
skipped entry can matter. A *doubt* is the unknown value that decides whether a task runs.

`RoleLoader` loads the roles that plays and tasks name. The keywords of each entry are checked against the allow-lists,
and `rounds_of` expands its loop.
"""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import islice

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible import broker_files, file_modules
from momlint.readers.formats.ansible.broker_files import PathPatterns, record_start
from momlint.readers.formats.ansible.frames import Frame, VariableState
from momlint.readers.formats.ansible.inventory import HostInventory
from momlint.readers.formats.ansible.outlines import ANY, EntryOutline, EntryOutlines, imported_playbook, inside
from momlint.readers.formats.ansible.repository import AnsibleRepository, UnreadVariables, tables
from momlint.readers.formats.ansible.roles import (
    PARTS,
    AnsibleRole,
    candidate_files,
    included_variables,
    load_variables,
    role_entries,
    role_meta,
)
from momlint.readers.formats.ansible.services import record_settings
from momlint.readers.formats.ansible.start_commands import PlaybookCommand
from momlint.readers.formats.ansible.tasks import (
    COMMANDS,
    FREE_FORM,
    ROLE_INCLUDES,
    SECTIONS,
    TASK_INCLUDES,
    Installed,
    ManagedHost,
    Task,
    TaskCall,
    loop_items,
    loop_key,
    undecided,
    unlisted,
    unsupported,
)
from momlint.readers.formats.ansible.variables import EvaluatedValue, Evaluation, Layer
from momlint.source.jinja.filters import to_bool
from momlint.source.jinja.unknown import UnknownTemplateValue, unknown_name
from momlint.source.values import Scalar, Table, Value, as_list, folder_of, join

_PLAY_HOSTS = ("ansible_play_hosts", "ansible_play_hosts_all", "ansible_play_batch", "play_hosts")
_LOCAL = ("", "localhost", "127.0.0.1")
#: Whether something happens, or the unknown value that decides it.
Outcome = bool | Scalar

_NO_KEYWORDS = Table()


@dataclass
class PassScope:
    """What a pass evaluates, besides the entries that may create a broker."""

    #: The variables whose assignments are evaluated.
    names: set[str] = field(default_factory=set)
    #: The files of each host that has a broker.
    brokers: dict[str, dict[str, Installed]] = field(default_factory=dict)
    #: The files of the brokers on all hosts, and the patterns for their paths.
    files: dict[str, Installed] = field(default_factory=dict)
    paths: PathPatterns | None = None
    is_everything: bool = False
    #: Whether it also renders the settings of clients.
    has_clients: bool = False


class PlaybookRun:
    """One run of a playbook. Raises `TooLarge` at a limit."""

    def __init__(
        self,
        repository: AnsibleRepository,
        inventory: HostInventory,
        outlines: EntryOutlines,
        evaluation: Evaluation,
        scope: PassScope,
        start: PlaybookCommand,
    ) -> None:
        self.hosts: dict[str, ManagedHost] = defaultdict(ManagedHost)
        #: The files with a task that defines links and is not evaluated.
        self.unread: set[str] = set()
        #: The entries that were not evaluated. Those that may write are also listed by host, with their plays.
        self.skipped: set[EntryOutline] = set()
        self.skipped_writes: dict[str, set[tuple[EntryOutline, EntryOutline]]] = defaultdict(set)
        self.repository = repository
        self._api_modules = {name: modules for modules in repository.products.ansible.modules for name in modules.names}
        self._inventory = inventory
        self._outlines = outlines
        self._evaluation = evaluation
        self._scope = scope
        self._start = start
        self._state = VariableState(repository, inventory, evaluation, start.variables)
        self._loader = RoleLoader(repository, outlines, self._state)
        #: The folders of the roles that the evaluated plays use.
        self.roles = self._loader.folders
        self._progress = _Progress()
        #: The variables that each `run_once` task of the play has set, and the outcome of each ``meta: end_play``.
        self._once: dict[tuple[int, int], tuple[list[Layer], dict[str, EvaluatedValue], Outcome]] = {}
        #: The keyword that makes the first host of the play unknown.
        self._unordered: Scalar | None = None
        #: The number of tasks so far that have concerned a broker.
        self._changes = 0
        #: Whether the playbook may configure a broker on a host that has none yet.
        self._may_create = False
        self._play_outline = EntryOutline()

    def playbook(self, file: str) -> None:
        """Run the plays of a playbook that can affect a broker."""
        outline, plays = self._outlines.playbook(file), self._outlines.plays(file)
        self._may_create = outline.total.is_open or any(self._outlines.touches(play, play) for play in plays)
        self._may_create |= self._concerns_clients(outline.total)
        self._state.add_groups(outline.total.groups)
        if self._may_create or any(self._outlines.may_change(play, self._scope.paths, play) for play in plays):
            self._playbook(file, Frame("localhost", (folder_of(file),)))
        elif outline.total.writes:
            self.skipped_writes[ANY].update((play, play) for play in plays)

    def role(self, folder: str, at: Scalar) -> None:
        """Run a role with its defaults, on a host that is named after it."""
        frame = Frame(os.path.basename(os.path.abspath(folder)), (folder,))
        self._may_create = True
        self._play_outline = self._outlines.role(folder, frame.folders, {})
        role = self._loader.load_role(at, folder, Table(), {}, frame)
        self._state.public = [role]
        self._loader.publish_imports_of(role, frame)
        self._role(role, frame)

    def _may_affect_broker(self, outline: EntryOutline, host: str, *, is_play: bool = False) -> bool:
        """Return whether an entry can affect a broker, as far as the earlier passes show."""
        total, scope = outline.total, self._scope
        has_broker = host in scope.brokers
        # Always evaluate an entry that may configure a new broker or that includes unknown tasks. Do the same for a
        # role or task that may change the course of its play.
        if (
            self._outlines.touches(outline, self._play_outline)
            or total.is_open
            or (total.steers and not is_play)
            or scope.is_everything
            or self._concerns_clients(total)
        ):
            return True
        if has_broker or self._may_create:
            if has_broker and self._outlines.may_change(outline, scope.paths, self._play_outline):
                return True
            if ANY in total.names or not scope.names.isdisjoint(total.names):
                return True
            self.skipped.add(total)
            self._state.facts[host] |= total.results
        if total.writes:
            self.skipped_writes[host].add((outline, self._play_outline))
        return False

    def _concerns_clients(self, outline: EntryOutline) -> bool:
        return self._scope.has_clients and (outline.has_client or outline.edits_settings)

    @contextmanager
    def _watching(self, outline: EntryOutline, host: str, gaps: list[UnreadVariables]) -> Iterator[None]:
        """Collect the gaps that an entry depends on. Report them if it concerns a broker, and mark its variables."""
        outer, changes = self._evaluation.gaps, self._changes
        self._evaluation.gaps = gaps
        try:
            with self.repository.reporting():
                yield
        finally:
            self._evaluation.gaps = outer
        for gap in dict.fromkeys(gaps):
            if changes != self._changes or self._outlines.touches(outline, self._play_outline):
                self.repository.report(gap.problem)
            self._state.mark(host, gap, outline.total.names)

    def _playbook(self, file: str, outer: Frame) -> None:
        self._state.enter(outer.depth)
        for play in tables(self.repository.document(file)):
            self._play_outline = outline = self._outlines.play(play, (folder_of(file),))
            # The variables of an import win over those of its plays.
            frame = outer.below(play)._replace(
                folders=(folder_of(file),), play=(*tables(play.get("vars")), *outer.play)
            )
            imported = imported_playbook(play, self.repository)
            with self._watching(outline, "", keyword_gaps(play, "play" if "hosts" in play else "import_playbook")):
                if imported:
                    self._playbook(imported, frame._replace(run_once=None, module_defaults=()))
                elif "hosts" in play:
                    self._play(play, outline, frame)

    def _play(self, play: Table, outline: EntryOutline, frame: Frame) -> None:
        """Select the hosts of a play, and run it on each one whose broker it can affect."""
        self._state.start_play(frame.folders[-1], (), ())
        gaps = self._evaluation.gaps
        pattern = ",".join(str(term) for value in as_list(play["hosts"]) for term in self._terms(value, frame))
        dynamic = self._state.dynamic_groups(re.findall(r"[^\s,:&!]+", pattern))
        is_dynamic = "~" in pattern or (dynamic and not self._inventory.select(pattern))
        name = unknown_name(pattern)
        if not name and is_dynamic:
            name = "a dynamic host pattern"
        if name:
            pattern = "all"
            frame = frame._replace(doubt=play.at["hosts"].with_value(name) if self._inventory.files else None)
        else:
            gaps += dynamic
        hosts = self._inventory.select(pattern)
        selected = [host for host in hosts if self._may_affect_broker(outline, host, is_play=True)]
        self._state.start_play(frame.folders[-1], hosts, {*outline.total.names, *outline.total.results})
        self._once = {}
        self._unordered = next(
            (play.at[key] for key in ("order", "serial", "strategy") if key in play and hosts[1:]), None
        )
        values = self._play_variables(play, hosts)
        shared = []
        for host in selected:
            self._evaluation.sandbox.budget.steps = 0
            self._progress = _Progress()
            self._state.start_host(host)
            self._play_on(play, frame._replace(host=host, play=(*frame.play, values)))
            shared.append(self._state.shared)
        # A task that affects all hosts is a gap if only some of them reach it. Only the first is reported.
        partial = (at for reached in shared for key, at in reached.items() if any(key not in other for other in shared))
        gaps += map(unsupported, islice(partial, 1))

    def _play_variables(self, play: Table, hosts: list[str]) -> dict[str, EvaluatedValue]:
        """Return the variables that list a play's hosts, and those that it prompts for."""
        values = {
            name: EvaluatedValue(hosts if self._inventory.files else UnknownTemplateValue(name)) for name in _PLAY_HOSTS
        }
        unknown = [*_PLAY_HOSTS[2:]] if self._unordered else []  # These two list only the current batch.
        unknown += [prompt.string("name") for prompt in tables(play.get("vars_prompt"))]
        return values | {name: EvaluatedValue(UnknownTemplateValue(name)) for name in unknown}

    def _terms(self, value: Value, frame: Frame) -> list[object]:
        terms = self._state.variables(frame).evaluate(value)
        return terms if isinstance(terms, list) else [terms]

    def _play_on(self, play: Table, frame: Frame) -> None:
        """Run a play on the frame's host: load its roles and variable files, then run its sections in order."""
        roles = self._loader.listed_roles(play.get("roles"), frame)
        self._state.public = [role for role in roles if isinstance(role, AnsibleRole)]
        for role in [*self._state.public]:
            self._loader.publish_imports_of(role, frame)
        for key in SECTIONS:
            self._loader.publish_imports(play.get(key), frame)
        for entry in as_list(play.get("vars_files")):
            task = self._state.task(TaskCall("vars_files", play.at["vars_files"], Table(), []), frame)
            names = [name.with_value(task.variables.text(name)) for name in as_list(entry) if isinstance(name, Scalar)]
            frame = frame._replace(play=(*frame.play, *load_variables(task, names)))
        self._tasks(play.get("pre_tasks"), frame)
        for listed in roles:
            self._role(listed, frame)
        self._tasks(play.get("tasks"), frame)
        self._tasks(play.get("post_tasks"), frame)
        self._possible(play.get("handlers"), frame, "a notification")
        if frame.host in self.hosts:
            self._add_addresses(frame)

    def _add_addresses(self, frame: Frame) -> None:
        with self._watching(EntryOutline(), frame.host, []):
            variables = self._state.variables(frame)
            addresses = (frame.host, variables.get("ansible_host"), variables.get("ansible_ssh_host"))
        self.hosts[frame.host].addresses |= {address.lower() for address in addresses if isinstance(address, str)}

    def _role(self, role: AnsibleRole | tuple[Scalar, Table], outer: Frame) -> None:
        """Run a role after its dependencies. A tuple holds the name and keywords of a role that was not found."""
        if not isinstance(role, AnsibleRole):
            return self._missing_role(role[0], outer.below(role[1]))
        outline = self._outlines.role(role.folder, outer.folders, role.files)
        self._outlines.add_roles(self._play_outline, outline)
        if not self._may_affect_broker(outline, outer.host):
            return None
        frame = outer.below(role.entry)._replace(folders=inside(role.folder, outer.folders), roles=(*outer.roles, role))
        unsupported_keys = role.entry.keys() & allow_lists("ansible")["role"].names("gap")
        keywords = Table((role.entry.at[key], role.entry[key]) for key in unsupported_keys)
        gaps = [*keyword_gaps(keywords, "role"), *unlisted(role.meta, "role_meta")]
        with self._watching(outline, "" if "delegate_facts" in keywords else frame.host, gaps):
            dependencies: list[AnsibleRole | tuple[Scalar, Table]] = [*role.dependencies, *role.missing]
            for dependency in dependencies:
                self._role(dependency, frame)
            self._tasks(self._loader.part(role, "tasks"), frame)
            progress = self._progress
            progress.ended.pop(role, None)
            started = progress.started.get(role.identity, False)
            self._possible(self._loader.part(role, "handlers"), frame, "a notification")
            progress.started[role.identity] = progress.completed[role.identity] = started
        return None

    def _missing_role(self, name: Scalar, frame: Frame) -> None:
        problem = self.repository.missing_role(name)
        if unknown := unknown_name(name.value):
            if frame.host in self._scope.brokers:
                problem = undecided(name.with_value(unknown))
            else:
                self.skipped_writes[frame.host].add((EntryOutline(writes={ANY}), self._play_outline))
        if problem and self._runs(frame):
            self.repository.report(problem)

    def _runs(self, frame: Frame) -> Frame | None:
        """Return the frame of a task with the unknown value that may skip it, or None if the task never runs."""
        role = frame.roles[-1] if frame.roles else None
        stops = [self._progress.ended.get(key, False) for key in (None, *frame.roles)]
        if role and not role.allows_duplicates:
            stops.append(self._progress.completed.get(role.identity, False))
        if any(stop is True for stop in stops) or not self._start.selects(frame.tags):
            return None
        holds = self._state.variables(frame).condition([*frame.conditions]) if frame.conditions else True
        doubt = next((outcome for outcome in (holds, frame.doubt, *stops) if isinstance(outcome, Scalar)), None)
        return frame._replace(doubt=doubt) if holds is not False else None

    def _possible(self, entries: Value, frame: Frame, cause: str) -> None:
        """Run handlers or ``rescue`` tasks. Only the real run shows whether they are needed."""
        for entry in tables(entries):
            self._tasks(entry, frame._replace(doubt=next(iter(entry.at.values())).with_value(cause)))

    def _tasks(self, entries: Value, outer: Frame) -> None:
        """Run a list of tasks and blocks. Skip those that cannot affect a broker."""
        self._state.enter(outer.depth)
        role = outer.roles[-1] if outer.roles else None
        for entry in tables(entries):
            self._evaluation.sandbox.budget.spend()
            outline = self._outlines.task(entry, outer.folders)
            is_wanted = self._may_affect_broker(outline, outer.host)
            if not is_wanted and not (role and self._may_start(role, entry, outer)):
                continue
            call = outline.call
            gaps = keyword_gaps(entry, "block") if call is None else task_gaps(entry, call)
            with self._watching(
                outline if is_wanted else EntryOutline(), "" if "delegate_facts" in entry else outer.host, gaps
            ):
                frame = outer.with_variables(entry).below(entry)
                if call is None:
                    self._tasks(entry["block"], frame)
                    self._possible(entry.get("rescue"), frame, "a failure")
                    self._tasks(entry.get("always"), frame)
                elif call.module in ("import_tasks", "import_role", "include") and not loop_key(entry):
                    self._include(entry, self._state.task(call, frame), frame)
                else:
                    self._once_or_always(entry, outline if is_wanted else None, call, frame, outer)
            if register := entry.get("register"):
                name = self._state.variables(outer).text(register)
                self._state.facts[outer.host][name] = EvaluatedValue(UnknownTemplateValue(name))

    def _may_start(self, role: AnsibleRole, entry: Table, frame: Frame) -> bool:
        """Return whether a skipped task's condition must still be evaluated.

        Ansible does not repeat a role once any of its tasks has run, so even an irrelevant task can matter.
        """
        started = self._progress.started
        # If the role allows duplicates, or the task is in doubt or has a loop, record the role's start as unknown.
        if started.get(role.identity) is not True and (role.allows_duplicates or frame.doubt or loop_key(entry)):
            started[role.identity] = frame.doubt or role.name.with_value("an earlier run of the role")
            return False
        return started.get(role.identity) is not True

    def _once_or_always(
        self, entry: Table, outline: EntryOutline | None, call: TaskCall, frame: Frame, outer: Frame
    ) -> None:
        """Run a task. With ``run_once``, the first host runs it, and the others get the variables that it has set."""
        state, host, progress = self._state, frame.host, self._progress
        action = self._state.task(call, frame).argument(FREE_FORM).value if call.module == "meta" else ""
        is_once = state.variables(frame).text(frame.run_once) if frame.run_once else ""
        if not (to_bool(is_once) or unknown_name(is_once) or action in ("end_play", "end_batch")):
            return self._call(entry, outline, call, frame, outer)
        if self._unordered or unknown_name(is_once):
            return self._call(entry, outline, call, frame._replace(doubt=call.at.with_value("the first host")), outer)
        progress.visits[id(entry)] += 1
        if outline and (outline.total.names or action):
            state.shared[id(call.at)] = call.at.with_value(action or "run_once")
        if (key := (id(entry), progress.visits[id(entry)])) in self._once:
            included, facts, ended = self._once[key]
            progress.ended[None] = ended if action else progress.ended.get(None, False)
            if call.module in ("set_fact", "include_vars"):
                state.included[host] += included
                state.facts[host] |= facts
                state.hostvars.loaded.pop(host, None)
            if frame.roles:
                progress.started.setdefault(frame.roles[-1].identity, False)
            return None
        count, before = len(state.included[host]), {**state.facts[host]}
        self._call(entry, outline, call, frame, outer)
        facts = {name: value for name, value in state.facts[host].items() if before.get(name) is not value}
        self._once[key] = state.included[host][count:], facts, progress.ended.get(None, False)
        return None

    def _call(self, entry: Table, outline: EntryOutline | None, call: TaskCall, frame: Frame, outer: Frame) -> None:
        """Run a task for each item of its loop. Without an `outline`, only find out whether it runs."""
        is_include = call.module in (*TASK_INCLUDES, *ROLE_INCLUDES)
        if is_include:
            frame = frame._replace(parameters=(*frame.parameters, *tables(entry.get("vars"))))
        gaps, changes = self._evaluation.gaps, self._changes
        is_certain = not is_include and call.module != "meta"
        keyword_gap_count = len(gaps)
        rounds = list(rounds_of(entry, self._state.task(call, frame), frame))
        for round_frame in rounds:
            self._evaluation.sandbox.budget.spend(10)
            if (inner := self._runs(round_frame)) is None:
                is_certain = False
                continue
            if (
                frame.roles
                and call.module != "meta"
                and self._progress.started.get(frame.roles[-1].identity) is not True
            ):
                self._progress.started[frame.roles[-1].identity] = inner.doubt or True
            if outline and is_include:
                # The included tasks inherit the keywords around the include and under `apply`, but not its own.
                apply = next(iter(tables(call.arguments.get("apply"))), Table())
                gaps += keyword_gaps(apply, "block")
                inherited = outer._replace(variables=inner.variables, parameters=inner.parameters, doubt=inner.doubt)
                self._include(entry, self._state.task(call, inner), inherited.with_variables(apply).below(apply))
            elif outline:
                self._apply(outline, self._state.task(call, inner), inner)
        # Drop the gaps of a task that certainly ran, did not concern a broker and set no variable.
        if is_certain and rounds and changes == self._changes and outline and not outline.names:
            del gaps[keyword_gap_count:]  # The task ran, and its destination is not a broker's.

    def _apply(self, outline: EntryOutline, task: Task, frame: Frame) -> None:
        """Apply one call of a module to the variables or to a host."""
        lists, state = allow_lists("ansible"), self._state
        if task.module in lists and task.module != "meta":
            self._evaluation.gaps[:0] = unlisted(task.arguments, task.module)
        if task.module == "meta":
            self._meta(task, frame)
        elif task.module == "include_vars":
            state.included[frame.host] += included_variables(task)
        elif task.module == "set_fact":
            if any(ANY in name for name in outline.names):
                self._evaluation.gaps.append(unsupported(task.at))
            values = {
                name: UnknownTemplateValue(name) if task.doubt else task.variables.evaluate(value)
                for name, value in task.arguments.items()
            }
            state.facts[frame.host] |= {name: EvaluatedValue(value) for name, value in values.items()}
        elif outline.writes or outline.has_broker:
            self._changes += self._write(outline, task, frame)
        if outline.names:
            state.hostvars.loaded.pop(frame.host, None)

    def _meta(self, task: Task, frame: Frame) -> None:
        action = task.argument(FREE_FORM)
        status = allow_lists("ansible")["meta"].status(action.value)
        if status == "modelled":
            key = frame.roles[-1] if action.value == "end_role" and frame.roles else None
            self._progress.ended[key] = task.doubt or True
        elif status == "gap":
            self._state.mark("", unsupported(action), [ANY])

    def _write(self, outline: EntryOutline, task: Task, frame: Frame) -> bool:
        """Apply a task that may change a host. Return whether it concerns a broker."""
        modules = self._api_modules.get(task.module)
        target = task.argument("login_host") if modules else task.at.with_value("")
        # Unless a module names a remote host, the task runs on its delegate or on its own host.
        if (target.value in _LOCAL or unknown_name(target.value)) and self._inventory.files:
            target = task.at.with_value(task.variables.text(frame.delegate))
            if unknown := unknown_name(target.value):
                task = task._replace(doubt=target.with_value(unknown))
        name = frame.host if target.value in _LOCAL or unknown_name(target.value) else self._addressed(target.value)
        if name not in self.hosts:
            self.hosts[name].expected = self._scope.brokers.get(name, {})
            if name != frame.host and name in self._inventory.hosts:
                self._add_addresses(Frame(name, frame.folders[-1:]))
        host = self.hosts[name]
        if modules:
            load(modules.apply)(task, host.requests[modules.product])
            return True
        if self._concerns_clients(outline):
            record_settings(task, host)
            if self._evaluation.gaps:
                host.uncertain |= {path: task.at for path, file in host.settings.items() if file.at is task.at}
        for command in outline.starts:
            record_start(command, task, host)
        if task.module in file_modules.MODULES:
            is_applied = file_modules.apply(task, host)
        elif not outline.writes or (outline.has_links and task.module in COMMANDS):
            is_applied = False
        else:
            is_applied = broker_files.apply_other_module(task, host)
        if outline.has_links and not is_applied:
            self.unread.add(task.at.source.file)
        return is_applied

    def _addressed(self, address: str) -> str:
        """Return the inventory host that has an address, or else the address itself."""
        if address in self._inventory.hosts:
            return address
        with self._watching(EntryOutline(), "", []):
            hosts = self._state.hostvars.items()
            return next((host for host, variables in hosts if str(variables["ansible_host"]) == address), address)
        return address

    def _include(self, entry: Table, task: Task, frame: Frame) -> None:
        """Run the role or the task file that a task includes or imports."""
        is_dynamic = task.module.startswith("include_")
        if task.module != "include":
            self._evaluation.gaps += unlisted(task.arguments, task.module)
        if task.module in TASK_INCLUDES:
            return self._include_tasks(task, frame, is_dynamic=is_dynamic)
        if (role := self._loader.included_role(task, entry, frame)) is None:
            return self._missing_role(task.argument("name", "role"), frame)
        for part in role.files:
            stem = join(role.folder, f"{part}/{role.files[part]}")
            if not (self.repository.yaml_file(stem) or self.repository.children(stem)):
                self._evaluation.gaps.append(unsupported(task.arguments.at[f"{part}_from"]))
        if is_dynamic:
            self._loader.publish_imports_of(role, frame)
            self._loader.publish(role, task, default="no")
        # The parameters of the including role win over the variables of the include.
        parameters = (*frame.parameters, *(parent.parameters for parent in frame.roles[-1:]))
        return self._role(role, frame._replace(parameters=parameters, depth=frame.depth + 1))

    def _include_tasks(self, task: Task, frame: Frame, *, is_dynamic: bool) -> None:
        """Run the task file that a task names. If the name is partly unknown, run each possible file under a doubt."""
        name = task.argument("file", FREE_FORM)
        files = candidate_files(task, "tasks", name.value)
        if unknown := unknown_name(name.value):
            frame = frame._replace(doubt=name.with_value(unknown))
            # Files that are included by name are not alternatives for this include.
            files = [file for file in files if os.path.basename(file) not in name.source.text.text + name.source.file]
            files = [file for file in files if not os.path.basename(file).startswith("main.") and not task.doubt]
        elif not files and self.repository.broker_word.search(name.source.file + name.value) and self._runs(frame):
            self.repository.report(name.problem(phrase("task-file-missing"), "correct its path"))
        if task.module == "include":
            frame = frame._replace(parameters=(*frame.parameters, task.arguments))
        for file in files:
            if is_dynamic:
                self._loader.publish_imports(self.repository.document(file), frame)
            self._tasks(self.repository.document(file), frame)


@dataclass
class _Progress:
    """The course of one play on one host."""

    #: Whether a task of a role has run, and whether the role is complete, by its identity.
    started: dict[object, Outcome] = field(default_factory=dict)
    completed: dict[object, Outcome] = field(default_factory=dict)
    #: Whether `meta` has ended a role, or the play (None).
    ended: dict[AnsibleRole | None, Outcome] = field(default_factory=dict)
    visits: Counter[int] = field(default_factory=Counter)


def keyword_gaps(entry: Table, section: str, keys: Sequence[str] | None = None) -> list[UnreadVariables]:
    """Return the gaps among the keywords of an entry."""
    gaps = []
    for key in allow_lists("ansible")[section].gaps(entry if keys is None else keys):
        value = entry[key]
        is_off = (
            key in ("check_mode", "delegate_facts")
            and isinstance(value, Scalar)
            and value.value.lower() in ("false", "no")
        )
        if not is_off:
            gaps.append(unsupported(entry.at[key]))
    for defaults in as_list(entry.get("module_defaults")):
        if not isinstance(defaults, Mapping):
            gaps.append(unsupported(entry.at["module_defaults"]))
    return gaps


def task_gaps(entry: Table, call: TaskCall) -> list[UnreadVariables]:
    """Return the gaps among the keywords of a task."""
    keywords = [key for key in entry if allow_lists("ansible")["task"].find(key)]
    gaps = [*map(unsupported, call.unlisted), *keyword_gaps(entry, "task", keywords)]
    return [*gaps, *(gap for control in tables(entry.get("loop_control")) for gap in unlisted(control, "loop_control"))]


def rounds_of(entry: Table, task: Task, frame: Frame) -> Iterator[Frame]:
    """Yield a frame for each item of a task's loop."""
    if (key := loop_key(entry)) is None:
        yield frame
        return
    items, control = loop_items(entry, key, task), entry.table("loop_control")
    for index, item in enumerate(items if isinstance(items, list) else [items]):
        values = {
            control.string("loop_var") or "item": EvaluatedValue(item),
            control.string("index_var"): EvaluatedValue(index),
        }
        may_skip = isinstance(item, UnknownTemplateValue) and key != "with_first_found"
        doubt = entry.at[key].with_value(item.name) if may_skip else frame.doubt
        yield frame._replace(parameters=(*frame.parameters, values), doubt=doubt)


class RoleLoader:
    """The roles of one run. `folders` are those of the roles that it has loaded."""

    def __init__(self, repository: AnsibleRepository, outlines: EntryOutlines, state: VariableState) -> None:
        self.folders: set[str] = set()
        self._repository = repository
        self._outlines = outlines
        self._state = state
        self._roles: dict[tuple[object, ...], AnsibleRole] = {}

    def listed_roles(self, entries: Value, frame: Frame) -> list[AnsibleRole | tuple[Scalar, Table]]:
        """Return the role of each entry, or the entry if the role is not in the repository."""
        roles: list[AnsibleRole | tuple[Scalar, Table]] = []
        for written, entry in role_entries(entries):
            name = written
            if "{" in written.value:
                name = written.with_value(self._state.variables(frame).text(written))
            folder = self._repository.role(name, frame.folders)
            key = id(written), folder
            if folder and (frame.roles or key not in self._roles):
                self._roles[key] = self.load_role(name, folder, entry, {}, frame)
            if folder:
                roles.append(self._roles[key])
            else:
                roles.append((name, entry))
        return roles

    def load_role(self, name: Scalar, folder: str, entry: Table, files: dict[str, str], frame: Frame) -> AnsibleRole:
        """Read a role and its dependencies."""
        self._state.enter(frame.depth)
        self.folders.add(folder)
        meta = role_meta(self._repository, folder)
        stems = (join(folder, f"{part}/{files.get(part, 'main')}") for part in ("defaults", "vars"))
        defaults, variables = (
            self._repository.variables(self._repository.first([f"{stem}.yml"]) or stem) for stem in stems
        )
        allows_duplicates = to_bool(meta.string("allow_duplicates"))
        role = AnsibleRole(
            name,
            folder,
            entry,
            files,
            meta,
            defaults,
            variables,
            dependencies=(),
            missing=(),
            is_included=False,
            allows_duplicates=allows_duplicates,
        )
        inner = frame._replace(folders=inside(folder, frame.folders), roles=(*frame.roles, role), depth=frame.depth + 2)
        listed = self.listed_roles(meta.get("dependencies"), inner)
        role.dependencies = [other for other in listed if isinstance(other, AnsibleRole)]
        role.missing = [other for other in listed if not isinstance(other, AnsibleRole)]
        return role

    def included_role(self, task: Task, entry: Table, frame: Frame) -> AnsibleRole | None:
        """Return the role that a task includes or imports, or None if it is not in the repository."""
        name = task.argument("name", "role")
        if not (folder := self._repository.role(name, frame.folders)):
            return None
        files = {part: file for part in PARTS if (file := task.argument(f"{part}_from").value)}
        key = id(task.arguments), id(entry), folder, *files.items()
        if key not in self._roles:
            keywords = Table()
            keywords.update(vars=entry.get("vars"))
            self._roles[key] = role = self.load_role(name, folder, keywords, files, frame)
            role.is_included = True
            role.allows_duplicates = to_bool(task.argument("allow_duplicates", default="yes").value)
        return self._roles[key]

    def part(self, role: AnsibleRole, part: str) -> Value:
        """Return the tasks or the handlers of a role."""
        file = self._repository.yaml_file(join(role.folder, f"{part}/{role.files.get(part, 'main')}"))
        return self._repository.document(file) if file else None

    def publish_imports(self, entries: Value, frame: Frame) -> None:
        """Expose to the play the variables of the roles that these tasks import, as Ansible does at load time."""
        self._state.enter(frame.depth)
        for call, folders in self._outlines.imported_roles(entries, frame.folders):
            inner = frame._replace(folders=folders, depth=frame.depth + 2)
            task = self._state.task(call, inner)
            if role := self.included_role(task, _NO_KEYWORDS, inner):
                self.publish_imports_of(role, inner)
                self.publish(role, task, default="yes")

    def publish_imports_of(self, role: AnsibleRole, frame: Frame) -> None:
        """Expose to the play the variables of the roles that a role and its dependencies import."""
        frame = frame._replace(folders=inside(role.folder, frame.folders))
        for dependency in role.dependencies:
            self.publish_imports_of(dependency, frame)
        if self._outlines.role(role.folder, frame.folders, role.files).total.steers:
            self.publish_imports(self.part(role, "tasks"), frame)

    def publish(self, role: AnsibleRole, task: Task, default: str) -> None:
        """Expose to the play the variables of an included or imported role, if it is public."""
        if to_bool(task.argument("public", default=default).value):
            self._state.public.append(role)
            if role.exported or role.defaults or role.needed_defaults:
                self._state.shared[id(task.at)] = task.at

"""Finds the scripts, Make targets and playbooks that stop one link before they start another.

A repository may declare replication from A to B, and also from B to A for a failback. The two links look like a loop,
but a runbook that deletes one before it applies the other suggests that they never run together. The search reads the
text and evaluates nothing, so a result casts doubt on a loop and proves nothing.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.formats.compose.build_commands import constants, substitute
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.printed_text import without_printed
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of, join, text_at
from momlint.source.yaml_values import parse_values

_PROGRAM = r"\b(?:kubectl|oc|curl|k8s\w*|uri)\b"
#: A Compose command. Its groups are the options before the action, the action and the arguments.
_COMPOSE = re.compile(r"\b(?:docker|podman)[ -]compose\b(.*?) (up|start|restart|stop|down|rm|kill)\b([^|>]*)")
#: The part of a command that stops a link, such as ``delete``, ``/pause``, ``--replicas=0`` or ``state: absent``.
_STOPPING = re.compile(
    r"\bdelete\b|\bDELETE\b|-XDELETE|/(?:pause|stop)\b|\breplicas\W+(?:value\W+)?0\b"
    r"|\bstate\W+(?:value\W+)?(?:absent|stopped|paused)\b|\bpause\W+(?:value\W+)?true\b"
)
_STARTING = re.compile(r"\b(?:apply|create|replace|scale|patch|POST|PUT|k8s\w*)\b|-XP|/resume\b| -d |--data")
#: Separates the parts of a file that run on their own: functions, branches and Make targets.
_BOUNDARY = re.compile(r"^\s*(?:function [\w-]+|[\w-]+ *\(\)|else\b|elif\b|\}\s*$)|^[\w.%/ -]+:(?!=)")
_SEPARATOR = re.compile(r"---(?:\s|$)")
_TASK_LISTS = ("pre_tasks", "tasks", "post_tasks", "block", "steps", "script")


class Declaration(NamedTuple):
    """The file that declares a link, and the name of the resource, connector or Compose service that holds it."""

    file: str
    name: str
    #: The number of ``---`` lines before it.
    document: int = 0
    #: The Compose file and the profiles of a service.
    project: str = ""
    profiles: tuple[str, ...] = ()


class RunbookStep(NamedTuple):
    """A command or task that stops or starts whatever its text names."""

    at: Scalar
    stops: bool


class SwitchOver(NamedTuple):
    """Two links, and the step that stops the first before the second starts."""

    stopped: Declaration
    started: Declaration
    stop: Scalar


def declaration_at(file: str, line: int, access: Access) -> Declaration | None:
    """Return the named YAML or JSON document that holds a line."""
    if not file.endswith((".yaml", ".yml", ".json")):
        return None
    source, name = open_source(file, access), ""
    for document in _documents(source):
        if isinstance(document, Table) and document and next(iter(document.at.values())).span.start.line <= line:
            name = text_at(document, "metadata", "name") or text_at(document, "name")
    number = sum(bool(_SEPARATOR.match(text)) for text in source.text.lines[:line])
    return Declaration(file, name, number) if name else None


def service_with(file: str, projects: Iterable[str], access: Access) -> Declaration | None:
    """Return the only service of some Compose files that mounts a replicator's properties file.

    A broker that a script stops usually comes back with its links, so no other configuration file counts.
    """
    if not file.endswith(".properties"):
        return None
    declarations = set()
    for project in projects:
        for document in _documents(open_source(project, access)):
            services = document.get("services") if isinstance(document, Table) else None
            if not isinstance(services, Table):
                continue
            for name, service in services.items():
                if isinstance(service, Table) and _mounts(service, file, project):
                    profiles = tuple(_flattened(service.get("profiles")).split())
                    declarations.add(Declaration(file, name, project=project, profiles=profiles))
    return declarations.pop() if len(declarations) == 1 else None


def _mounts(service: Table, file: str, project: str) -> bool:
    paths = re.findall(r"[\w./-]+", _flattened(service.get("volumes")))
    return any(os.path.abspath(join(folder_of(project), path)) == os.path.abspath(file) for path in paths)


def without_declaration(link: Declaration, access: Access) -> bytes:
    """Return the file of a link with empty lines in place of its document."""
    lines, number = [], 0
    for line in open_source(link.file, access).text.lines:
        is_separator = _SEPARATOR.match(line) is not None
        if is_separator:
            number += 1
        lines.append(line if is_separator or number != link.document else "")
    return "\n".join(lines).encode(errors="replace")


def switch_over(links: Collection[Declaration], access: Access) -> SwitchOver | None:
    """Return the step that stops one of the `links` before another one starts.

    A pair of links does not count if any procedure leaves both running.
    """
    switch_overs: dict[frozenset[Declaration], SwitchOver] = {}
    together: set[frozenset[Declaration]] = set()
    started: set[Declaration] = set()
    for file in files_matching(f"{_PROGRAM}|[Kk]ustomization|[ -]compose ", min(links).file, access):
        for steps in _procedures(open_source(file, access)):
            stopped: dict[Declaration, Scalar] = {}
            running: set[Declaration] = set()
            for step in steps:
                named = _named(step.at, links)
                for link in named:
                    if step.stops:
                        stopped[link] = step.at
                        running.discard(link)
                        continue
                    stopped.pop(link, None)
                    together.update(frozenset((link, other)) for other in running)
                    running.add(link)
                    started.add(link)
                    for other, stop in stopped.items():
                        switch_overs.setdefault(frozenset((link, other)), SwitchOver(other, link, stop))
    # Unless commands select each service, a plain `docker compose up` starts those without a profile.
    defaults = {link for link in links if link.project and not link.profiles}
    together.update(
        pair
        for pair in switch_overs
        if pair <= defaults and not pair <= started and len({link.project for link in pair}) == 1
    )
    return next((steps for pair, steps in switch_overs.items() if pair not in together), None)


def _named(step: Scalar, links: Collection[Declaration]) -> list[Declaration]:
    """Return the links that a step names by their file or one of its folders, or else by their name."""
    if command := _COMPOSE.search(step.value):
        return sorted(link for link in links if link.project and _selects(command, link))
    # A namespace or a cluster may be named like a link.
    text = re.sub(r"(?:\s-n|namespace|context)[ =:]+\S+", " ", step.value)
    words = re.findall(r"[\w./-]+", re.sub(r"(?:\$\{[^{}]*\}|\{\{[^{}]*\}\})/", " ", text))
    folders = [join(folder_of(step.source.file), base) for base in ("", "files", "../files", "../templates", "..")]
    paths = {os.path.abspath(join(folder, word)) for folder in folders for word in words}
    by_file = [link for link in links if os.path.abspath(link.file) in paths]
    applied = re.findall(r"""\s(?:-[Rr]?f|-k|--filename|--kustomize)[ =]["']?(?:\$\{\w+\}/)?([\w./-]+)""", text)
    prefixes = tuple(os.path.join(os.path.abspath(join(folders[0], path)), "") for path in applied)
    by_folder = [link for link in links if os.path.abspath(link.file).startswith(prefixes)]
    if by_file or applied:
        return sorted({*by_file, *by_folder})
    names = {part for word in words if not word.endswith((".yaml", ".yml", ".json")) for part in word.split("/")}
    return sorted(link for link in links if link.name in names)


def _selects(command: re.Match[str], service: Declaration) -> bool:
    """Return whether a Compose command acts on a service."""
    files = {os.path.basename(path) for path in re.findall(r"""(?:-f|--file)[ =]["']?([^\s"']+)""", command[1])}
    if os.path.basename(service.project) not in (files or MAIN_NAMES):
        return False
    if names := re.findall(r"""(?<!\S)["']?([A-Za-z][\w.-]*)""", command[3]):
        return service.name in names
    before_action = command.string[: command.start(2)]
    return not service.profiles or not {*service.profiles, "*"}.isdisjoint(re.findall(r"[\w*-]+", before_action))


def _procedures(source: PackagingFile) -> Iterator[Sequence[RunbookStep]]:
    """Yield the steps of each part of a file that runs on its own."""
    if not source.file.endswith((".yml", ".yaml")):
        yield from _script_procedures(source.whole())
        return
    for document in _documents(source):
        if os.path.basename(source.file).startswith("kustomization.") and isinstance(document, Table):
            entries = document.get("resources")
            paths = [entry for entry in entries if isinstance(entry, Scalar)] if isinstance(entries, list) else []
            yield [RunbookStep(path.with_value(f" -f {path.value}"), stops=False) for path in paths]
        elif isinstance(document, Table):
            jobs = document.get("jobs", document)
            if isinstance(jobs, Table):
                yield from ([*_tasks(job)] for job in jobs.values())
        else:
            yield [*_tasks(document)]


def _script_procedures(script: Scalar) -> Iterator[Sequence[RunbookStep]]:
    code = without_printed(script.source.file, script.value)
    code = re.sub(r"[\\`]\r?\n", lambda match: " " * len(match[0]), code)
    variables = constants(code)
    steps: list[RunbookStep] = []
    for line in re.finditer(r".+", code):
        for number, branch in enumerate(line[0].split(";;")):
            if number or _BOUNDARY.match(branch):
                yield steps
                steps = []
            is_whole_file = script.start == 0
            at = Scalar("", script.source, line.end() - len(line[0].lstrip()), line.end()) if is_whole_file else script
            for command in re.split(r"&&|;", substitute(branch[:2000], variables)):
                steps += _step(at.with_value(command))
    yield steps


def _tasks(value: Value) -> Iterator[RunbookStep]:
    """Yield the steps of a playbook, a list of tasks or a CI job."""
    if isinstance(value, list):
        for item in value:
            yield from _tasks(item)
    elif isinstance(value, Scalar):
        for steps in _script_procedures(value):
            yield from steps
    elif isinstance(value, Table):
        for key, item in value.items():
            module = key.rpartition(".")[2]
            if key in _TASK_LISTS or module in ("shell", "command", "cmd", "run"):
                yield from _tasks(item)
            elif re.fullmatch(r"k8s(?:_scale|_json_patch)?|uri", module):
                yield from _step(value.at[key].with_value(f"{module} {_flattened(item)}"))


def _step(command: Scalar) -> Iterator[RunbookStep]:
    if compose := _COMPOSE.search(command.value):
        yield RunbookStep(command, stops=compose[2] not in ("up", "start", "restart"))
    elif re.search(_PROGRAM, command.value, re.IGNORECASE) and "--dry-run" not in command.value:
        if _STOPPING.search(command.value):
            yield RunbookStep(command, stops=True)
        elif _STARTING.search(command.value):
            yield RunbookStep(command, stops=False)


def _flattened(value: Value) -> str:
    if isinstance(value, Table):
        return " ".join(f"{key}: {_flattened(item)}" for key, item in value.items())
    return " ".join(map(_flattened, value)) if isinstance(value, list) else text_at(value)


def _documents(source: PackagingFile) -> list[Value]:
    with contextlib.suppress(Invalid):  # A template shows no order, so the loop stays an error.
        return parse_values(source)
    return []

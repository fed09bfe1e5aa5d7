"""Finds the broker files that a module may change in a way that momlint does not evaluate."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible.broker_files import included_paths, is_read, product_of
from momlint.readers.formats.ansible.model import ManagedHost, Task
from momlint.readers.formats.ansible.task_syntax import COMMANDS, FREE_FORM, path_arguments
from momlint.readers.formats.filesystem import below, container_path
from momlint.source.jinja.filters import flatten

_DESTINATIONS = ("dest", "path", "destination", "destfile", "file")


def apply(task: Task, host: ManagedHost) -> bool:
    """Record what an unlisted module or a command may change. Return whether that concerns a broker."""
    if task.repository.broker_word.search(task.module):
        task.repository.report(not_evaluated(task))
        return True
    if destination := task.argument(*_DESTINATIONS).value:
        source = posixpath.basename(task.argument("url", "src").value)
        return write_unknown(task, host, destination, posixpath.join(destination, source), is_tree=True)
    if task.module in COMMANDS:
        command = task.argument("cmd", FREE_FORM).value or " ".join(_texts(task, "argv"))
    else:
        command = "\n".join(f"- {text}" for name in path_arguments(task.arguments) for text in _texts(task, name))
    chdir = re.search(r"\bchdir=(\S+)", command)
    folder = chdir[1] if chdir else task.argument("chdir").value
    paths = [posixpath.join(folder, word) for word in _operands(task, command)]
    return write_unknown(task, host, *(path for path in paths if path.startswith(("/", "${"))))


def not_evaluated(task: Task) -> Problem:
    """Return the gap of a task that changes a broker in an unknown way."""
    return task.at.problem(phrase("task-not-evaluated", module=task.module), "write the whole file with `template`")


def write_unknown(task: Task, host: ManagedHost, *paths: str, is_tree: bool = False) -> bool:
    """Record that files or folders get unknown content. With `is_tree`, that includes all folders below them."""
    products, changed = task.repository.products, set()
    for path in (host_path(path) for path in paths):
        host.ignored.add(path)
        if product_of(path, "", products) or is_read(path, host):
            changed.add(path)
        elif host.is_configured or host.expected:
            fragments = [path]
            if task.repository.broker_word.fullmatch(posixpath.basename(path)):
                fragments.append(f"{path}/conf.d")
            changed.update(folder for folder in fragments if product_of(f"{folder}/any.conf", "", products))
            for known in (*host.files, *included_paths((host.expected | host.files).values())):
                if (rest := below(known, path)) and (is_tree or "/" not in rest):
                    changed.add(known)
    host.unknown.update(dict.fromkeys(sorted(changed), not_evaluated(task)))
    return bool(changed)


def host_path(path: str) -> str:
    """Return the normalised path on a host. An unknown part becomes an ordinary name."""
    return container_path("/", re.sub(r"[${}]", "_", path))


def _texts(task: Task, name: str) -> list[str]:
    return [item for item in flatten([task.variables.evaluate(task.arguments.get(name))]) if isinstance(item, str)]


def _operands(task: Task, script: str) -> Iterator[str]:
    """Yield the words of a shell script that may name a file which it changes."""
    script = re.sub(r"\b(?:creates|removes|chdir)=\S+|\\\n", " ", script)
    for command in re.split(r"[;|&\n(`]", script):
        words = [word for word in re.findall(r"""[^\s"'=<>),]+""", command) if word != "sudo"]
        program = posixpath.basename(words[0]) if words else ""
        is_harmless = allow_lists("ansible")["program"].find(program) or task.repository.broker_word.search(program)
        if is_harmless:  # Only its output redirections write files.
            yield from re.findall(r""">\s*["']?([^\s"']+)""", command)
        else:
            yield from words[1:]

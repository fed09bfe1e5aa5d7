"""Evaluates one command line, and records the files that it reads and writes.

`overlay` turns the written files into mounts above the service's own, so the product's reader sees the script's result.
In `written`, None stands for a removed file.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.base.progress import announce
from momlint.findings import Problem
from momlint.readers.formats.filesystem import ContainerFiles, Mount, below, container_path, exists
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.scripts.leftovers import copied_file
from momlint.readers.formats.scripts.shell.expansion import ARGUMENT
from momlint.readers.formats.scripts.shell.interpreter import Interpreter
from momlint.readers.formats.scripts.shell.state import Disk, Shell, ShellState
from momlint.readers.formats.scripts.shell.strings import Str, visible
from momlint.readers.formats.scripts.shell.syntax import Status
from momlint.source.decoding import Text
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, PackagingFile, Scalar, folder_of, join

#: Where a script sees the checked folder, so that results do not depend on its real location.
ROOT = "/repository"


class ScriptRun(NamedTuple):
    """The result of an evaluation. If it stopped at a `problem`, the shell holds no calls and no written files."""

    shell: Shell
    start: ShellState
    word_count: int
    status: Status
    problem: Problem | None = None


def run_command(
    words: Sequence[Str],
    state: ShellState,
    disk: Disk,
    at: Str,
    given: Mapping[str, str],
    *,
    ignores_defaults: bool = False,
) -> ScriptRun:
    """Evaluate a command line. `given` holds the values from momlint's command line."""
    shell = Interpreter(state, disk, words[0] if words else at, given)
    announce("evaluating a script", shell.at.pieces[0].source.file)
    shell.ignores_defaults = ignores_defaults
    try:
        return ScriptRun(shell, state, len(words), shell.start(words))
    except Invalid as error:
        shell.state, shell.calls = state, []
        help_ = "correct the script, or check the configuration that it produces instead"
        problem = replace(error.problem, message=phrase("script-not-evaluated", why=error), help=help_)
        return ScriptRun(shell, state, len(words), None, problem)


def repository_disk(at: Scalar, access: Access, products: Products) -> tuple[Disk, str]:
    """Return the repository's files, and the path of the script that `at` is in. The disk starts in its folder."""
    file = at.source.file
    relative = os.path.relpath(file, access.root_for(file)).replace(os.sep, "/")
    root = join(folder_of(file), "../" * relative.count("/"))
    path = container_path(ROOT, relative)
    folders = [str(folder) for folder in PurePosixPath(path).parents][:-1]
    return Disk(ContainerFiles([Mount(ROOT, at, root)], folders[0], access), products, folders), path


def unfinished(run: ScriptRun) -> Iterator[Problem]:
    """Report why the evaluation may have missed a part of a script."""
    if run.shell.abort and run.status is False:
        message = phrase("script-stops")
        yield run.shell.abort.scalar().problem(message, "pass the missing values with `--var NAME=VALUE`")
    for call in run.shell.calls:
        if call.state.functions and f"${{{ARGUMENT}1}}" in call.words[0].text:
            message = phrase("function-from-arguments")
            yield call.words[0].scalar().problem(message, "call the script from another script in the repository")


def record_inputs(project: Project, run: ScriptRun, used: Iterable[Str]) -> None:
    """Add the files that a run read to a project. It covers the scripts and the sources of the `used` texts.

    A config that the script only tests or copies remains an ordinary config, which `fix` may edit.
    """
    texts, may_be_config = run.shell.disk.texts, run.shell.products.may_be_config
    covered = texts.keys() & {*files_in([*run.shell.scripts, *used])}
    project.covers |= covered
    project.texts.update((name, text) for name, text in texts.items() if name in covered or not may_be_config(name))


def overlay(
    project: Project,
    service: Service,
    base: ContainerFiles,
    written: Mapping[str, Str | None],
    folder: str,
    products: Products,
) -> None:
    """Give a service the `written` files on top of `base`, and the working directory `folder`."""
    if folder != "/":
        service.container = service.container._replace(working_dir=folder)
    container = service.container
    written = {visible(path): content for path, content in written.items()}
    mounts = [_register_written_file(project, service, base, path, content) for path, content in written.items()]
    mounts.sort(key=lambda mount: written[mount.target] is None)  # A removed folder does not hide a file written later.
    service.files = ContainerFiles([*mounts, *base.mounts], folder, base.access)
    if not written:
        return
    filled = {mount.target for mount in mounts if mount.name}
    sources = {*files_in(content for content in written.values() if content)}

    def is_template(path: str) -> bool:
        # A config that is copied to an unknown folder of the image is replaced by that copy.
        is_installed = any(
            "${" in target and posixpath.basename(target) == posixpath.basename(path) for target in filled
        )
        found = None if path.endswith(products.suffixes) and not is_installed else base.find(path)
        return found is not None and found[1] in sources

    configs = [path for path in filled if products.may_be_config(path)]
    service.container = container._replace(
        paths=sorted(filled.union(path for path in container.paths if path not in written and not is_template(path))),
        opaque=[opaque for opaque in container.opaque if all(below(path, opaque.value) is None for path in configs)],
        edited={
            **{path: at for path, at in container.edited.items() if path not in written},
            **{
                path: content.doubt.scalar().sourced() for path, content in written.items() if content and content.doubt
            },
        },
    )


def moved(written: Mapping[str, Str | None], source: str, target: str) -> dict[str, Str | None]:
    """Return the files at or below `source`, as they appear where `source` is mounted at `target`."""
    inside = ((below(path, source), content) for path, content in written.items())
    return {f"{target.rstrip('/')}/{rest}".rstrip("/"): content for rest, content in inside if rest is not None}


def files_in(contents: Iterable[Str]) -> Iterator[str]:
    """Yield the names of the files from which texts were built."""
    return (piece.source.file for content in contents for piece in content.pieces if piece.text)


def _register_written_file(
    project: Project, service: Service, base: ContainerFiles, path: str, content: Str | None
) -> Mount:
    """Record in `project` where each part of a written file comes from. Return the file as a mount."""
    owner = Scalar.of(service.container.service)
    if content is None:
        return Mount(path, owner)
    if content.doubt and not (content.value.strip() and path.endswith((".conf", ".properties"))):
        # Unlike a list of settings, a part of an XML or JSON document cannot be read.
        return Mount(path, owner, unknown=phrase("written-by-command"))
    if (original := copied_file(content)) and exists(base.access, original):
        return Mount(path, owner, original)
    first = content.pieces[0]
    builder = TextBuilder(Scalar("", first.source, first.start, first.start))
    for piece in content.pieces:
        text = visible(piece.text)
        at = Scalar(text, piece.source, piece.start, piece.end, piece.source.text.text[piece.start : piece.end])
        if len(text) == piece.end - piece.start:
            builder.copy(at)
        else:
            builder.add(text, at)
    name = f"{project.file}#{service.name}{path}"
    file, project.origins[name] = builder.build(name)
    text = file.data.decode()
    return Mount(path, owner, name, PackagingFile(name, Text(text), folder_of(project.file)).whole())

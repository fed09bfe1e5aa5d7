"""Reads stand-alone shell scripts. Each script that no other script runs is one project.

The project holds the brokers that the script launches, and its set-ups. A script that defines no links may still
describe stores, such as queues or streams. A Makefile, CI job, playbook or distant script that starts it with other
values adds a variant.

A script may also be the start command of a broker's image, which a Dockerfile beside or above it builds. Nothing in the
repository starts such a container, so its environment is unknown. `image_project` reads that case.
"""

from __future__ import annotations

import contextlib
import os
import posixpath
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.base.screening import NameTest, read_if_matching
from momlint.base.tracing import reusable
from momlint.findings import Problem
from momlint.readers.formats import unread
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.compose.build_commands import constants, substitute
from momlint.readers.formats.compose.dockerfile import is_dockerfile
from momlint.readers.formats.compose.images import BuiltImage, add_built_image, build_image
from momlint.readers.formats.compose.sources import Sources
from momlint.readers.formats.compose.start_commands import assigned_in, exported_by, words_of
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles, listing, names_in, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.printed_text import without_printed
from momlint.readers.formats.scripts import SUFFIXES, api_calls, concerns_brokers, detect, writes_links
from momlint.readers.formats.scripts.certainty import for_one_machine, open_guards, shared_subcommand, undecided
from momlint.readers.formats.scripts.launches import BrokerLaunch, launches, other_containers
from momlint.readers.formats.scripts.leftovers import (
    is_copied_config,
    unread_calls,
    unread_files,
    written_compose_files,
)
from momlint.readers.formats.scripts.runs import ScriptRun, record_inputs, repository_disk, run_command, unfinished
from momlint.readers.formats.scripts.shell.expansion import ARGUMENT
from momlint.readers.formats.scripts.shell.instances import created_config
from momlint.readers.formats.scripts.shell.state import ProgramCall, ShellState, Variable
from momlint.readers.formats.scripts.shell.strings import MAX_CHARACTERS, Str
from momlint.readers.formats.setups import Setup
from momlint.source.decoding import Text, decode
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join, table_of

#: The number of other starts that are checked for one script.
_MAX_STARTS = 16
_SET_VARIABLE = "set the script's variable with `--var NAME=VALUE`, or its first argument with `--var ARG1=VALUE`"
_IS_RUNNING = re.compile(r"(?:docker|podman) (?:container )?(?:ps|inspect|ls|start)|pgrep")

#: The text before a command: a key such as ``run:``, then variables and a shell.
_PREFIX = re.compile(
    r"""[\s@-]*+(?:"?[\w.-]+"?: +|ExecStart=|sh +)?["']?(?:\w+=\S* +)*(?:\S*\b(?:ba)?sh +(?:-\w+ +)*)?"""
)


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return the projects of the scripts. `variables` are their environment."""
    scripts = sorted({*files, *_callers(files, access, products)})
    projects = {file: project for file in scripts if (project := _project(file, access, variables, products))}
    for file in scripts:
        if file in projects:
            for called in _called(projects[file], projects):
                projects.pop(called, None)
    covered = {file for project in projects.values() for file in project.covers}
    for file in scripts:
        is_unread = bool(projects[file].problems) if file in projects else file not in covered
        if is_unread and writes_links(access.read(file), products) and (built := image_project(file, access, products)):
            projects[file] = built
    return [variant for project in projects.values() for variant in _variants(project, access, variables, products)]


def _called(caller: Project, projects: Mapping[str, Project]) -> set[str]:
    """Return the other scripts that a script's project accounts for."""
    with_stores = (file for file in caller.texts if file in projects and not projects[file].has_links)
    return {*caller.covers, *with_stores} - {caller.file}


def _variants(default: Project, access: Access, variables: Mapping[str, str], products: Products) -> Iterator[Project]:
    """Yield a script's project, and one for each other set of values with which the repository starts the script."""
    yield default
    text, seen = default.texts[default.file], [dict(variables)]
    if not default.configures_links:
        return
    for caller, passed in starts_of(default.file, text.text, access):
        if (values := passed | dict(variables)) in seen:
            continue
        if len(seen) > _MAX_STARTS:
            at = Scalar("", PackagingFile(default.file, text, folder_of(default.file)))
            default.problems.append(at.problem(phrase("too-many-starts", limit=_MAX_STARTS), _SET_VARIABLE))
            return
        seen.append(values)
        if project := _project(default.file, access, values, products):
            project.variant = os.path.basename(caller) + (f"-{len(seen) - 1}" if len(seen) > 2 else "")
            project.texts.setdefault(caller, decode(access.read(caller))[0])
            yield project


def _callers(files: Sequence[str], access: Access, products: Products) -> Iterator[str]:
    """Yield the scripts that mention no broker, but name one of `files` in the same folder or one level below."""
    wanted: dict[str, set[str]] = {}
    for file in files:
        for folder in (folder_of(file), join(folder_of(file), os.pardir)):
            wanted.setdefault(folder, set()).add(os.path.basename(file))
    for folder, names in wanted.items():
        siblings = names_in(folder, _is_script) if access.has(folder) else []
        for file in (join(folder, sibling) for sibling in siblings):
            # Discovery reports a script that cannot be read.
            with contextlib.suppress(OSError):
                data = read_if_matching("|".join(map(re.escape, sorted(names))), file, access)
                if data is not None and not detect(file, data, products):
                    yield file


def run_script(
    at: Scalar,
    access: Access,
    variables: Mapping[str, str],
    products: Products,
    *,
    ignores_defaults: bool = False,
    code: Str | None = None,
) -> ScriptRun:
    """Evaluate the script that `at` is in, or the `code` from that file, as if a user started it in its folder."""
    start = Str.of(at)
    disk, path = repository_disk(at, access, products)
    environment = {name: Variable({"0": start.with_value(value)}, exported=True) for name, value in variables.items()}
    names = [f"{ARGUMENT}{number}" for number in range(1, 10)]
    count = max((number for number, name in enumerate(names, 1) if name in variables), default=1)
    arguments = [
        start.with_value(variables[name]) if name in variables else start.unknown(name) for name in names[:count]
    ]
    words, state = [start.with_value(path), *arguments], ShellState(environment, disk.files.working_dir)
    if code is not None:
        words = [start.with_value("bash"), start.with_value("-c"), code]
    return run_command(words, state, disk, start, variables, ignores_defaults=ignores_defaults)


def _project(file: str, access: Access, variables: Mapping[str, str], products: Products) -> Project | None:
    """Return a script's project, or None if it does nothing that momlint reads. `unread` still scans such a script."""
    return reusable(("script", file), partial(_evaluated, file, access, variables, products))


def _evaluated(file: str, access: Access, variables: Mapping[str, str], products: Products) -> Project | None:
    text = decode(access.read(file))[0]
    project, at = Project(file, texts={file: text}), Scalar("", PackagingFile(file, text, folder_of(file)))
    run = run_script(at, access, variables, products)
    problem = run.problem
    if len(text.text) > MAX_CHARACTERS:
        problem = Invalid(at, phrase("too-many-characters", limit=MAX_CHARACTERS)).problem
    if problem:
        record_inputs(project, run, ())
        project.problems.append(problem)
        return project if any(_may_link(name, text.text, products) for name, text in project.texts.items()) else None
    if run.shell.used_defaults:
        other = run_script(at, access, variables, products, ignores_defaults=True)
        project.problems += _optional_links(run, other)
        if project.problems:
            record_inputs(project, other, ())
    translation = api_calls.translate(run.shell)
    texts = (text.text, *(script.text for script in run.shell.scripts))
    may_link = any(concerns_brokers(code.encode("utf-8", "replace"), products) for code in texts)
    linked = _with_results(project, run, translation) if may_link or _has_links(translation.setups) else None
    result = linked or _without_links(file, text, run, translation.setups)
    clients = [*other_containers(result or project, run.shell.calls, run.shell.disk)]
    if clients:
        result = result or Project(file, texts={file: text})
        result.services += (replace(client, is_application=True) for client in clients)
    return result


def _has_links(setups: Sequence[Setup]) -> bool:
    return any(setup.api.has_links for setup in setups)


def _without_links(file: str, text: Text, run: ScriptRun, setups: Sequence[Setup]) -> Project | None:
    """Return the project of a script that only starts containers or describes stores, or None if it does neither."""
    shell, project = run.shell, Project(file, texts={file: text})
    project.setups = [*setups]
    started = launches(project, shell.calls, shell.disk)
    _add_services(project, [launch for launch in started if not launch.service.container.is_process])
    if not (project.setups or project.services):
        return None
    record_inputs(project, run, [word for call in shell.calls for word in call.words])
    project.rule_out_links()
    return project


def _optional_links(default: ScriptRun, other: ScriptRun) -> Iterator[Problem]:
    """Report the commands that create more links in the `other` run, whose options are unknown."""

    def place(call: ProgramCall) -> object:
        return call.words[0].pieces[0].source.file, call.words[0].pieces[0].start

    made = Counter(map(place, default.shell.calls))
    possible = Counter(map(place, other.shell.calls))
    optional = {place(call): call for call in api_calls.link_calls(other.shell) if open_guards(call)}
    for key, call in optional.items():
        if possible[key] > made[key]:
            yield call.words[0].scalar().problem(phrase("optional-link"), _SET_VARIABLE)


def _with_results(project: Project, run: ScriptRun, found: api_calls.Translation) -> Project | None:
    """Fill a project with the brokers, set-ups and problems of a run. Return None if the script adds nothing."""
    shell, text, products = run.shell, project.texts[project.file], run.shell.products
    started = [*launches(project, shell.calls, shell.disk)]
    for generator in products.scripts.generators:
        started += load(generator.launches)(project, shell, {launch.service.name for launch in started})
    configures = any(setup.api.has_links and not setup.is_auxiliary for setup in found.setups)
    if not any(launch.needed for launch in started):
        if not _has_links(found.setups) and not project.problems and not _is_self_contained(run, text.text):
            return None
        started = [
            launch
            for launch in started
            if launch.service.container.platform == "docker" or (configures and launch.service.shares_network is None)
        ]
    _add_services(project, started)
    is_list = not text.text.startswith("#!") and not project.file.endswith(SUFFIXES)
    project.setups = [*for_one_machine(found.setups)] if is_list else found.setups
    # The run has no link set-ups, brokers or problems, and the script is not known to be free of hidden links.
    if not (configures or started or project.problems or _is_self_contained(run, text.text)):
        return project  # `unread` still scans the script.
    # Report the calls and written files that may define links, but that nothing above has read.
    handled = (
        found.done
        | {id(launch.call) for launch in started}
        | {id(call) for call in shell.calls if created_config(call, products)}
    )
    used = [
        *found.inputs,
        *(content for launch in started for content in launch.written if not is_copied_config(content, products)),
    ]
    project.problems += unread_calls((call for call in shell.calls if id(call) not in handled), products)
    project.problems += unfinished(run)
    project.problems += unread_files(shell, {content.value for content in used})
    if configures:
        project.problems += written_compose_files(shell)
    record_inputs(project, run, [*used, *(word for call in shell.calls if id(call) in handled for word in call.words)])
    return project


def _is_self_contained(run: ScriptRun, text: str) -> bool:
    """Return whether a script calls broker tools, and has no functions, options or output that could hide links."""
    has_more = re.search(r"\w ?\(\)|\bfunction |getopts|\$#|<<", text)
    return run.shell.products.mentions_tool(text) and not has_more and run.shell.abort is None


def _may_link(file: str, text: str, products: Products) -> bool:
    return bool(
        re.search(products.scripts.set_up, text) or unread.find(file, text.encode("utf-8", "replace"), products)
    )


def _add_services(project: Project, started: Sequence[BrokerLaunch]) -> None:
    assumed = shared_subcommand([launch.call for launch in started])
    for launch in started:
        # A check for a running container only avoids starting it twice.
        guards = [guard for guard in open_guards(launch.call, assumed) if not _IS_RUNNING.search(guard.evidence)]
        if not guards:
            project.services.append(launch.service)
        elif launch.needed:
            project.problems.append(undecided(launch.call, guards[0]))


@NameTest
def _is_script(name: str) -> bool:
    return name.endswith(SUFFIXES)


def image_project(script: str, access: Access, products: Products) -> Project | None:
    """Return the container whose command is a script, if exactly one Dockerfile builds it."""
    at = Scalar("", open_source(script, access))
    projects = []
    for context, dockerfile in _dockerfiles(script, access):
        sources = Sources(access, products)
        section = table_of(context=at.with_value(context), dockerfile=at.with_value(dockerfile))
        image = build_image(Table([(at.with_value("build"), section)]), sources, {})
        if image.problems or not products.distributions.of_image(image.base):
            continue
        name = at.with_value(os.path.basename(os.path.abspath(join(folder_of(script), context))))
        container = Container(
            service=name.sourced(), image=image.base, entrypoint=(), command=(), environment={}, paths=(), opaque=()
        )
        empty = ContainerFiles([], "/", access)
        service = Service(name.value, container, empty, environment_known=False, unmanaged=True)
        project = Project(script, services=[service], texts={script: at.source.text, **sources.texts})
        if _runs(image, add_built_image(project, service, empty, image), script):
            projects.append(project)
    return projects[0] if len(projects) == 1 else None


def _dockerfiles(script: str, access: Access) -> Iterator[tuple[str, str]]:
    """Yield the folder, relative to a script, and the name of each Dockerfile that may copy the script."""
    for context in (os.curdir, os.pardir):
        folder = join(folder_of(script), context)
        if access.has(folder):
            yield from ((context, name) for name in listing(folder)[1] if is_dockerfile(name))


def _runs(image: BuiltImage, files: ContainerFiles, script: str) -> bool:
    """Return whether the command of an image names its copy of a script."""
    words = [word for argument in (*image.entrypoint, *image.command) for word in argument.value.split()]
    paths = (posixpath.join(folder, word) for word in words for folder in (image.working_dir, "/usr/local/bin"))
    copies = filter(None, map(files.find, map(posixpath.normpath, paths)))
    return any(os.path.abspath(file) == os.path.abspath(script) for _, file in copies)


def starts_of(file: str, text: str, access: Access) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each file that starts a script, with the arguments and the variables that it passes."""
    name, used = re.escape(os.path.basename(file)), set(re.findall(r"\w+", text))
    for caller, code in files_matching(name, file, access).items():
        if join("", caller) == join("", file):
            continue
        variables = constants(code)
        folders = [join(folder_of(caller), up) for up in ("", "..", "../..")]
        for command in re.split(r"&&|[;|\n]", re.sub(r"\\\r?\n", " ", without_printed(caller, code))):
            line = substitute(command[:2000], variables) if re.search(name, command) else ""
            match = re.search(rf"""(?<![^\s"'@=])((?:[^\s"'@=]*/)?{name})(?![^\s"'])((?:(?! #| \d?[<>]).)*)""", line)
            if match is None or not _PREFIX.fullmatch(line[: match.start()]):
                continue
            path = re.sub(r"^\$\{\w+\}/", "", match[1])
            if all(join(folder, path) != join("", file) for folder in folders):
                continue
            values = exported_by(caller, code, variables) | assigned_in(line[: match.start()])
            passed = {
                key: f"${{{key}}}" if re.search(r"\$|\{\{", values[key]) else values[key] for key in used & {*values}
            }
            passed |= {f"{ARGUMENT}{number}": word for number, word in enumerate(words_of(match[2].rstrip(", ")), 1)}
            if passed:
                yield caller, passed

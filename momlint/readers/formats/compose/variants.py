"""Loads a project again for each start command or env file that may give it other values.

A *selection* is one combination of Compose files. A *start* is one command or env file that runs a selection.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.readers.formats.compose.build_index import has_product_word
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.merging import merge
from momlint.readers.formats.compose.selection import FileSelection
from momlint.readers.formats.compose.sources import EXACT_INPUT
from momlint.readers.formats.compose.starts import ComposeCommand, commands_for, env_files_in
from momlint.readers.formats.filesystem import ContainerFiles, exists
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Service
from momlint.source.values import Invalid, join, table_of, walk

#: The number of further variants that one project may have.
MAX_VARIANTS = 32


def other_starts(selection: FileSelection, alternatives: Sequence[FileSelection]) -> Iterator[FileSelection]:
    """Yield the selection under each other start. `alternatives` are all selections with the same main file."""
    model = selection.model
    access, texts = model.sources.access, " ".join(text.text for text in model.sources.texts.values())
    if not model.services or not has_product_word(texts, model.sources.products):
        return
    used = {*re.findall(r"\w+", texts), "COMPOSE_PROFILES"}
    commands = [start for start in commands_for(selection.file, access) if _starts(start, selection, alternatives)]
    applied = {*model.sources.texts, *(file for start in commands for file in (*start.env_files, *start.loaded))}
    unapplied = (start for start in env_files_in(model.folder, access) if start.loaded[0] not in applied)
    seen = [ComposeCommand("", "", model.files)]
    for start in (*commands, *unapplied):
        # Without `COMPOSE_PROFILES`, all profiles are checked already.
        selects = "COMPOSE_PROFILES" in model.variables
        reduced = start._replace(
            name="",
            folder="",
            files=start.files or model.files,
            env_files=tuple(file for file in start.env_files if exists(access, file)),
            loaded=tuple(file for file in start.loaded if file != join(model.folder, ".env")),
            values={name: value for name, value in start.values.items() if name in used},
            profiles=start.profiles if selects else (),
            services=start.services if selects or start.build_arguments else (),
        )
        if reduced in seen:
            continue
        if len(seen) > MAX_VARIANTS:
            at = model.root.at["services"]
            model.problems.append(at.problem(phrase("too-many-starts", limit=MAX_VARIANTS), EXACT_INPUT))
            return
        seen.append(reduced)
        name = os.path.basename(reduced.env_files[0] if reduced.env_files else start.name)
        yield FileSelection(selection.file, "+".join(filter(None, (selection.variant, name))), _loaded(model, reduced))


def _starts(start: ComposeCommand, selection: FileSelection, alternatives: Sequence[FileSelection]) -> bool:
    """Return whether a command starts a selection.

    If no selection has exactly the command's files, the command starts the first selection with the same first file.
    """
    model = selection.model
    if not start.files:
        return start.folder == model.start and (start.files is None or not selection.variant)
    if any(other.model.files == start.files for other in alternatives):
        return model.files == start.files
    return selection is next((other for other in alternatives if other.model.files[0] == start.files[0]), None)


def _loaded(base: ComposeModel, start: ComposeCommand) -> ComposeModel:
    sources = base.sources
    model = ComposeModel(start.files or base.files, sources, base.overrides, base.start, start)
    if model.services:
        for file, text in sources.texts.items():
            model.sources.texts.setdefault(file, text)  # They select the same project when it is read again.
        try:
            _apply(model, start)
        except Invalid as error:
            model.problems.append(error.problem)
    return model


def _apply(model: ComposeModel, start: ComposeCommand) -> None:
    """Apply the options that select, scale and build services, and report those that are not evaluated."""
    services = model.services
    named = [services.table(name).get("profiles") for name in start.services if name in services]
    if not start.build_arguments and (profiles := [*start.profiles, *(profile.value for _, profile in walk(named))]):
        active = profiles if start.profiles else [model.variables.get("COMPOSE_PROFILES", ""), *profiles]
        model.variables["COMPOSE_PROFILES"] = "*" if any("$" in name for name in active) else ",".join(active)
    for name, count in start.scales.items():
        if name in services:
            services.table(name).put(services.at[name].with_value("scale"), services.at[name].with_value(count))
    for name in [name for name in start.services if name in services] or services:
        if start.build_arguments and (build := services.table(name).table("build")):
            arguments = {key: services.at[name].with_value(value) for key, value in start.build_arguments.items()}
            build["args"] = merge(build.table("args"), table_of(**arguments))
    for option in start.unlisted:
        model.sources.texts.setdefault(option.source.file, option.source.text)
        model.shared_problems.append(option.problem(phrase("key-not-evaluated", key=option.value[:80]), EXACT_INPUT))


def outline(services: Sequence[Service], products: Products) -> list[object]:
    """Return a summary of the brokers and of the services that can reach them. Equivalent variants have equal ones."""
    summary: list[object] = []
    for service in services:
        container = service.container
        words = [word.value for word in (*container.entrypoint, *container.command, *service.post_start)]
        if not has_product_word(" ".join((container.image, *words)), products) and "/api/" not in " ".join(words):
            is_tool = "curl" in " ".join((container.image, *words)) or any(word.endswith(".sh") for word in words)
            if not is_tool and products.broker_in(container, service.files) is None:
                continue
        mounts = service.files.mounts if isinstance(service.files, ContainerFiles) else ()
        summary += (
            (service.name, container.repository, words, service.published, service.bound, service.extra_hosts),
            {name: value.value for name, value in container.environment.items()},
            [(mount.target, mount.name, mount.content and mount.content.value) for mount in mounts],
            [{name: value.value for name, value in step.environment.items()} for step in service.build],
            sorted(host for hosts in service.networks.values() for host in hosts),
            sorted(problem.message for problem in service.problems),
        )
    return summary

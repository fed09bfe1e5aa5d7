"""Reads the router that a container runs, from its command line or from ``QDROUTERD_CONF``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Isolation
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import Token
from momlint.readers.formats.containers import Container, commands_of, program_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import MAX_FILES
from momlint.readers.products.container_files import is_predictable
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.executable_launch import Program, report_environment, start
from momlint.readers.products.qpid import QPID
from momlint.readers.products.qpid.model import router_of
from momlint.readers.products.qpid.reader import certificate_prerequisites, is_stock, read_router
from momlint.readers.products.qpid.syntax import parse
from momlint.readers.products.settings import add_text, open_config, report_unread
from momlint.source.files import File
from momlint.source.generated_text import embedded
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

_PROGRAM: Final = Program(
    QPID,
    ("qdrouterd", "skrouterd"),
    r"qdrouterd|skupper-router(?:-rhel\d+)?|qpid-dispatch(?:-router)?|amq-interconnect(?:-[\d.]+-openshift)?",
    (
        "/etc/qpid-dispatch/qdrouterd.conf",
        "/etc/skupper-router/skrouterd.conf",
        "/usr/local/etc/qpid-dispatch/qdrouterd.conf",
        "/usr/local/etc/skupper-router/skrouterd.conf",
    ),
    ("c", "config", "conf"),
    tool_arguments=("-h", "--help", "-v", "--version"),
)


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the router that a container runs, if it runs one."""
    commands = commands_of(container)
    # The image's start script reads the variables. The router itself does not.
    runs_script = not commands or program_of(commands[-1]).endswith(".sh")
    setting = container.environment.get("QDROUTERD_CONF") or container.environment.get("QDROUTERD_CONFIG_FILE")
    if runs_script and setting and setting.value:
        broker, numbers = _from_variable(setting, container, context)
        at = broker.at(container.service)
    elif startup := start(_PROGRAM, container, context):
        broker, numbers, at = startup.broker, [0] if startup.has_config else [], startup.at
    else:
        return None
    report_environment(broker, container, r"QDROUTERD_CONFIG_(?!FILE$)")
    sections = [section for number in numbers for section in parse(broker, number, context.variables)]
    read_router(broker, sections, context, at, is_final=is_predictable(container))
    if is_stock(container):
        broker.prerequisites += certificate_prerequisites(container, sections)
        if runs_script and setting and sections:
            broker.prerequisites.append(
                Prerequisite(broker.at(setting), "the image loads this configuration", is_met=True)
            )
    discovery = container.environment.get("QDROUTERD_AUTO_MESH_DISCOVERY")
    if runs_script and discovery and discovery.value:
        at = broker.at(discovery)
        if not broker.is_unknown(discovery.value, at, "mesh discovery"):
            application = context.variables.get("APPLICATION_NAME") if discovery.value.upper() == "QUERY" else None
            group = application or f"{container.service.file}:{container.service.span.start.line}"
            router_of(broker).mesh = Token(f"{context.variables.get('POD_NAMESPACE')}/{group}", at)
    return broker


def isolation(broker: BrokerBuilder, _container: Container) -> Isolation | None:
    """Describe replicas that connect neither to each other, nor to another router or a broker."""
    router = router_of(broker)
    if router.mesh or router.connectors:
        return None
    return Isolation("link them with `inter-router` connectors")


def _from_variable(setting: Sourced, container: Container, context: ReaderContext) -> tuple[BrokerBuilder, list[int]]:
    """Open the configuration that a variable holds or lists. Also return the numbers of the texts to parse."""
    if re.search(r"(?<![${])\{(?!\{)", setting.value):
        file, origin = embedded(f"{context.id}/QDROUTERD_CONF", Scalar.of(setting))
        broker, is_text = open_config("qpid", file, context)
        broker.origins[file.name] = origin
        return broker, [0] if is_text else []
    errors: dict[str, OSError | ValueError] = {}
    files = list(_listed_files(setting.value, container, context, errors))
    broker = BrokerBuilder("qpid", [], id=context.id)
    numbers = [number for file in files[:MAX_FILES] if (number := add_text(broker, file)) is not None]
    if len(files) > MAX_FILES:
        broker.incomplete(
            broker.at(setting),
            phrase("file-limit", limit=MAX_FILES),
            "check one file that holds the sections of them all",
        )
    for path, error in errors.items():
        report_unread(broker, broker.at(setting), path, error)
    for path, command in container.edited.items():
        if path.endswith(QPID.suffixes):
            message = phrase("start-command-changes-router")
            broker.incomplete(
                broker.at(command), message, "copy the finished file from a running container, and check that file"
            )
    return broker, numbers


def _listed_files(
    paths: str, container: Container, context: ReaderContext, errors: dict[str, OSError | ValueError]
) -> Iterator[File]:
    """Yield the listed files, and the ``.conf`` files of the listed folders. Add unreadable paths to `errors`."""
    for path in dict.fromkeys(re.findall(r"[^:,]+", paths.strip())):
        try:
            if any(file_path.startswith(f"{path.rstrip('/')}/") for file_path in container.paths):
                yield from context.files.folder("", path, ".conf")
            else:
                yield context.files.read("", path)
        except (OSError, ValueError) as error:
            errors[path] = error

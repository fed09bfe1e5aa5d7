"""Finds the configuration of a container whose broker is one executable: an MQTT broker or nats-server.

A flag or a fixed path selects the file, so the command line is read word by word.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import TOP, At
from momlint.readers.formats.containers import Container, commands_of, is_harmless, program_of
from momlint.readers.formats.filesystem import Mount
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import (
    StockImage,
    config_mount,
    file_prerequisite,
    has_path,
    is_predictable,
    loaded_config,
    unloaded_config,
)
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.product import Product
from momlint.readers.products.settings import open_config, report_unread
from momlint.readers.products.workloads import images_advice, is_companion_image
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.placeholders import PLACEHOLDER, unknown_names

#: Images that run something else, even if they hold a copy of a broker's configuration.
_OTHER_IMAGE: Final = re.compile(
    r"mosquitto|vernemq|emqx|nanomq|nats|python|node|golang|rust|ruby|php|jdk|jre|"
    r"temurin|maven|gradle|sdk|aspnet|nginx|busybox|telegraf|home-?assistant|prometheus|grafana|redis|postgres"
)
_VARIANTS: Final = "broker|server|bridge|leaf|cluster|ha|go-auth|auth|tls|ssl|docker|alpine|mqtt"
_OFFICIAL_PREFIX: Final = r"(?:(?:docker/)?library/|amd64/|arm\d+v\d/)?"
_TOOL: Final = re.compile(r"mosquitto_\w+|nats|nsc|nanomq_cli|emqx_ctl|vmq-\w+")
_STARTER: Final = re.compile(r"\.(?:sh|py)$|entrypoint|^(?:start|run|init|supervisord|dockerize)\b|\$")


class Program(NamedTuple):
    """How a product is started."""

    product: Product
    #: The names of its executables.
    names: tuple[str, ...]
    #: Matches the images whose built-in configuration has no links.
    stock: str
    #: The files that those images load.
    paths: tuple[str, ...]
    #: The flags that select another file.
    flags: tuple[str, ...] = ()
    #: Whether the executable itself loads no file by default.
    needs_flag: bool = False
    #: With one of these arguments, the executable does not start a broker.
    tool_arguments: tuple[str, ...] = ()
    #: Those of `paths` that only other builds load by default.
    other_paths: tuple[str, ...] = ()


class Startup(NamedTuple):
    """A broker that is ready to be read. `at` locates it."""

    broker: BrokerBuilder
    #: Whether the first text of `broker` is its configuration.
    has_config: bool
    at: At = TOP
    arguments: Sequence[Sourced] = ()
    #: Whether it runs a stock image's own file.
    built_in: bool = False
    #: Whether its configuration is unread, or is changed when the container starts.
    uncertain: bool = False
    #: Whether the image is the vendor's own.
    is_official: bool = False
    #: The file that the broker loads, if any.
    path: str = ""


class _Loading(NamedTuple):
    """What a stock container loads: `path`, or no file if that is empty. `selected` is the argument that names it.

    `has_file` is None if the repository does not show whether the file exists, or what else the container does.
    """

    path: str
    selected: Sourced | None
    has_file: bool | None


class _Unloaded(NamedTuple):
    """A configuration that a stock container mounts at `path`, and never loads."""

    file: File
    path: str
    mount: Mount


class _Invocation(NamedTuple):
    """How the commands of a container start the broker."""

    #: The broker's arguments, or None if the image or a script supplies them.
    arguments: Sequence[Sourced] | None
    #: Whether a command runs one of the product's executables by name.
    names_executable: bool
    #: The first word of each other command that may change the configuration.
    other_programs: list[Sourced]


def _invocation(program: Program, container: Container, *, is_product_image: bool) -> _Invocation | None:
    """Return how a container starts the broker, or None if its commands or its image show that it does not."""
    commands = commands_of(container)
    runs = [command for command in commands if program_of(command) in program.names]
    broker_command = next((command for command in reversed(runs) if not _is_tool(program, command)), None)
    arguments = None if broker_command is None else broker_command[1:]
    if broker_command is None:
        if commands and commands[-1][0].value.startswith("-"):
            broker_command = arguments = commands[-1]
        elif runs or (commands and not _may_start_broker(program, commands)):
            return None
        is_other_image = not is_product_image and _runs_something_else(container.image_name, program.product.kind)
        if is_companion_image(container) or _is_tool(program, broker_command or ()) or is_other_image:
            return None
    other_programs = [
        command[0]
        for command in commands
        if command is not broker_command and command not in runs and not is_harmless(program_of(command))
    ]
    return _Invocation(arguments, bool(runs), other_programs)


def _runs_something_else(image: str, kind: str) -> bool:
    others = (word for entry, words in DISTRIBUTIONS.readable if entry.reader != kind for word in words)
    return bool(_OTHER_IMAGE.search(image)) or any(map(image.__contains__, others))


def _selected_file(program: Program, arguments: Sequence[Sourced]) -> Sourced | None:
    """Return the value of the last flag that selects a configuration file."""
    values = [value for flag, value in options(arguments) if flag in program.flags]
    return values[-1] if values else None


def _config_paths(
    program: Program, container: Container, selected: Sourced | None, *, loads_default: bool, is_certain: bool
) -> tuple[list[str], str]:
    """Return the paths that momlint can try to read, and the path that the broker loads, which is empty for none."""
    if selected:
        return [selected.value], selected.value
    if not loads_default:
        return [], ""
    skipped = program.other_paths if is_certain else ()
    paths = [path for path in program.paths if path in container.paths and path not in skipped]
    return paths, next(path for path in (*paths, *program.paths) if path not in skipped)


def start(program: Program, container: Container, context: ReaderContext) -> Startup | None:
    """Open the configuration that a container loads. Return None if the container does not run `program`."""
    image, kind = container.image_name, program.product.kind
    repository = re.sub(r"^[^/]*[.:][^/]*/", "", container.repository)  # Drop the registry host.
    is_stock = re.search(rf"(?:^|/)(?:{program.stock})$", repository) is not None
    is_official = re.fullmatch(f"{_OFFICIAL_PREFIX}(?:{program.stock})", repository) is not None
    is_product_image = is_stock or image == kind or image in program.names or _is_variant(image, kind)
    invocation = _invocation(program, container, is_product_image=is_product_image)
    if invocation is None:
        return None
    arguments, names_executable, other_programs = invocation
    is_certain = is_official and is_predictable(container)

    # Find the path that the broker loads, and anything that may change that file first.
    selected = _selected_file(program, arguments or ())
    lacks_flag = program.needs_flag and arguments is not None and (is_stock or names_executable)
    loads_default = selected is None and not lacks_flag
    paths, loaded = _config_paths(program, container, selected, loads_default=loads_default, is_certain=is_certain)
    changes = [at for path, at in container.edited.items() if path in paths or path.endswith(program.product.suffixes)]
    changes += other_programs

    # Choose the file to read. It may be a configuration that the container provides at another path.
    file, error = _read(context, paths[0]) if paths else (None, None)
    configs = {} if file else dict(_configs(program.product, container, context))
    provided = [*configs.values()]
    # A start command or a custom image may put the only provided configuration in place, so read that file.
    if len(provided) == 1 and (changes or (loads_default and not is_stock)):
        file = provided[0]
    has_file = bool(file or not loaded) or has_path(container, loaded, StockImage(program.paths))
    loading = _Loading(loaded, selected, has_file if is_certain else None)
    unloaded = _unloaded(program, container, loading, configs, arguments or ())
    if unloaded:
        file = unloaded.file
    is_evident = is_product_image or names_executable
    if not is_evident and (file is None or not _configures(program.product, file.name, file.data)):
        return None

    if file is None:
        broker = BrokerBuilder(kind, [(container.service.file, container.service.text)], id=context.id)
        has_config, at = False, broker.at(container.service)
    else:
        broker, has_config = open_config(kind, file, context)
        at = TOP

    # Report why the file that was read may differ from the one that the broker gets.
    reported = len(broker.problems)
    expected_paths = [posixpath.join("/", path) for path in paths]
    if not paths and loads_default:
        expected_paths = list(program.paths)
    built_in = file is None and is_stock and any(path in program.paths for path in expected_paths)
    if changes:
        message = phrase("start-command-changes-config")
        broker.incomplete(
            broker.at(changes[0]), message, "copy the finished file from a running container, and check that file"
        )
    elif unloaded or (loading.has_file is False and selected and not provided):
        # The container never loads its configuration, or its command selects a file that certainly does not exist.
        broker.prerequisites.append(_failed_loading(broker, program, container, loading, unloaded))
    elif file is None and not report_opaque(broker, container, expected_paths):
        if error is not None and not (built_in and isinstance(error, FileNotFoundError)):
            report_unread(broker, broker.at(selected or container.service), paths[0], error)
        elif provided:
            message = phrase("config-not-loaded", file=posixpath.basename(provided[0].name))
            help_ = f"pass it with `-{program.flags[0]}`" if program.needs_flag else f"mount it at `{program.paths[0]}`"
            broker.incomplete(at, message, help_)
        elif loads_default and not is_stock:
            message = phrase("custom-image")
            help_ = images_advice(container, kind, f"mount a copy of its `{program.paths[0]}`")
            broker.incomplete(at, message, help_)
    _report_unknown_arguments(broker, arguments or ())
    uncertain = len(broker.problems) > reported
    broker.ports_known = not uncertain and (file is not None or not broker.prerequisites)
    if loading.has_file and not uncertain and unloaded is None:
        broker.prerequisites.append(loaded_config(at, loaded))
    return Startup(
        broker,
        has_config,
        at,
        arguments=arguments or (),
        built_in=built_in and not uncertain,
        uncertain=uncertain,
        is_official=is_official,
        path=loaded,
    )


def _unloaded(
    program: Program, container: Container, loading: _Loading, configs: Mapping[str, File], arguments: Sequence[Sourced]
) -> _Unloaded | None:
    """Return the main file among the `configs` of a container that loads none of them, if it is clear which that is."""
    # A command that selects one of the image's own files does so on purpose.
    if loading.has_file is None or (loading.has_file and loading.selected):
        return None
    paths = [path for path in configs if posixpath.basename(path) in program.product.names]
    if not paths and program.needs_flag:
        paths = [path for path in configs if path.endswith(program.product.suffixes) and ".d/" not in path]
    if len(paths) != 1 or (mount := config_mount(container, paths[0])) is None:
        return None
    # Another flag, or a variable that the image's entrypoint reads, may select the file.
    others = [word.value for word in arguments if loading.selected is None or not word.value.endswith(loading.path)]
    if any(posixpath.basename(paths[0]) in word or PLACEHOLDER.match(word) for word in others):
        return None
    if any(
        value.value.startswith("/") and paths[0].startswith(value.value) for value in container.environment.values()
    ):
        return None
    return _Unloaded(configs[paths[0]], paths[0], mount)


def _failed_loading(
    broker: BrokerBuilder, program: Program, container: Container, loading: _Loading, unloaded: _Unloaded | None
) -> Prerequisite:
    """Return the broken prerequisite of a container that skips its configuration, or lacks the file that it names."""
    flag = f"-{program.flags[0]}" if program.needs_flag else f"--{''.join(program.flags[:1])}"
    if unloaded is None:
        assert loading.selected is not None
        at = broker.at(loading.selected)
        return file_prerequisite(container, loading.path, StockImage(program.paths), setting=flag, at=at)
    advice = [f"name it with `{flag}` in the command"] if program.needs_flag else []
    # The variants of an image may differ in their default path.
    is_only_path = loading.selected or len(program.paths) - len(program.other_paths) == 1 or not program.needs_flag
    if loading.path and is_only_path:
        advice.insert(0, f"mount it at `{loading.path}`")
    return unloaded_config(broker, container, unloaded.mount, unloaded.path, ", or ".join(advice))


def options(arguments: Sequence[Sourced]) -> Iterator[tuple[str, Sourced]]:
    """Yield each flag without its dashes, and its value. The value is empty if another flag follows."""
    for index, word in enumerate(arguments):
        if word.value.startswith("-"):
            flag, equals, value = word.value.lstrip("-").partition("=")
            following = arguments[index + 1] if index + 1 < len(arguments) else None
            if equals or following is None or re.match(r"-\D", following.value):
                yield flag, word._replace(value=value)
            else:
                yield flag, following


def report_opaque(broker: BrokerBuilder, container: Container, paths: Sequence[str]) -> bool:
    """Report a mount with unknown content that holds one of `paths`. Return whether there is one."""
    for mount in container.opaque:
        if any(f"{path}/".startswith(mount.value.rstrip("/") + "/") for path in paths):
            message = phrase("config-on-mount", mount=mount.value)
            broker.incomplete(broker.at(mount), message, "copy the configuration from that mount, and check the copy")
            return True
    return False


def report_environment(broker: BrokerBuilder, container: Container, pattern: str) -> None:
    """Report the non-empty environment variables whose names match `pattern` as unread routing settings."""
    for name, value in container.environment.items():
        if value.value and re.match(pattern, name, re.IGNORECASE) and not re.search("PASSWORD|USERNAME", name):
            message = phrase("variable-not-read", name=name)
            broker.incomplete(
                broker.at(value),
                message,
                "if the variable sets up a link, check a configuration file with the same setting",
            )


def _report_unknown_arguments(broker: BrokerBuilder, arguments: Sequence[Sourced]) -> None:
    """Report placeholders that are not the value of a flag, because they may hold more flags."""
    before = ""
    for word in arguments:
        is_value = re.fullmatch(r"--?(?!(?:js|jetstream|[DVvd]+)$)\w+", before)
        if not is_value and PLACEHOLDER.match(word.value):
            broker.is_unknown(word.value, broker.at(word), "command line")
        before = word.value


def _is_variant(image: str, kind: str) -> bool:
    """Return whether an image name is a build of the broker, such as ``edge-mosquitto``."""
    return re.search(rf"(?:^|[-_]){kind}(?:[-_](?:{_VARIANTS}))?$", image) is not None


def _is_tool(program: Program, command: Sequence[Sourced]) -> bool:
    return any(word.value.partition("=")[0] in program.tool_arguments for word in command)


def _may_start_broker(program: Program, commands: list[list[Sourced]]) -> bool:
    """Return whether the last command is an unknown script, supervisor or wrapper."""
    last = commands[-1]
    if _TOOL.fullmatch(program_of(last)) or is_harmless(program_of(last)):
        return False
    if program_of(last) in ("sh", "bash", "ash") and last[1:]:
        return True
    if any(_STARTER.search(posixpath.basename(word.value)) for word in last[:2]):
        return True
    # A wrapper has the broker's executable and a flag among its arguments.
    with_flag = rf"(?:^|/)(?:{'|'.join(program.names)}) -"
    pairs = (" ".join(word.value for word in last[index : index + 2]) for index in range(len(last)))
    return any(re.search(with_flag, pair) for pair in pairs)


def _read(context: ReaderContext, path: str) -> tuple[File | None, OSError | ValueError | None]:
    if unknown_names(path):
        return None, ValueError(path)
    try:
        return context.files.read("", path), None
    except (OSError, ValueError) as error:
        return None, error


def _configs(product: Product, container: Container, context: ReaderContext) -> Iterator[tuple[str, File]]:
    """Yield the product's configuration files and templates that the repository puts in the container, by path."""
    for path in container.paths:
        name = re.sub(r"\.(?:template|tmpl|tpl|j2|in)$", "", path)
        if name.endswith(product.suffixes) and not (product.kind == "emqx" and re.search(r"\.hocon$|/plugins/", name)):
            file, _ = _read(context, path)
            if file is not None and _configures(product, name, file.data):
                yield path, file


def _configures(product: Product, name: str, data: bytes) -> bool:
    is_other_format = name.endswith((".json5", ".yaml", ".yml", ".toml", ".ini", ".hcl"))
    return posixpath.basename(name) in product.names or (not is_other_format and product.detect(data))

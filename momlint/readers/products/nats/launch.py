"""Reads the nats-server that a container runs. Command-line flags override the configuration file."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial
from typing import Final
from urllib.parse import unquote

from momlint.model.network.locations import TOP, At
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.executable_launch import Program, options, report_environment, start
from momlint.readers.products.nats import NATS
from momlint.readers.products.nats.declared import WholeConfiguration
from momlint.readers.products.nats.jetstream.hosting import hosting_of
from momlint.readers.products.nats.reader import read_server, with_certificate_user
from momlint.readers.products.nats.server import NatsLaunch, server_of
from momlint.readers.products.nats.starting import command_faults, state_prerequisites, variable_prerequisites
from momlint.readers.products.nats.streams import read_streams
from momlint.readers.products.nats.syntax import References, block_of, read_conf
from momlint.readers.products.nats.validation import validate
from momlint.source.origin import Sourced

#: The files that the two variants of the official image load by default.
_ALPINE_CONFIG, _SCRATCH_CONFIG = "/etc/nats/nats-server.conf", "/nats-server.conf"
_OFFICIAL: Final = Program(
    NATS,
    ("nats-server", "gnatsd", "nats-streaming-server"),
    r"(?:^|library/)nats(?:-streaming)?|synadia/nats-server",
    (_ALPINE_CONFIG, _SCRATCH_CONFIG),
    ("c", "config"),
    needs_flag=True,
    tool_arguments=("-t", "-sl", "--signal", "-h", "--help", "-v", "--version", "-ns", "--nats_server"),
)
_BITNAMI: Final = _OFFICIAL._replace(
    stock="bitnami(?:legacy)?/nats",
    paths=("/bitnami/nats/conf/nats-server.conf", "/opt/bitnami/nats/conf/nats-server.conf"),
)
#: NATS Streaming also configures its embedded server from this file, unless ``-c`` names another.
_STREAMING_FLAGS: Final = ("sc", "stan_config")
#: The setting that each flag overrides. The other flags cannot affect a link.
_FLAGS: Final = {
    **dict.fromkeys(("n", "name", "server_name"), "server_name"),
    **dict.fromkeys(("p", "port"), "port"),
    **dict.fromkeys(("a", "addr", "net"), "host"),
    **dict.fromkeys(("js", "jetstream"), "jetstream"),
    **dict.fromkeys(("cluster", "cluster_listen"), "cluster.listen"),
    "client_advertise": "client_advertise",
    "cluster_advertise": "cluster.advertise",
    "cluster_name": "cluster.name",
    "routes": "cluster.routes",
    **dict.fromkeys(("m", "http_port"), "http_port"),
    **dict.fromkeys(("ms", "https_port"), "https_port"),
    **dict.fromkeys(("l", "log"), "log_file"),
    **dict.fromkeys(("P", "pid"), "pid_file"),
    "user": "authorization.user",
    "pass": "authorization.password",
    "auth": "authorization.token",
    "tlscert": "tls.cert_file",
    "tlskey": "tls.key_file",
    "tlscacert": "tls.ca_file",
    "tlsverify": "tls.verify",
}
_DEFAULT: Final = re.compile(r"\$\{\w+:?[-=]")


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the nats-server that a container runs, if it runs one."""
    bitnami = "bitnami" in container.image
    program = _BITNAMI if bitnami else _OFFICIAL._replace(other_paths=_unloaded_paths(container.image))
    flag_names = {flag for flag, _ in options([*container.entrypoint, *container.command])}
    if flag_names.intersection(_STREAMING_FLAGS) and flag_names.isdisjoint(program.flags):
        program = program._replace(flags=_STREAMING_FLAGS)
    if _has_only_server_flags(container):
        container = container._replace(entrypoint=[container.service._replace(value="nats-server")])
    startup = start(program, container, context)
    if startup is None and container.requests and container.product == "nats":
        # A client's container creates the streams, and its own settings select an unknown server.
        startup = start(
            _OFFICIAL,
            Container(container.service, image="nats", entrypoint=(), command=(), environment={}, paths=(), opaque=()),
            context,
        )
        assert startup is not None
        startup.broker.ports_known = False
    if startup is None:
        return None
    broker = startup.broker

    # Parse the config file, and apply the flags on top of it.
    outside = References()
    root, used = read_conf(broker, context, outside) if startup.has_config else (Map(TOP), set())
    config_texts = len(broker.texts) if startup.has_config else 0
    is_whole = not startup.uncertain and "streaming" not in container.image
    validate(broker, root, used, context.version, is_whole=is_whole)
    if startup.uncertain:
        root.partial = True
        # A start script often gives each server that shares this file its own name.
        root.entries = [entry for entry in root.entries if entry.key != "server_name"]
    flags = list(options(startup.arguments))
    if bitnami:
        report_environment(broker, container, r"NATS_(?:CONF_FILE|FILENAME|CLUSTER_(?:ROUTES|SEED_NODE)_FILE)")
        flags += _bitnami_flags(broker, container, built_in=startup.built_in)
    elif startup.built_in:
        _override(root, "cluster.port", "6222", startup.at)
    for flag, value in flags:
        # `-js` keeps the settings of the `jetstream` block.
        if flag in _FLAGS and not (_FLAGS[flag] == "jetstream" and block_of(root, "jetstream").entries):
            _override(root, _FLAGS[flag], value.value, broker.at(value))

    # Build the server, and record what it needs in order to start.
    is_official = startup.is_official and container.image_name == "nats" and not bitnami
    is_derived = container.is_product_stated and not isinstance(container.declared, WholeConfiguration)
    settings = NatsLaunch(
        config_texts,
        variables=frozenset(name for name, value in container.environment.items() if _is_stated(value)),
        flags={broker.at(value): _is_stated(value) for flag, value in flags if flag in _FLAGS},
        is_scripted=bitnami or container.is_scripted,
        is_stock=is_official and not may_change_files(container),
        is_generated=is_derived or startup.built_in,
    )
    read_server(startup, root, used, context, settings)
    state_prerequisites(startup, container, outside, is_official=is_official)
    broker.prerequisites += variable_prerequisites(startup, container, outside, context)
    if settings.is_stock:
        broker.prerequisites += command_faults(broker, startup.arguments)
    server_of(broker).hosting = hosting_of(startup, container, flags, outside)
    if container.requests:
        server_of(broker).streams = read_streams(
            container.requests, broker.problems, partial(with_certificate_user, broker=broker)
        )
    return broker


def _unloaded_paths(image: str) -> tuple[str, ...]:
    """Return the default file of the other variant of the official image, if the tag shows the variant."""
    if re.fullmatch(r"nats:(?:[0-9.]+-)?alpine[0-9.]*", image):
        return (_SCRATCH_CONFIG,)
    return (_ALPINE_CONFIG,) if re.fullmatch(r"nats(?::(?:latest|[0-9.]+|(?:[0-9.]+-)?scratch))?", image) else ()


def _is_stated(value: Sourced) -> bool:
    """Return whether a value has no `${NAME:-default}` form, whose default the deploying machine may replace."""
    start, end = value.span
    return not any(_DEFAULT.search(value.text.line(number)) for number in range(start.line - 1, end.line))


def _has_only_server_flags(container: Container) -> bool:
    """Return whether the image is an unset variable, and the arguments load a server's configuration."""
    if container.image_name or container.entrypoint or "${" not in container.image:
        return False
    flags = {flag: value.value for flag, value in options(container.command)}
    name = (flags.get("c") or flags.get("config", "")).rpartition("/")[2]
    # The configuration reloader takes the same file, and `-pid`.
    return name in NATS.names and container.command[0].value.startswith("-") and "pid" not in flags


def _bitnami_flags(broker: BrokerBuilder, container: Container, *, built_in: bool) -> Iterator[tuple[str, Sourced]]:
    """Yield the flags that have the same effect as the Bitnami image's environment variables."""

    def variable(name: str, default: str = "") -> Sourced:
        value = container.environment.get(f"NATS_{name}")
        return value if value is not None and value.value else container.service._replace(value=default)

    if built_in:
        yield "port", variable("CLIENT_PORT_NUMBER", "4222")
        enabled = variable("ENABLE_CLUSTER")
        broker.is_unknown(enabled.value, broker.at(enabled), "cluster setting")
        if enabled.value.lower() in ("yes", "true", "1"):
            port, seed, routes = (
                variable("CLUSTER_PORT_NUMBER", "6222"),
                variable("CLUSTER_SEED_NODE"),
                variable("CLUSTER_ROUTES"),
            )
            yield "cluster", port
            yield (
                "routes",
                seed._replace(value=f"{seed.value}:{port.value}") if seed.value and not routes.value else routes,
            )
    extra = variable("EXTRA_ARGS")
    if extra.value and not broker.is_unknown(extra.value, broker.at(extra), "command line"):
        flags = dict(options([extra._replace(value=word) for word in extra.value.split()]))
        if "c" in flags or "config" in flags:
            report_environment(broker, container, "NATS_EXTRA_ARGS")
        yield from flags.items()


def _override_login(cluster: Map, url: str, at: At) -> None:
    """Replace the cluster's login with the one in ``--cluster``. A URL without a login removes it."""
    user, _, password = url.partition("://")[2].rpartition("@")[0].partition(":")
    login = [
        ConfigEntry(key, at, ConfigScalar(unquote(text), quoted=True, at=at))
        for key, text in (("user", user), ("pass", password))
    ]
    cluster.entries.append(
        ConfigEntry("authorization", at, Map(at, [*block_of(cluster, "authorization").entries, *login]))
    )


def _override(root: Map, setting: str, text: str, at: At) -> None:
    """Set a setting such as ``cluster.port`` in the parsed configuration, as a command-line flag does."""
    section, _, key = setting.rpartition(".")
    block = root
    if section:
        if root.get(section) is None:
            root.entries.append(ConfigEntry(section, at, Map(at)))
        entry = root.get(section)
        if entry is None or not isinstance(entry.value, Map):
            return  # The reader reports a block whose value is unknown.
        block = entry.value
    if setting == "cluster.listen":
        _override_login(block, text, at)
    if key == "routes":
        # A comma before the at sign of a URL belongs to its password.
        urls = re.split(r",(?![^,/@]*@)", text)
        block.entries.append(
            ConfigEntry(key, at, Items(at, [ConfigScalar(url.strip(), quoted=True, at=at) for url in urls]))
        )
    else:
        block.entries.append(ConfigEntry(key, at, ConfigScalar(text, quoted=True, at=at)))

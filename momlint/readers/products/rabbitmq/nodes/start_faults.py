"""States why a stock RabbitMQ container exits although each of its settings is valid."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import Plugins
from momlint.readers.products.rabbitmq.nodes.node_config import PLUGINS_FILE, NodeConfig
from momlint.readers.products.rabbitmq.syntax.erlang_syntax import parse_term
from momlint.readers.products.text import read_text
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar

_TLS_OPTIONS: Final = ("cacertfile", "certfile", "depth", "fail_if_no_peer_cert", "keyfile", "verify")
#: The variables that the entrypoint of the official image refuses from 3.9, and the settings that replace them.
_REFUSED_VARIABLES: Final = {
    "RABBITMQ_DEFAULT_USER_FILE": "default_user",
    "RABBITMQ_DEFAULT_PASS_FILE": "default_pass",
    "RABBITMQ_VM_MEMORY_HIGH_WATERMARK": "vm_memory_high_watermark.relative` or `.absolute",
    **{f"RABBITMQ_SSL_{option.upper()}": f"ssl_options.{option}" for option in _TLS_OPTIONS},
    **{f"RABBITMQ_MANAGEMENT_SSL_{option.upper()}": f"management.ssl.{option}" for option in _TLS_OPTIONS},
}
#: The variables that the runtime, the image or the start script sets.
_IMPLICIT_VARIABLE: Final = re.compile(
    r"HOSTNAME|HOME|PATH|PWD|LANG\w*|LC_ALL|(?:ERL|OPENSSL|OTP)\w*|RABBITMQ_(?:HOME|VERSION|DATA_DIR|LOGS)"
)
_DISCOVERY_KEY: Final = "cluster_formation.peer_discovery_backend"
#: Erlang syntax that `parse_term` lacks, and template tags.
_UNPARSED: Final = re.compile(r'[$|*/(]|<<(?!""|>>)|\{%|\{\{|\bfun\b')


def start_faults(broker: BrokerBuilder, config: NodeConfig, plugins: Plugins) -> Iterator[Prerequisite]:
    """Yield the faults of a node of the official image."""
    if config.distribution != "official" or not config.has_plain_entrypoint:
        return
    faults = [*_refused_variables(config)]
    if config.is_exhaustive:
        faults += (*_unset_variables(config), *_invalid_terms(config), *_missing_discovery(config, plugins))
    for source, why, advice in faults:
        fault = phrase("node-exits", service=config.container.service.value, why=why)
        yield Prerequisite(broker.at(source), "the node boots", is_met=False, fault=fault, advice=advice)


def _refused_variables(config: NodeConfig) -> Iterator[tuple[Sourced, str, str]]:
    if config.container.entrypoint:
        return
    for name, setting in _REFUSED_VARIABLES.items():
        # The entrypoint accepts an empty variable, and an unknown one may be empty.
        if (variable := config.startup.variable(name)) and not unknown_names(variable.value):
            advice = f"remove it, and set `{setting}` in `rabbitmq.conf`"
            yield variable, phrase("image-refuses-variable", name=name), advice


def _unset_variables(config: NodeConfig) -> Iterator[tuple[Sourced, str, str]]:
    """Yield the first ``$(NAME)`` that has no value. In Kubernetes, a Service or a webhook may set any variable."""
    if config.container.platform != "docker":
        return
    settings = {setting.key.value: setting for file in config.files for setting in file.settings}
    for setting in settings.values():
        for name in re.findall(r"\$\(([A-Z][A-Z0-9_]*)\)", setting.raw):
            if name not in config.startup.context.variables and not _IMPLICIT_VARIABLE.fullmatch(name):
                why = phrase("setting-variable-unset", name=setting.key.value)
                yield setting.key, why, "add the variable to the container's environment"
                return


def _invalid_terms(config: NodeConfig) -> Iterator[tuple[Sourced, str, str]]:
    """Yield the Erlang files that do not hold one term with a full stop. The node ignores a replaced file."""
    for path, variables in (
        (PLUGINS_FILE, ("RABBITMQ_ENABLED_PLUGINS", "RABBITMQ_ENABLED_PLUGINS_FILE")),
        ("/etc/rabbitmq/advanced.config", ("RABBITMQ_ADVANCED_CONFIG_FILE", "RABBITMQ_CONFIG_FILE")),
        ("/etc/rabbitmq/rabbitmq.config", ("RABBITMQ_CONFIG_FILE",)),
    ):
        file = config.startup.optional(path) if path in config.container.paths else None
        if file is None or config.startup.variable(*variables):
            continue
        text = read_text(file.data, file.name, latin1=True)[0]
        code = re.sub(r'("(?:[^"\\]|\\.)*+")|(?<!\{)%.*', lambda match: '""' if match[1] else "", text.text)
        if not code.strip() or _UNPARSED.search(code) or unknown_names(code):
            continue
        whole = Sourced(text.text, file.name, text, text.span(0, len(text.text)))
        try:
            parse_term(Scalar.of(whole))
        except Invalid as error:
            advice = "write one list in brackets, with commas only between its items and a full stop after it"
            yield whole._replace(span=error.problem.span), phrase("erlang-file-invalid", path=path), advice


def _missing_discovery(config: NodeConfig, plugins: Plugins) -> Iterator[tuple[Sourced, str, str]]:
    backend = config.value(_DISCOVERY_KEY).removeprefix("rabbit_peer_discovery_").replace("kubernetes", "k8s")
    if backend in ("aws", "consul", "etcd", "k8s") and plugins.offers(f"peer_discovery_{backend}") is False:
        plugin = f"rabbitmq_peer_discovery_{backend}"
        why = phrase("setting-needs-plugin", name=_DISCOVERY_KEY, plugin=plugin)
        yield config.settings[_DISCOVERY_KEY], why, plugins.advice.format(plugin=plugin)

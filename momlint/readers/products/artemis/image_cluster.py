"""Describes the instance that an image creates from its environment on its first start."""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.clusters import location_of
from momlint.readers.products.artemis.create_options import CLUSTERED, CreateOptions
from momlint.readers.products.artemis.created import outline
from momlint.readers.products.artemis.persistence import created_journal
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.journals import Journal
from momlint.readers.products.script_launch import ScriptLaunch
from momlint.source.origin import Sourced
from momlint.source.template_variables import unknown_names

#: The images whose start script reads ``AMQ_CLUSTERED``, and those of them that replace UDP discovery with JGroups.
_AMQ_IMAGE: Final = re.compile("amq-broker|artemis-broker|arkmq-org-broker")
_JGROUPS_IMAGE: Final = re.compile("amq-broker|-kubernetes")


def created_config(startup: ScriptLaunch) -> Sourced | None:
    """Return the ``broker.xml`` that a container without one creates, or None if it has no cluster."""
    extra, switch = startup.variable("EXTRA_ARGS", "AMQ_EXTRA_ARGS"), startup.variable("AMQ_CLUSTERED")
    if switch is None or switch.value != "true" or not _AMQ_IMAGE.search(startup.image):
        if extra and CLUSTERED.search(extra.value):
            return _create(startup, extra, extra.value)
        return None
    if not _JGROUPS_IMAGE.search(startup.image):
        return _create(startup, extra or switch, f"--clustered {extra.value if extra else ''}")
    names = map(startup.variable, ("APPLICATION_NAME", "PING_SVC_NAME", "OPENSHIFT_DNS_PING_SERVICE_NAME"))
    channel = f"<jgroups-channel>{'-'.join(name.value for name in names if name) or 'ping'}</jgroups-channel>"
    config = _create(startup, switch, "--clustered --max-hops 1")
    return config._replace(value=config.value.replace("</group-port>", f"</group-port>{channel}"))


def stock_journal(startup: ScriptLaunch, broker: BrokerBuilder) -> Journal:
    """Return the journal of a container that has neither a configuration nor a cluster."""
    extra, data = startup.variable("EXTRA_ARGS", "AMQ_EXTRA_ARGS"), startup.variable("AMQ_DATA_DIR")
    words = _words(extra.value if extra else "")
    options, at = CreateOptions(words), broker.at(extra or startup.container.service)
    has_unknown_words = any(unknown_names(words[index]) for index in options.operands)
    if has_unknown_words or not (broker.is_fully_read and startup.container.is_environment_known):
        return Journal(location_of(broker, at))
    if data is not None and _AMQ_IMAGE.search(startup.image):
        options.values.setdefault("data", data.value)
    return created_journal(broker, options, startup.container, at)


def _words(arguments: str) -> list[str]:
    return re.sub("[\"']", "", arguments).split()


def _create(startup: ScriptLaunch, at: Sourced, arguments: str) -> Sourced:
    words = _words(arguments)
    options = CreateOptions(words)
    is_unknown = options.is_unsupported or any(unknown_names(words[index]) for index in options.operands)
    if is_unknown or "apache/" not in startup.container.repository:
        options.values.setdefault("host", "${BROKER_IP}")  # Only Apache's start script passes no `--host`.
    if is_unknown:
        startup.gap(at, phrase("create-options"))
    return at._replace(value="\n".join(line.text for line in outline(options, startup.context.version)))

"""Decides whether one Kafka server starts. `clustering.forming` checks the servers of a cluster together.

The checks run in the order of a real start: the image's script, the mode and ids, the listeners, and their security.
Only the first fault is reported, because the later ones often follow from it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Related
from momlint.model.network.broker import BrokerView
from momlint.model.network.hop_facts import Prerequisite
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import doubt_about_container, may_change_files
from momlint.readers.products.kafka.model.servers import (
    CONTROLLER_NAMES,
    CONTROLLERS,
    ROLES,
    VOTERS,
    ZOOKEEPER,
    KafkaServer,
    ServerSetting,
    StartFault,
    setting_at,
    stated,
)
from momlint.readers.products.kafka.nodes.images import BITNAMI, USE_KRAFT, KafkaImage, VariableRule
from momlint.readers.products.kafka.nodes.listeners import ListenerPlan, listener_faults
from momlint.readers.products.kafka.nodes.setting_checks import check_settings

_SUBJECT: Final = "Kafka accepts its settings"
_OLDER_IMAGE: Final = "the image tag stands for an older release"
_LATEST: Final = re.compile(r"(?:.*/)?[\w.-]+(?::latest)?")
_ADDRESS: Final = r"(?:[\w%.-]+://)?\[?[\w%.:-]+\]?:[0-9]{1,5}"
#: The settings that load a class or a file, which momlint cannot open.
_LOADING: Final = re.compile(r".*\.(?:class|classes|class\.name|reporters|providers|location|filename)")
_BUILT_IN: Final = ("org.apache.kafka.", "kafka.security.")
#: The settings whose classes a server loads whether or not it uses them.
_PLUGIN: Final = re.compile(
    r"(?:authorizer|create\.topic\.policy|alter\.config\.policy)\.class\.name|(?:kafka\.metrics|metric)\.reporters"
    r"|(?:principal\.builder|client\.quota\.callback|replica\.selector|sasl\.login|sasl\.\w+\.callback\.handler)\.class"
)
_SHIPPED: Final = ("org.apache.", "kafka.")
_ADDS_CLASSES: Final = re.compile(r"CLASSPATH|\.jar|/libs|/share/java|initdb|^/opt(?:/bitnami)?(?:/kafka)?/?$")


def check_start(
    broker: BrokerBuilder, server: KafkaServer, container: Container | None, image: KafkaImage | None
) -> None:
    """Add the prerequisite that a server accepts its settings. `image` is None unless its own script starts Kafka."""
    if not server.is_validated or not broker.is_fully_read:
        return
    if not check_settings(broker, server, container):
        return
    ignored = {
        (problem.file, problem.span)
        for problem in broker.problems
        if reason_of(problem.message) == "unknown-setting-ignored"
    }
    server.misspelt = {key: setting.location for key, setting in server.values.items() if setting.location in ignored}
    faults = _start_faults(broker, server, container, image)
    # Only the tag `latest` suggests the newest release. A digest or a variable may stand for any.
    is_latest = container is not None and _LATEST.fullmatch(container.image) is not None
    reported = [fault for fault in faults if not fault.doubt] or (faults if is_latest else [])
    if reported:
        fault = reported[0]
        broker.prerequisites.append(unmet(broker, fault, phrase("server-does-not-start", why=fault.why)))
    elif container is not None:
        # Without a fault to report, the start is either shown or unknown.
        is_met = True if not faults and _is_fully_checked(broker, server, container, image) else None
        broker.prerequisites.append(Prerequisite(broker.nodes[0].at, _SUBJECT, is_met))


def _start_faults(
    broker: BrokerBuilder, server: KafkaServer, container: Container | None, image: KafkaImage | None
) -> list[StartFault]:
    """Return the faults of a server in the order in which a real start meets them."""
    plan = ListenerPlan(server)
    faults = [*_image_faults(broker, server, container, image)] if container and image else []
    faults += _mode_faults(server, image)
    faults += listener_faults(plan)
    if container is not None:
        faults += _class_faults(server, container, image)
    if any(plan.protocol(name) not in ("", "PLAINTEXT") for name in (*plan.bound.names, *plan.controller_names)):
        from momlint.readers.products.kafka.nodes.security import security_faults

        faults += security_faults(plan, container)
    return faults


def _is_fully_checked(
    broker: BrokerBuilder, server: KafkaServer, container: Container, image: KafkaImage | None
) -> bool:
    """Return whether `_start_faults` sees everything that could stop a server."""
    knows_image = image is not None and image.rules is not None
    uses_tls = any(listener.uses_tls for listener in broker.listeners)
    return _is_evaluated(server) and not may_change_files(container) and knows_image and not uses_tls


def unmet(broker: BrokerView, fault: StartFault, message: str) -> Prerequisite:
    """Return the prerequisite that a fault breaks. A fault of a missing setting lies at the one that needs it."""
    server = broker.settings_as(KafkaServer)
    written = [setting for setting in (fault.setting, *fault.others) if setting.location != server.location]
    written.sort(key=lambda setting: setting.location not in server.misspelt.values())
    first, *others = written or [fault.setting]
    return Prerequisite(
        setting_at(broker, first),
        _SUBJECT,
        is_met=False,
        fault=message,
        advice=fault.advice,
        related=tuple(
            Related(*other.location, f"`{other.name}` is set here")
            for other in others
            if other.location != first.location
        ),
        doubt=fault.doubt,
        is_contradiction=len(written) > len(fault.others),
    )


def _is_evaluated(server: KafkaServer) -> bool:
    """Return whether every setting is known, and none loads something that may be missing."""
    if server.defaults is None or any(server.get(key).text is None for key in (*server.defaults, *server.values)):
        return False
    loaded = (setting.text for key, setting in server.values.items() if _LOADING.fullmatch(key))
    return all(text.startswith(_BUILT_IN) for text in loaded if text)


def _image_faults(
    broker: BrokerBuilder, server: KafkaServer, container: Container, image: KafkaImage
) -> Iterator[StartFault]:
    """Yield what the image's script refuses. Another script or a mount may edit it, or unset a variable."""
    if not image.rules or not server.variable_prefix or server.defaults is None or may_change_files(container):
        return
    if any("/docker/" in path or "/scripts/" in path for path in container.paths):
        return
    variables = {name: stated(value, name) for name, value in container.environment.items()}
    for name, value in container.environment.items():
        if name.startswith("KAFKA_") or any(name == rule.variable for rule in image.rules):
            broker.at(value)
    if image is BITNAMI:
        from momlint.readers.products.kafka.nodes import bitnami

        variables = bitnami.with_aliases(variables, server.version)
        yield from bitnami.user_faults(server, variables)
    version = server.version
    for rule in image.rules:
        if version.at_least(*rule.since) and not (rule.before and version.at_least(*rule.before)):
            yield from _variable_faults(rule, server, variables)


def _variable_faults(
    rule: VariableRule, server: KafkaServer, variables: Mapping[str, ServerSetting]
) -> Iterator[StartFault]:
    variable, *conditions = (
        variables.get(name, ServerSetting("", name, server.location)) for name in (rule.variable, *rule.when)
    )
    for condition, pattern in zip(conditions, rule.when.values(), strict=True):
        if condition.text is None or not re.fullmatch(pattern, condition.text):
            return
    service = variables.get(rule.variable.replace("_PORT", "_SERVICE_HOST"))
    if service and not rule.pattern and rule.variable not in variables and server.is_workload:
        advice = "set `enableServiceLinks: false` in the broker's pod, or rename the Service"
        yield StartFault(service, phrase("service-sets-variable", name=rule.variable), advice)
    if variable.text is None or re.fullmatch(rule.pattern, variable.text, re.DOTALL):
        return
    if not variable.text:
        why, advice = phrase("image-needs-variable", name=variable.name), "set that variable"
    elif rule.pattern:
        why, advice = phrase("image-refuses-value", name=variable.name), "correct the value"
    else:
        why, advice = phrase("image-refuses-variable", name=variable.name), "remove that variable"
    is_certain = server.version.numbers or server.oldest_version.numbers >= rule.since
    yield StartFault(variable, why, rule.advice or advice, tuple(conditions), "" if is_certain else _OLDER_IMAGE)


def _class_faults(server: KafkaServer, container: Container, image: KafkaImage | None) -> Iterator[StartFault]:
    """Yield the plugins that a stock image lacks, unless a mount or a variable may extend its class path."""
    sources = [*container.environment, *(mount.target for mount in container.mounts or ())]
    sources += (value.value for name, value in container.environment.items() if name.endswith("_OPTS"))
    if container.mounts is None or doubt_about_container(container) or any(map(_ADDS_CLASSES.search, sources)):
        return
    lacked = image.lacked_packages.get(container.image_name, ()) if image else ()
    for key, setting in server.values.items():
        if not _PLUGIN.fullmatch(key):
            continue
        if any(name.startswith(lacked) for name in setting.items):
            advice = "use a class of Apache Kafka, or the commercial image that has this one"
            yield StartFault(setting, phrase("class-not-in-image", name=setting.name), advice)
        elif not server.extends_kafka and not all(name.startswith(_SHIPPED) for name in setting.items):
            advice = "correct the name, or mount the plugin's jar in Kafka's folder `libs`"
            yield StartFault(setting, phrase("class-not-in-image", name=setting.name), advice)


def _mode_faults(server: KafkaServer, image: KafkaImage | None) -> Iterator[StartFault]:
    node_id, broker_id = server.get("node.id"), server.get("broker.id")
    if (
        None not in (node_id.number, broker_id.number)
        and node_id.number != broker_id.number
        and server.version.at_least(3)
    ):
        why = phrase("server-ids-differ", name=broker_id.name, other=node_id.name)
        yield StartFault(broker_id, why, "keep only the one that has this server's id", (node_id,))
    if server.roles and server.version.at_least(3, 1):
        yield from _kraft_faults(server)
        yield from _voter_faults(server, image)
    elif server.roles == frozenset():
        yield from _zookeeper_faults(server, image)


def _zookeeper_faults(server: KafkaServer, image: KafkaImage | None) -> Iterator[StartFault]:
    roles, zookeeper, version = server.get(ROLES), server.get(ZOOKEEPER), server.version
    if zookeeper.text == "":
        advice = f"set `{roles.name}` and the other settings of KRaft"
        if f"cfg.{ROLES}" in server.values:
            advice = "remove `CFG_` from the names of the variables, because only Bitnami's image uses it"
        elif image is not None and image.unconfigured is not None:
            advice += f"; any variable that starts with `{image.prefix}` replaces the image's whole configuration"
        yield StartFault(
            roles, phrase("server-mode-missing", name=roles.name, other=zookeeper.name), advice, (zookeeper,)
        )
    elif version.at_least(4) and (version.numbers or image is not None):
        yield StartFault(
            zookeeper, phrase("zookeeper-mode-removed"), USE_KRAFT, doubt="" if version.numbers else _OLDER_IMAGE
        )
    names, migration = server.get(CONTROLLER_NAMES), server.get("zookeeper.metadata.migration.enable")
    if names.text and migration.text in ("", "false") and version.at_least(3, 1):
        why = phrase("setting-of-other-mode", name=names.name, mode="ZooKeeper")
        yield StartFault(names, why, f"remove it, or set `{roles.name}`", (roles,))
    own_id, limit = server.id_setting, server.get("reserved.broker.max.id")
    largest = 1000 if limit.text == "" else limit.number
    generates_ids = server.get("broker.id.generation.enable").text in ("", "true")
    if own_id.number is not None and largest is not None and generates_ids and not -1 <= own_id.number <= largest:
        advice = f"use an id from 0 to {largest}, or raise `{limit.name}`"
        yield StartFault(own_id, phrase("server-id-out-of-range", name=own_id.name), advice, (limit,))


def _kraft_faults(server: KafkaServer) -> Iterator[StartFault]:
    roles, own_id, cluster_id = server.get(ROLES), server.id_setting, server.cluster_id
    if sorted(roles.items) not in (["broker"], ["controller"], ["broker", "controller"]):
        advice = "write `broker`, `controller` or `broker,controller`"
        yield StartFault(roles, phrase("server-roles-invalid", name=roles.name), advice)
    if own_id.text == "":
        yield StartFault(own_id, phrase("server-setting-missing", name=own_id.name), "give each server its own id")
    elif (own_id.number or 0) < 0:
        yield StartFault(own_id, phrase("server-id-out-of-range", name=own_id.name), "use an id of at least 0")
    if (names := server.get(CONTROLLER_NAMES)).text == "":
        why = phrase("server-setting-missing", name=names.name)
        yield StartFault(names, why, "set it to the name of the controllers' listener", (roles,))
    if (plane := server.get("control.plane.listener.name")).text and not server.version.at_least(4):
        yield StartFault(plane, phrase("setting-of-other-mode", name=plane.name, mode="KRaft"), "remove it", (roles,))
    authoriser = server.get("authorizer.class.name")
    if authoriser.text == "kafka.security.authorizer.AclAuthorizer" and server.get(ZOOKEEPER).text == "":
        why = phrase("setting-of-other-mode", name="AclAuthorizer", mode="KRaft")
        yield StartFault(authoriser, why, "use `org.apache.kafka.metadata.authorizer.StandardAuthorizer`", (roles,))
    # Later releases accept any text.
    checks_id = not server.version.at_least(3, 7)
    if checks_id and cluster_id and cluster_id.text and not re.fullmatch(r"[\w-]{22}(?:==)?", cluster_id.text):
        advice = "give all servers one id from `kafka-storage random-uuid`"
        yield StartFault(cluster_id, phrase("cluster-id-invalid", name=cluster_id.name), advice)


def _voter_faults(server: KafkaServer, image: KafkaImage | None) -> Iterator[StartFault]:
    roles, voters, controllers = server.get(ROLES), server.get(VOTERS), server.get(CONTROLLERS)
    is_controller = "controller" in roles.items
    for setting, pattern, form in (
        (voters, rf"[-+]?[0-9]{{1,10}}@{_ADDRESS}", "ID@HOST:PORT"),
        (controllers, _ADDRESS, "HOST:PORT"),
    ):
        for entry in (setting.text or "").split(","):
            if setting.text and not re.fullmatch(pattern, entry.strip()):
                why = phrase("entry-malformed", name=setting.name, entry=entry.strip())
                yield StartFault(setting, why, f"write `{form}`, with a comma between entries")
    is_static = not server.version.at_least(3, 9) or (is_controller and image is not None and image.needs_static_voters)
    if voters.text == "" and (controllers.text == "" or is_static):
        why = phrase("server-setting-missing", name=voters.name)
        yield StartFault(voters, why, "list each controller in it as `ID@HOST:PORT`", (roles,))
    own_id = server.id_setting
    if not server.voters or own_id.number is None:
        return
    if is_controller and own_id.number not in server.voters:
        why = phrase("controller-not-a-voter", id=own_id.number, name=voters.name)
        yield StartFault(own_id, why, "use the id that the list gives this server, or correct the list", (voters,))
    elif not is_controller and own_id.number in server.voters:
        why = phrase("broker-is-a-voter", id=own_id.number, name=voters.name)
        yield StartFault(roles, why, "add the role `controller`, or give the server another id", (own_id, voters))

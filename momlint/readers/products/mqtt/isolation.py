"""States whether the settings of an MQTT broker join its replicas."""

from __future__ import annotations

from momlint.model.facts.choices import Isolation
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.mqtt.emqx_environment import with_upper_case_names
from momlint.readers.products.mqtt.server import server_of
from momlint.source.template_variables import unknown_names


def without_clusters(_broker: BrokerBuilder, _container: Container) -> Isolation:
    """Describe the replicas of Mosquitto or NanoMQ, which have no clusters."""
    return Isolation()


def of_emqx(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas without a discovery strategy."""
    environment = with_upper_case_names(container).environment
    settings = (value for name, value in environment.items() if name.startswith("EMQX_CLUSTER__DISCOVERY"))
    if broker.seeds or server_of(broker).seeds or any(unknown_names(setting.value) for setting in settings):
        return None
    return Isolation("set `cluster.discovery_strategy`", _manual_join(container, "emqx ctl cluster join"))


def of_vernemq(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas whose start script looks for no other node."""
    if any(name.startswith("DOCKER_VERNEMQ_DISCOVERY_") for name in container.environment) or broker.seeds:
        return None
    variable = "KUBERNETES" if container.platform == "kubernetes" else "NODE"
    return Isolation(f"set `DOCKER_VERNEMQ_DISCOVERY_{variable}`", _manual_join(container, "vmq-admin cluster join"))


def _manual_join(container: Container, command: str) -> str:
    """Return the doubt about nodes that have their image's cookie. A node stays joined only if it keeps its name."""
    return "" if container.has_stable_host_name is False else f"someone runs `{command}`"

"""Translates the cluster options of ``artemis create``, which the images run on their first start, to properties."""

from __future__ import annotations

import re
from typing import Final

from momlint.native.script_launch import ScriptLaunch
from momlint.native.versions import Version
from momlint.source.origin import Sourced

#: The options that add a cluster connection.
CLUSTERED: Final = re.compile(r"--(?:clustered|static-?[cC]luster|replicated|shared-store)\b")
_CLUSTER: Final = "clusterConfigurations.my-cluster"
_GROUPS: Final = ("broadcastGroupConfigurations.bg-group1", "discoveryGroupConfigurations.dg-group1")
#: The images whose start script reads ``AMQ_CLUSTERED``, and those of them that replace UDP discovery with JGroups.
_AMQ_IMAGE: Final = re.compile("amq-broker|artemis-broker|arkmq-org-broker")
_JGROUPS_IMAGE: Final = re.compile("amq-broker|-kubernetes")


def created_properties(startup: ScriptLaunch) -> dict[str, Sourced]:
    """Return the properties for the cluster that a container without a ``broker.xml`` creates, if any."""
    options, switch = startup.variable("EXTRA_ARGS", "AMQ_EXTRA_ARGS"), startup.variable("AMQ_CLUSTERED")
    version = startup.context.version
    if switch is None or switch.value != "true" or not _AMQ_IMAGE.search(startup.image):
        return _cluster_properties(options, version) if options and CLUSTERED.search(options.value) else {}
    # Each instance announces its own address.
    values = {"connectorConfigurations.artemis.params.host": "${BROKER_IP}", f"{_CLUSTER}.connectorName": "artemis"}
    if _JGROUPS_IMAGE.search(startup.image):
        names = map(startup.variable, ("APPLICATION_NAME", "PING_SVC_NAME", "OPENSHIFT_DNS_PING_SERVICE_NAME"))
        service = "-".join(one.value for one in names if one) or "ping"
        values |= {f"{group}.channelName": service for group in _GROUPS}
        options = switch._replace(value="--max-hops 1")
    own = {key: switch._replace(value=value) for key, value in values.items()}
    return _cluster_properties(options or switch, version) | own


def _cluster_properties(arguments: Sourced, version: Version) -> dict[str, Sourced]:
    """Return the properties for the cluster that the arguments create."""

    def option(name: str, default: str) -> str:
        found = re.search(rf"""--{name}[ =]+["']?([^\s"']+)""", arguments.value)
        return found[1] if found else default

    values = {
        f"{_CLUSTER}.maxHops": option("max-hops", "1" if version.at_least(2, 44) else "0"),
        f"{_CLUSTER}.messageLoadBalancingType": option("message-load-balancing", "ON_DEMAND"),
    }
    if static := option("static-?[cC]luster", ""):
        nodes = {f"node{number}": uri for number, uri in enumerate(static.split(","))}
        values[f"{_CLUSTER}.staticConnectors"] = ",".join(nodes)
        for name, uri in nodes.items():
            host, _, port = uri.partition("?")[0].rpartition("//")[2].partition(":")
            values[f"connectorConfigurations.{name}.params.host"] = host
            values[f"connectorConfigurations.{name}.params.port"] = port or "61616"
    else:
        values[f"{_CLUSTER}.discoveryGroupName"] = "dg-group1"
        for group in _GROUPS:
            values |= {f"{group}.groupAddress": "231.7.7.7", f"{group}.groupPort": "9876"}
    if re.search(r"--(?:backup|slave)\b", arguments.value):
        values["HAPolicyConfiguration"] = "BACKUP"
    return {key: arguments._replace(value=value) for key, value in values.items()}

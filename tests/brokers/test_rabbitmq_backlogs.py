"""Compares the verdicts about backlogs with numbered messages on real RabbitMQ nodes.

Each broker is a virtual host. The brokers that restart share one node, and all others share another.
"""

from __future__ import annotations

import json
import subprocess
from contextlib import ExitStack

import pytest
import yaml

from tests.brokers.amqp091 import Client
from tests.brokers.numbered import WINDOW, Link, Network, Running, claims_about, confirm, expected_claims
from tests.brokers.outages import proxy_to
from tests.brokers.rabbitmq import server
from tests.brokers.rabbitmq_definitions import broker, shovel, upstream
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow

#: The settings of each kind of link.
SHOVELS = {"shovel": {"src-queue": "out"}, "exchange-shovel": {"src-exchange": "x", "src-exchange-key": "#"}}
UPSTREAMS = {"federation": {}, "lasting-federation": {"resource-cleanup-mode": "never"}}
TO_SINK = [Link("a", "sink", "shovel"), Link("b", "sink", "shovel")]
TO_HUBS = [Link("source", hub, "lasting-federation") for hub in "ab"]
UPLINK = Link("source", "a|b", "shovel")
NETWORKS = {
    "deleted": Network([Link("source", "sink", "federation")], "sink", loses_in_restart=True),
    "never-deleted": Network([Link("source", "sink", "lasting-federation")], "sink"),
    "kept": Network([Link("source", "sink", "shovel")], "sink"),
    "upstream-restarts": Network([Link("source", "a", "shovel"), Link("a", "sink", "lasting-federation")], "a"),
    "moved": Network([UPLINK, *TO_SINK], "a"),
    "moved-and-federated": Network([UPLINK, *(Link(hub, "sink", "lasting-federation") for hub in "ab")], "sink"),
    "moved-and-deleted": Network(
        [UPLINK, *(Link(hub, "sink", "federation") for hub in "ab")], "sink", loses_in_restart=True
    ),
    "stranded": Network([UPLINK, TO_SINK[0]], "sink", "failed", delivers_at_standby=False),
    "temporary-queue": Network([UPLINK._replace(kind="exchange-shovel"), *TO_SINK], "a", "failed"),
    "replayed": Network([Link("a|b", "sink", "lasting-federation"), *TO_HUBS], "sink", "incomplete", replays=True),
}


def ends_of(link):
    """Return the broker that has a link, and those that it dials."""
    owner, remote = (link.source, link.target) if link.kind in SHOVELS else (link.target, link.source)
    return owner, remote.split("|")


def definitions_of(network, name, vhost, uris):
    """Return the definitions of a broker. `uris` has those of each link."""
    queues = {"in": "#"} if name == "sink" else {}
    parameters = []
    for number, link in enumerate(network.links):
        if ends_of(link)[0] != name:
            continue
        if link.kind in SHOVELS:
            settings = {**SHOVELS[link.kind], "src-prefetch-count": WINDOW}
            parameters.append(shovel(f"link-{number}", f"amqp:///{vhost}", uris[number], settings))
        else:
            settings = {**UPSTREAMS[link.kind], "prefetch-count": WINDOW, "max-hops": 2}
            parameters.append({**upstream(uris[number], settings), "name": f"link-{number}"})
        if link.kind == "shovel":
            queues["out"] = "#"
    return broker(vhost, queues, *parameters)


def files_of(network):
    uris = [[f"amqp://app:made-up@{remote}/v" for remote in ends_of(link)[1]] for link in network.links]
    files = {
        "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
        "enabled_plugins": "[rabbitmq_federation,rabbitmq_shovel].\n",
    }
    shared = [f"./{file}:/etc/rabbitmq/{file}" for file in files]
    services = {}
    for name in network.brokers:
        definitions = definitions_of(network, name, "v", uris)
        definitions["users"] = [{"name": "app", "password": "made-up", "tags": []}]
        definitions["permissions"] = [{"user": "app", "vhost": "v", "configure": ".*", "read": ".*", "write": ".*"}]
        files[f"{name}.json"] = json.dumps(definitions, indent=1)
        volumes = [*shared, f"./{name}.json:/etc/rabbitmq/definitions.json", f"{name}:/var/lib/rabbitmq"]
        services[name] = {"image": "rabbitmq:4.2.5", "hostname": name, "volumes": volumes}
    files["compose.yaml"] = yaml.safe_dump({"services": services, "volumes": dict.fromkeys(services)})
    return files


@pytest.mark.parametrize("name", NETWORKS)
def test_the_design_and_the_files_get_the_verdict(name, tmp_path):
    network = NETWORKS[name]
    links = []
    for link in network.links:
        if link.kind in SHOVELS:
            links.append(link.designed(kind="shovel", durable=link.kind == "shovel"))
        else:
            links.append(link.designed(kind="federation", max_hops=2))
    design = {"routing": {"product": "rabbitmq"}, "brokers": network.brokers, "links": links}
    assert claims_about(tmp_path, files_of(network), design, "x.k") == expected_claims(network)


def start(stack, title, steady, restarting):
    """Run a network, whose `title` begins the names of its virtual hosts."""
    network = NETWORKS[title]
    nodes = {name: restarting if name == network.restarted else steady for name in network.brokers}
    proxies = []
    uris = []
    for link in network.links:
        by_remote = {remote: stack.enter_context(proxy_to(nodes[remote].amqp)) for remote in ends_of(link)[1]}
        proxies.append([*by_remote.values()])
        uris.append([f"amqp://127.0.0.1:{proxy.port}/{title}-{remote}" for remote, proxy in by_remote.items()])
    for name, node in nodes.items():
        node.load(broker(f"{title}-{name}", {}))  # A link needs the exchange at its other end.
    for name, node in nodes.items():
        node.load(definitions_of(network, name, f"{title}-{name}", uris))
    publisher = Client(steady.amqp, f"{title}-source", "guest", "guest")
    stack.callback(publisher.close)
    numbers = []

    def publish(number):
        assert publisher.publish("x", "k", str(number), is_persistent=True)

    def received():
        numbers.extend(map(int, nodes["sink"].taken(f"{title}-sink", "in").elements()))
        return numbers

    return Running(network, proxies, publish, received)


@pytest.mark.parametrize(
    "names",
    [pytest.param([*NETWORKS][:2], id="pair"), pytest.param([*NETWORKS][2:], id="others", marks=pytest.mark.release)],
)
def test_numbered_messages_confirm_the_verdicts(names, rabbit, tmp_path):
    with server(tmp_path) as restarting, ExitStack() as stack:

        def restart(wait):
            control(restarting, "stop_app")
            wait()
            control(restarting, "start_app")

        networks = {name: start(stack, name, rabbit, restarting) for name in names}
        confirm(networks, restart, links_return=False)


def control(node, command):
    subprocess.run(
        ["rabbitmqctl", command], env=node.environment, check=True, capture_output=True, timeout=HANG_SECONDS
    )

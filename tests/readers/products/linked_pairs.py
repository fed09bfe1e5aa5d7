"""Builds pairs of brokers whose link logs in."""

import json

from tests.brokers.activemq import broker, connector
from tests.readers.products.reported_faults import compose
from tests.readers.products.shovelling import RABBIT

LOGIN = 'authorization {user: ann, password: "k7right"}'
HASH = "$2a$04$OdkLlBvVDln09Wq39nWI/uPVcbrxrDhI2EQJsgGEFACp8Ke/VCgLy"
HASHED = LOGIN.replace("k7right", HASH)
RIGHT, WRONG = "nats://ann:k7right@", "nats://ann:k7wrong@"


def nats_pair(kind, listener="", url="nats://", own="", remote="", root=""):
    """Return the configurations of a hub and of an edge server that connects to it."""
    url = f'"{url}hub:7001"'
    edge = {
        "cluster": f"name: hub\nlisten: 0.0.0.0:7002\nroutes: [{url}]",
        "gateway": f"name: edge\nlisten: 0.0.0.0:7002\ngateways: [{{name: hub, url: {url}\n{remote}\n}}]",
        "leafnodes": f"remotes: [{{url: {url}\n{remote}\n}}]",
    }[kind]
    name = "" if kind == "leafnodes" else "name: hub"
    return {
        "hub": f"listen: 0.0.0.0:7003\n{root}\n{kind} {{\n{name}\nlisten: 0.0.0.0:7001\n{listener}\n}}\n",
        "edge": f"listen: 0.0.0.0:7004\n{kind} {{\n{edge}\n{own}\n}}\n",
    }


def nats_project(configs, flags="", image="nats", **more):
    return compose(image, "/n.conf", configs, command=f"-c /n.conf {flags}", **more)


def shovel(uri):
    return {"src-uri": "amqp://", "src-queue": "a", "dest-uri": uri, "dest-queue": "b"}


def rabbit_project(uri, settings="listeners.ssl.1 = 5671\n", **hub):
    parameter = {"component": "shovel", "vhost": "/", "name": "up", "value": shovel(uri)}
    path = "/etc/rabbitmq/rabbitmq.conf"
    services = {
        "hub": {"image": "rabbitmq:4", "volumes": [f"./hub.conf:{path}"], **hub},
        "edge": {**RABBIT, "volumes": [f"./edge.conf:{path}", "./edge.json:/edge.json"]},
    }
    return {
        "compose.yaml": f"services: {json.dumps(services, indent=1)}\n",
        "hub.conf": settings,
        "edge.conf": "load_definitions = /edge.json\n",
        "edge.json": json.dumps({"vhosts": [{"name": "/"}], "parameters": [parameter]}, indent=1),
    }


def activemq_pair(used, expected, host="hub"):
    edge = broker("edge", connector(host).replace("tcp:", f"{used}:"))
    return {"hub": broker("hub").replace("tcp:", f"{expected}:"), "edge": edge}


def named(configs, suffix):
    return {f"{name}.{suffix}": text for name, text in configs.items()}

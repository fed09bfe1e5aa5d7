"""Reads a RabbitMQ broker from its definitions. Each virtual host becomes a broker of the topology.

A message that is published to an exchange has the topic ``exchange.key``. `momlint.products.rabbitmq.links` computes
the topics that cross each link once all brokers are known. The model follows tests on RabbitMQ 4.2 and its source code.
"""

from __future__ import annotations

from momlint.network.locations import TOP, Token
from momlint.network.model import Node
from momlint.products.builder import BrokerBuilder
from momlint.products.context import Context
from momlint.products.rabbitmq.declarations import Vhost
from momlint.products.rabbitmq.definitions import read_definitions
from momlint.products.rabbitmq.federation import federate
from momlint.products.rabbitmq.loose_files import broker_files
from momlint.products.rabbitmq.model import Inputs, Rabbit
from momlint.products.rabbitmq.shovels import read_shovel
from momlint.products.rabbitmq.static_shovels import read_static_shovels
from momlint.products.text import read_text
from momlint.source.files import File
from momlint.source.template_variables import unknown_names


def read(file: File, context: Context) -> BrokerBuilder:
    """Read a definitions file or an Erlang configuration. Bad content becomes a problem, never an exception."""
    native = BrokerBuilder("rabbitmq", [], id=context.id, ports_known=False)
    imported, erlang = broker_files(file, context.files)
    if imported[:1] != [file]:
        native.texts.append((file.name, read_text(file.data, file.name, latin1=file in erlang)[0]))
    load_inputs(native, Inputs(context, imported, erlang))
    return native


def load_inputs(native: BrokerBuilder, inputs: Inputs) -> None:
    """Add the virtual hosts, federation links and shovels that `inputs` declare to a broker."""
    definitions = read_definitions(native, inputs)
    for file in inputs.erlang:
        read_static_shovels(native, file, inputs.context, definitions)
    if inputs.cluster and not definitions.cluster and not unknown_names(inputs.cluster.value):
        definitions.cluster = Token(inputs.cluster.value, native.at(inputs.cluster))
    if not definitions.vhosts:
        default = Vhost(inputs.vhost.value, native.at(inputs.vhost)) if inputs.vhost else Vhost("/", TOP)
        definitions.vhosts[default.name] = default
    keys = {name: "" if name == "/" or len(definitions.vhosts) == 1 else name for name in definitions.vhosts}
    native.server = server = Rabbit(definitions, keys, inputs)
    server.causes = dict(cause for request in inputs.requests for cause in request.causes)
    hosts: set[str] = set()
    if definitions.cluster is not None:
        native.called = definitions.cluster.text
        hosts = {native.called.rpartition("@")[2].lower()}
    for name, vhost in definitions.vhosts.items():
        native.brokers.append(Node(keys[name], vhost.at, hosts, {5671, 5672}))
        federate(native, vhost)
        for shovel in vhost.shovels:
            read_shovel(native, vhost, shovel)
    for shovel in definitions.static_shovels:
        read_shovel(native, next(iter(definitions.vhosts.values())), shovel)
    server.own_problems = len(native.problems)

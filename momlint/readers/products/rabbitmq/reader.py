"""Reads a RabbitMQ broker from its definitions. Each virtual host becomes a broker of the topology.

A message that is published to an exchange has the topic ``exchange.key``. `momlint.readers.products.rabbitmq.links`
computes the topics that cross each link once all brokers are known. The model follows tests on RabbitMQ 4.2 and its
source code.
"""

from __future__ import annotations

from momlint.model.network.locations import TOP, Token
from momlint.model.network.model import Listener, Node
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq.model import AMQP, Rabbit, RabbitInputs
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.readers.products.rabbitmq.reading.definitions import read_definitions
from momlint.readers.products.rabbitmq.reading.federation import federate
from momlint.readers.products.rabbitmq.reading.loose_files import broker_files, has_other_rights
from momlint.readers.products.rabbitmq.reading.shovels import read_shovel, read_static_shovels
from momlint.readers.products.text import read_text
from momlint.source.files import File
from momlint.source.placeholders import unknown_names
from momlint.source.values import text_at


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read a definitions file or an Erlang configuration. Bad content becomes a problem, never an exception."""
    broker = BrokerBuilder("rabbitmq", [], id=context.id, ports_known=False)
    imported, erlang = broker_files(file, context.files)
    if imported[:1] != [file]:
        broker.texts.append((file.name, read_text(file.data, file.name, latin1=file in erlang)[0]))
    load_inputs(broker, RabbitInputs(context, imported, erlang, has_other_rights=has_other_rights(file, context.files)))
    broker.listeners += [Listener(port, broker.nodes[0].at, AMQP) for port in (5672, 5671)]
    return broker


def load_inputs(broker: BrokerBuilder, inputs: RabbitInputs) -> None:
    """Add the virtual hosts, federation links and shovels that `inputs` declare to a broker."""
    definitions = read_definitions(broker, inputs)
    for file in inputs.erlang:
        read_static_shovels(broker, file, inputs.context, definitions)
    if inputs.cluster and not definitions.cluster and not unknown_names(inputs.cluster.value):
        definitions.cluster = Token(inputs.cluster.value, broker.at(inputs.cluster))
    if not definitions.vhosts:
        default = Vhost(inputs.vhost.value, broker.at(inputs.vhost)) if inputs.vhost else Vhost("/", TOP)
        definitions.vhosts[default.name] = default
    # A virtual host that an earlier revision leaves behind must not rename the others.
    left_behind = {text_at(entry, "name") for kept in inputs.kept for entry in kept.entries("vhosts")}
    declared = [name for name in definitions.vhosts if name not in left_behind]
    unnamed = declared[0] if len(declared) == 1 else "/"
    keys = {name: "" if name == unnamed else name for name in definitions.vhosts}
    broker.settings = server = Rabbit(definitions, keys, inputs)
    server.causes = dict(cause for request in inputs.requests for cause in request.causes)
    hosts: frozenset[str] = frozenset()
    if definitions.cluster is not None:
        broker.called = definitions.cluster.text
        hosts = frozenset({broker.called.rpartition("@")[2].lower()})
    for name, vhost in definitions.vhosts.items():
        broker.nodes.append(Node(keys[name], vhost.at, hosts, size_limit=inputs.size_limit))
        federate(broker, vhost)
        for shovel in vhost.shovels:
            read_shovel(broker, vhost, shovel)
    for shovel in definitions.static_shovels:
        read_shovel(broker, next(iter(definitions.vhosts.values())), shovel)
    server.input_problems = frozenset((problem.file, problem.span, problem.message) for problem in broker.problems)

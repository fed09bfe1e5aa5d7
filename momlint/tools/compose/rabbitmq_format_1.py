"""Reads the plan of a RabbitMQ folder of release 0.11 from its files, because a list of format 1 records none."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import yaml

from momlint.deployments.plans.comparison import next_record
from momlint.deployments.plans.items import NEW_FOLDER, Item
from momlint.deployments.plans.rabbitmq_items import BrokerItems
from momlint.findings import Place
from momlint.model.facts import rabbitmq_settings as facts
from momlint.model.network.topics import words_of
from momlint.model.recorded_plan import RecordedPlan
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Address
from momlint.model.written_files import COMPOSE_FILE
from momlint.plan.design import OPERATOR, Design, Refusal, servers_of
from momlint.plan.rabbitmq.definitions import SHOVEL_PLUGIN, cluster_name
from momlint.plan.rabbitmq.objects import Binding, Definitions, Exchange, Parameter, Policy, Queue, QueueUse, unescaped
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.project import Refused
from momlint.tools.compose.rabbitmq_definitions import PLAIN_PORT

_LINK_PLUGINS: Final = (SHOVEL_PLUGIN, facts.FEDERATION_PLUGIN)


def plan_of_files(design: Design, files: Mapping[str, str], _numbers: Numbers) -> RecordedPlan:
    """Return the items of a folder's unedited `files`. Raises `Refused` if one of the definitions is missing."""
    place = design.topology.place
    hosts: dict[str, list[str]] = defaultdict(list)
    for host, service in (yaml.load(files[COMPOSE_FILE], yaml.CSafeLoader)["services"] or {}).items():
        hosts[service["volumes"][0].split("/")[1]].append(host)
    brokers, users = {}, {}
    for name in hosts:
        if (path := f"{name}/definitions.json") not in files:
            reason = f"only the unedited `{path}` of the last run has the names of the queues"
            raise Refused([Refusal(place, reason, f"restore that file, or {NEW_FOLDER}")])
        sections = defaultdict(list, json.loads(files[path]))
        brokers[name], users[name] = _definitions(name, sections, place), [user["name"] for user in sections["users"]]
        enabled = files.get(f"{name}/enabled_plugins")
        brokers[name].plugins = {plugin for plugin in _LINK_PLUGINS if enabled is None or plugin in enabled}
    links = _Links(brokers, _external_brokers(design) | {host: name for name in hosts for host in hosts[name]}, place)
    for definitions in brokers.values():
        links.add_queues_of(definitions)
    source, items = BrokerItems(brokers.values(), {}), list[Item]()
    for name, definitions in brokers.items():
        items += source.of(
            definitions, [f"rabbit@{host.partition('.')[0]}" for host in hosts[name]], users[name], place
        )
    return next_record({}, items)


def _definitions(name: str, sections: Mapping[str, Sequence[Any]], place: Place) -> Definitions:
    """Return the objects of a broker. Each queue with a binding counts as the subscribers', until a shovel reads it."""
    definitions = Definitions(name)
    for exchange in sections["exchanges"]:
        alternate = exchange["arguments"].get("alternate-exchange")
        definitions.exchanges[exchange["name"]] = Exchange(place, exchange["internal"], alternate)
    for queue in sections["queues"]:
        replicas = queue["arguments"].get(facts.QUEUE_SIZE.name, 1)
        definitions.add_queue(queue["name"], Queue(place, replicas, is_quorum=replicas > 1))
    for entry in sections["bindings"]:
        binding = Binding(*(entry[key] for key in Binding._fields))
        definitions.bindings[binding] = None
        if binding.destination_type == "queue":
            topic = Address(binding.source, words_of(binding.routing_key)).topic
            topics = sorted([*definitions.uses[binding.destination].topics, topic])
            definitions.uses[binding.destination] = QueueUse("subscribers", topics, durable=True)
    for policy in sections["policies"]:
        target = unescaped(policy["pattern"][1:-1])
        definitions.policies[policy["name"]] = Policy(policy["apply-to"], target, policy["definition"])
    for parameter in sections["parameters"]:
        if parameter["component"] == "federation-upstream-set":
            definitions.upstream_sets[parameter["name"]] = [member["upstream"] for member in parameter["value"]]
        else:
            links = definitions.shovels if parameter["component"] == "shovel" else definitions.upstreams
            links[parameter["name"]] = Parameter("", OPERATOR, parameter["value"])
    return definitions


def _external_brokers(design: Design) -> dict[str, str]:
    """Return the name of each external broker, by the addresses that a URI may have for it."""
    return {
        address.removesuffix(f":{PLAIN_PORT}"): cluster_name(design, number)
        for number, broker in enumerate(design.topology.brokers)
        if broker.external
        for server in servers_of(design, number)
        for address in server.addresses(PLAIN_PORT)
    }


class _Links:
    """Finds the queues of the links. `names` has the broker at each address."""

    def __init__(self, brokers: Mapping[str, Definitions], names: Mapping[str, str], place: Place) -> None:
        self._brokers, self._names, self._place = brokers, names, place
        #: The exchanges that pass messages to each queue and each exchange of a broker.
        self._sources: dict[tuple[str, str, str], set[str]] = defaultdict(set)
        for name, definitions in brokers.items():
            for binding in definitions.bindings:
                self._sources[name, binding.destination_type, binding.destination].add(binding.source)
            for gate, exchange in definitions.exchanges.items():
                if exchange.alternate is not None:
                    self._sources[name, "exchange", exchange.alternate].add(gate)

    def add_queues_of(self, owner: Definitions) -> None:
        """State the use of the queues that a broker's links read."""
        for shovel in owner.shovels.values():
            self._add_shovel_queue(owner, shovel.value)
        for policy in (policy for policy in owner.policies.values() if policy.apply_to == "exchanges"):
            members = owner.upstream_sets.get(str(policy.definition.get("federation-upstream-set")))
            for name in members or [str(policy.definition["federation-upstream"])]:
                self._add_federation_queues(owner, policy.target, owner.upstreams[name].value)

    def _add_shovel_queue(self, owner: Definitions, keys: Mapping[str, Any]) -> None:
        queue = keys.get("src-queue", "")
        exchanges = sorted({*self._origins(owner, "queue", queue)})
        if not exchanges or keys["src-uri"] != "amqp://":
            return
        destination = [keys[key] for key in ("dest-exchange", "dest-exchange-key") if key in keys]
        if "dest-queue" in keys:
            destination = [DEFAULT_EXCHANGE, keys["dest-queue"]]
        elif len(destination) == 1 and destination == exchanges:
            destination = []
        targets = [*dict.fromkeys([*owner.uses[queue].targets, *self._dialled(keys["dest-uri"])])]
        owner.uses[queue] = QueueUse("shovel", targets=targets, destination=destination, exchanges=exchanges)

    def _add_federation_queues(self, owner: Definitions, local: str, keys: Mapping[str, Any]) -> None:
        remote = keys.get("exchange", local)
        name = facts.federation_queue(remote, owner.name, local)
        for source in filter(None, map(self._brokers.get, self._dialled(keys["uri"]))):
            sizes = (own.definition.get("target-group-size") for own in source.policies.values() if own.target == name)
            replicas = next((size for size in sizes if isinstance(size, int)), 1)
            source.federation_queues[name] = Queue(self._place, replicas, is_quorum=replicas > 1)
            source.uses[name] = QueueUse(
                "federation",
                targets=[owner.name],
                destination=[local],
                exchanges=[*dict.fromkeys(self._origins(source, "exchange", remote))] or [remote],
                upstream_exchange=remote,
            )

    def _origins(self, broker: Definitions, kind: str, name: str) -> Iterator[str]:
        """Yield the exchanges to which the messages of a queue or an internal exchange are published."""
        for source in self._sources[broker.name, kind, name]:
            yield from [*self._origins(broker, "exchange", source)] or [source]

    def _dialled(self, uris: str | list[str]) -> list[str]:
        if isinstance(uris, str):
            uris = [uris]
        addresses = (uri.rpartition("@")[2] for uri in uris)
        return [*dict.fromkeys(self._names.get(address, address) for address in addresses)]

"""Packages a network of RabbitMQ shovels and federation links."""

import json
from collections import defaultdict

from tests.readers.inputs.packagings.common import dump, resource
from tests.readers.products.shovelling import RABBIT

API = "rabbitmq.com/v1beta1"
EXCHANGE = {"type": "topic", "durable": True}
POLICY = {"pattern": "^events$", "apply-to": "exchanges", "definition": {"federation-upstream-set": "all"}}


def _parameter(link):
    if not link.variant:
        return "federation-upstream", {"uri": f"amqp://{link.peer}", "max-hops": link.hops}
    source = {"src-uri": "amqp://", "src-exchange": "events", "src-exchange-key": f"{link.topic}.#"}
    return "shovel", source | {"dest-uri": f"amqp://{link.peer}", "dest-exchange": "events"}


def _is_federated(links):
    return not all(link.variant for link in links)


def _definitions(links):
    def named(name, **fields):
        return {"vhost": "/", "name": name, **fields}

    binding = {"source": "events", "destination": "inbox", "destination_type": "queue", "routing_key": "#"}
    return {
        "vhosts": [{"name": "/"}],
        "exchanges": [named("events", **EXCHANGE)],
        "queues": [named("inbox", durable=True)],
        "bindings": [{"vhost": "/", **binding}],
        "parameters": [named(x.name, component=_parameter(x)[0], value=_parameter(x)[1]) for x in links],
        "policies": [named("federate", **POLICY)] * _is_federated(links),
    }


def _commands(name, links):
    lines = [
        "rabbitmqadmin declare exchange name=events type=topic",
        "rabbitmqadmin declare queue name=inbox",
        "rabbitmqadmin declare binding source=events destination=inbox routing_key='#'",
        *(f"rabbitmqctl set_parameter {_parameter(x)[0]} {x.name} '{json.dumps(_parameter(x)[1])}'" for x in links),
    ]
    policy = f"rabbitmqctl set_policy --apply-to exchanges federate '^events$' '{json.dumps(POLICY['definition'])}'"
    return "".join(f"docker compose exec -T {name} {line}\n" for line in lines + [policy] * _is_federated(links))


def _calls(name, links):
    calls = [
        ("PUT", "exchanges/%2F/events", EXCHANGE),
        ("PUT", "queues/%2F/inbox", {"durable": True}),
        ("POST", "bindings/%2F/e/events/q/inbox", {"routing_key": "#"}),
        *(("PUT", f"parameters/{_parameter(x)[0]}/%2F/{x.name}", {"value": _parameter(x)[1]}) for x in links),
        *[("PUT", "policies/%2F/federate", POLICY)] * _is_federated(links),
    ]
    return "".join(f"api {name} {method} {path} '{json.dumps(body)}'\n" for method, path, body in calls)


def _resources(name, links):
    def custom(kind, label, **spec):
        return resource(API, kind, f"{name}-{label}", spec={**spec, "rabbitmqClusterReference": {"name": name}})

    plugins = {"additionalPlugins": ["rabbitmq_shovel", "rabbitmq_federation"]}
    yield resource(API, "RabbitmqCluster", name, spec={"rabbitmq": plugins})
    yield custom("Exchange", "events", name="events", **EXCHANGE)
    yield custom("Queue", "inbox", name="inbox", durable=True)
    yield custom("Binding", "all", source="events", destination="inbox", destinationType="queue", routingKey="#")
    for link in links:
        common, uri = {"name": link.name, "uriSecret": {"name": link.name}}, f"amqp://{link.peer}"
        yield resource("v1", "Secret", link.name, stringData={"uri": uri, "srcUri": "amqp://", "destUri": uri})
        if link.variant:
            key = f"{link.topic}.#"
            yield custom("Shovel", link.peer, **common, srcExchange="events", srcExchangeKey=key, destExchange="events")
        else:
            yield custom("Federation", link.peer, **common, maxHops=link.hops)
    if _is_federated(links):
        definition = POLICY["definition"]
        yield custom("Policy", "all", name="federate", pattern="^events$", applyTo="exchanges", definition=definition)


MODULE = """variable "links" {}
locals {
  upstreams = { for link in var.links : link.name => link if !link.variant }
}
resource "rabbitmq_exchange" "events" {
  name = "events"
  settings { type = "topic" }
}
resource "rabbitmq_queue" "inbox" {
  name = "inbox"
  settings { durable = true }
}
resource "rabbitmq_binding" "all" {
  vhost            = "/"
  source           = rabbitmq_exchange.events.name
  destination      = rabbitmq_queue.inbox.name
  destination_type = "queue"
  routing_key      = "#"
}
resource "rabbitmq_shovel" "out" {
  for_each = { for link in var.links : link.name => link if link.variant }
  name     = each.key
  vhost    = "/"
  info {
    source_uri           = "amqp://"
    source_exchange      = "events"
    source_exchange_key  = "${each.value.topic}.#"
    destination_uri      = format("amqp://%s", each.value.peer)
    destination_exchange = "events"
  }
}
resource "rabbitmq_federation_upstream" "peer" {
  for_each = local.upstreams
  name     = each.key
  vhost    = "/"
  definition {
    uri      = "amqp://${each.value.peer}"
    max_hops = each.value.hops
  }
}
resource "rabbitmq_policy" "federate" {
  count = length(local.upstreams) > 0 ? 1 : 0
  name  = "federate"
  vhost = "/"
  policy {
    pattern    = "^events$"
    priority   = 0
    apply_to   = "exchanges"
    definition = { federation-upstream-set = "all" }
  }
}
"""
SITE = """provider "rabbitmq" {
  alias    = "NAME"
  endpoint = "http://NAME:15672"
}
module "NAME" {
  source    = "./modules/site"
  providers = { rabbitmq = rabbitmq.NAME }
  links     = var.links["NAME"]
}
"""


def packagings(network):
    found = defaultdict(lambda: defaultdict(str), files={})
    found["rabbitmqctl"]["compose.yaml"] = dump(
        {"services": {name: {**RABBIT, "environment": {**RABBIT["environment"]}} for name in network}}
    )
    found["rabbitmqctl"]["setup.sh"] = "#!/bin/sh\n"
    found["curl"]["setup.sh"] = '#!/bin/sh\napi() {\n  curl -fsS -X "$2" "http://$1:15672/api/$3" -d "$4"\n}\n'
    values = json.dumps({name: [link._asdict() for link in links] for name, links in network.items()}, indent=1)
    found["terraform"].update({"modules/site/main.tf": MODULE, "terraform.tfvars": f"links = {values}\n"})
    found["terraform"]["main.tf"] = 'variable "links" {}\n'
    for name, links in network.items():
        found["files"][f"{name}/definitions.json"] = json.dumps(_definitions(links), indent=1)
        found["rabbitmqctl"]["setup.sh"] += _commands(name, links)
        found["curl"]["setup.sh"] += _calls(name, links)
        found["operators"][f"{name}.yaml"] = dump(*_resources(name, links))
        found["terraform"]["main.tf"] += SITE.replace("NAME", name)
    return found

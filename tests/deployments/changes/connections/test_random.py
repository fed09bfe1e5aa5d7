"""Checks random edits of generated deployments.

The oracle compares each client's host, port and password with those of the broker. It reads no file.
"""

import json
import random
from dataclasses import dataclass, replace

import pytest

from tests.deployments.changes.connections.deployments import DOCKERFILE, compose, faults, report_of, service, workload
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

#: The scheme and the port of each image.
PRODUCTS = {
    "rabbitmq:4.1": ("amqp", 5672),
    "nats:2.10": ("nats", 4222),
    "emqx/emqx:5.8.0": ("mqtt", 1883),
    "apache/activemq-artemis:2.38.0": ("tcp", 61616),
    "apache/activemq-classic:6.1.4": ("tcp", 61616),
    "acme/private-bus:7": ("amqp", 5672),
}
#: The name of each form's file, and its text.
FORMS = {
    "yaml": ("etc/feed.yml", "feed:\n  host: {host}\n  port: {port}\n  username: shop\n  password: {password}\n"),
    "toml": ("etc/feed.toml", '[feed]\nfrom = "{url}"\n'),
    "ini": ("etc/feed.ini", "[feed]\nserver = {host}:{port}\nuser = shop\npassword = {password}\n"),
    "properties": ("etc/feed.properties", "# the feed\nfeed.from={url}\n"),
    "env": (".env", "FEED_HOST={host}\nFEED_PORT={port}\nFEED_USER=shop\nFEED_PASSWORD='{password}'\n"),
    "xml": ("App.config", '<configuration>\n<add key="Feed" value="{url}"/>\n</configuration>\n'),
    "elements": (
        "etc/feed.xml",
        "<feed>\n<host>{host}</host>\n<port>{port}</port>\n<password>{password}</password>\n</feed>\n",
    ),
    "json": ("etc/feed.json", "{json}\n"),
    "code": ("main.go", 'func main() {{\n\tDial("{url}")\n}}\n'),
    "variable": ("", ""),
}
EXTERNAL = "feed.example.com"


@dataclass(frozen=True)
class Address:
    host: str
    port: int
    password: str


@dataclass(frozen=True)
class Estate:
    platform: str
    image: str
    broker: Address
    forms: tuple[str, ...]
    clients: tuple[Address, ...]

    def files(self):
        files, variables = {}, {}
        for number, (form, client) in enumerate(zip(self.forms, self.clients, strict=True)):
            name, (file, text) = f"app{number}", FORMS[form]
            url = f"{PRODUCTS[self.image][0]}://shop:{client.password}@{client.host}:{client.port}"
            variables[name] = {} if file else {"FEED": url}
            files[f"{name}/Dockerfile"] = DOCKERFILE
            if file:
                as_json = json.dumps({"Feed": {"User": "shop", **vars(client)}}, indent=2)
                files[f"{name}/{file}"] = text.format(url=url, json=as_json, **vars(client))
        return files | self._deployment(variables)

    def _deployment(self, variables):
        login = (
            {"RABBITMQ_DEFAULT_USER": "shop", "RABBITMQ_DEFAULT_PASS": self.broker.password} if self.has_login else {}
        )
        if self.platform == "compose":
            clients = {name: {"build": name, "environment": own} for name, own in variables.items()}
            return {
                "compose.yaml": compose(**{self.broker.host: {"image": self.image, "environment": login}}, **clients)
            }
        port = PRODUCTS[self.image][1]
        exposed = service(self.broker.host, "bus", port).replace(f" port: {port}", f" port: {self.broker.port}")
        files = {f"{name}.yaml": workload(name, f"acme/{name}", own) for name, own in variables.items()}
        files |= {"bus.yaml": workload("bus", self.image, login, [port]), "exposed.yaml": exposed}
        if self.platform == "kustomize":
            files["kustomization.yaml"] = f"resources: [{', '.join(files)}]\n"
        return {f"deploy/{name}": text for name, text in files.items()}

    @property
    def has_login(self):
        return self.image.startswith("rabbitmq")

    def expected(self):
        """Return the severity of the worst client that no longer connects."""
        pairs = zip(self.forms, self.clients, strict=True)
        broken = {form for form, client in pairs if client != self.broker and client.host != EXTERNAL}
        return "error" if broken - {"code"} else "warning" if broken else ""


def random_change(chance):
    image = chance.choice([*PRODUCTS, "rabbitmq:4.1"])
    address = Address("post", PRODUCTS[image][1], "walrus41")
    forms = tuple(chance.choices([*FORMS], k=chance.randint(1, 4)))
    before = Estate(
        chance.choice(["compose", "kubernetes", "kustomize"]), image, address, forms, (address,) * len(forms)
    )
    edits = [{"host": "mail"}, {"port": address.port + 7}, *[{"password": "heron77"}] * before.has_login]
    edit = chance.choice(edits)
    edited = replace(address, **edit)
    if chance.random() < 0.5 and (before.platform != "compose" or "port" not in edit):
        share = chance.choice([0.5, 1])
        clients = tuple(edited if chance.random() < share else address for _ in forms)
        return before, replace(before, broker=edited, clients=clients)
    clients = [*before.clients]
    clients[chance.randrange(len(forms))] = chance.choice([edited, edited, replace(edited, host=EXTERNAL)])
    return before, replace(before, clients=tuple(clients))


@pytest.mark.parametrize("seed", seeds(8))
def test_a_random_edit_has_the_severity_of_its_worst_client(seed):
    before, after = random_change(random.Random(seed))
    severities = [finding.severity for finding in faults(report_of(before.files(), after.files()))]
    assert min(severities, default="") == after.expected(), (before, after)

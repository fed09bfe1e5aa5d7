"""An adapter gets the same generic resources from Terraform, CloudFormation and Kubernetes."""

from __future__ import annotations

from dataclasses import FrozenInstanceError, replace

import pytest

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.readers.formats.packaging import Adapter, Aws, Kubernetes, Packaging, Terraform, merged
from momlint.readers.formats.registry import FORMATS
from momlint.readers.formats.resources import references_in
from momlint.readers.inputs.packagings import known_products
from tests.support.repositories import check, codes, write

TERRAFORM = """\
variable "prefix" { default = "shop" }
resource "toy_topic" "orders" {
  name = "${var.prefix}-orders"
}
resource "toy_subscription" "billing" {
  count = var.copies
  topic = toy_topic.orders.arn
  url   = toy_topic.orders.url
  retry { limit = 3 }
}
data "toy_policy" "open" { actions = ["send"] }
resource "other_thing" "unrelated" {}
"""
CLOUDFORMATION = """\
Parameters: {Prefix: {Type: String, Default: shop}, Stage: {Type: String}}
Conditions: {Live: !Equals [!Ref Stage, live], Never: !Equals [a, b]}
Resources:
  Orders:
    Type: Toy::Topic
    Properties:
      Name: !Sub ${Prefix}-orders
  Billing:
    Type: Toy::Subscription
    Condition: Live
    Properties: {Topic: !GetAtt Orders.Arn, Url: !GetAtt Orders.url, Retry: [{Limit: 3}]}
  Retired: {Type: Toy::Subscription, Condition: Never}
  Unrelated: {Type: Other::Thing}
"""
KUBERNETES = """\
apiVersion: toy.example/v1
kind: Topic
metadata: {name: orders}
spec:
  name: shop-orders
---
apiVersion: toy.example/v1
kind: Subscription
metadata: {name: billing}
spec: {topicReference: {name: orders}}
---
apiVersion: other.example/v1
kind: Topic
metadata: {name: unrelated}
"""
RECEIVED = []


def record(resources):
    RECEIVED.append(resources)


def computed(resource, attribute):
    return f"toy://{resource.name.value.lower()}" if attribute == "url" else None


def adapters(*types):
    return (Adapter(types, f"{__name__}:record", f"{__name__}:computed"),)


TOY = Packaging(
    terraform=Terraform(adapters=adapters("toy_topic", "toy_subscription", "data.toy_policy")),
    aws=Aws(adapters=adapters("Toy::Topic", "Toy::Subscription")),
    kubernetes=Kubernetes(adapters=adapters("toy.example/Topic", "toy.example/Subscription")),
)


def received(format_, file, text):
    """Return the resources of a file that discovery finds only because the adapter lists its types."""
    products = replace(known_products(), **merged([TOY]))
    write({file: text})
    assert load(FORMATS[format_].detect)(file, text.encode(), products)
    RECEIVED.clear()
    load(FORMATS[format_].read)([file], Access("."), {}, products)
    (resources,) = RECEIVED
    return resources


def place(scalar):
    return scalar.source.file, scalar.span.start.line


def test_terraform():
    found = received("terraform", "main.tf", TERRAFORM)
    topic, subscription, policy = found.resources
    assert (topic.type, topic.attributes.text("name"), topic.doubt) == ("toy_topic", "shop-orders", None)
    assert (place(topic.name), place(topic.attributes.at["name"])) == (("main.tf", 2), ("main.tf", 3))
    assert subscription.references == ("toy_topic.orders.arn",)
    assert found.find("toy_topic.orders.arn") == [topic]
    assert subscription.attributes["url"] == "toy://orders"
    assert subscription.attributes["retry"][0]["limit"] == "3"
    assert "`copies`" in subscription.doubt.message
    assert (policy.type, policy.attributes["actions"]) == ("data.toy_policy", ("send",))


def test_cloudformation():
    found = received("cloudformation", "stack.yaml", CLOUDFORMATION)
    topic, subscription, retired = found.resources
    assert (topic.type, topic.attributes.text("Name"), topic.doubt) == ("Toy::Topic", "shop-orders", None)
    assert (place(topic.name), place(topic.attributes.at["Name"])) == (("stack.yaml", 4), ("stack.yaml", 7))
    assert subscription.references == ("Orders.Arn",)
    assert found.find(*references_in(subscription.attributes["Topic"])) == [topic]
    assert subscription.attributes["Url"] == "toy://orders"
    assert subscription.attributes["Retry"][0]["Limit"] == "3"
    assert "`Stage`" in subscription.doubt.message
    assert (subscription.exists, retired.exists) == (True, False)


def test_kubernetes():
    found = received("kubernetes", "objects.yaml", KUBERNETES)
    topic, subscription = found.resources
    name = topic.attributes["spec"].text("name")
    assert (topic.type, name, place(name.pieces[0])) == ("toy.example/Topic", "shop-orders", ("objects.yaml", 5))
    assert found.find(*subscription.references) == [topic]


def test_a_resource_is_frozen():
    topic = received("terraform", "main.tf", TERRAFORM).resources[0]
    with pytest.raises(FrozenInstanceError):
        topic.type = "toy_queue"
    with pytest.raises(TypeError):
        topic.attributes["name"] = None


RSMB = "listener 1883 INADDR_ANY mqtts\nconnection self\naddress localhost:1883\ntopic t/# out\n"
INDENTED = "".join(f"          {line}\n" for line in RSMB.splitlines())


@pytest.mark.parametrize(
    "packaging",
    [
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: sn}\ndata:\n  broker.conf: |\n",
        "- hosts: sn\n  tasks:\n    - copy:\n        dest: /opt/sn/broker.conf\n        content: |\n",
    ],
)
def test_a_product_that_describes_no_image_is_read_from_its_file(packaging):
    write({"loose/broker.conf": RSMB, "packaged/site.yaml": packaging + INDENTED})
    report = check("packaged")
    assert report.summary.brokers == 1
    assert codes(report) == codes(check("loose"))

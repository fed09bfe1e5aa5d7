"""A repository with every kind of deployment, and versions of its files that join, split or break deployments."""

from tests.run.cache.cached_runs import BRIDGE, COMPOSE, LISTENER

TOPIC = """resource "aws_sns_topic" "events" {{
  name = "{}"
}}
output "topic" {{
  value = aws_sns_topic.events.arn
}}
"""
LOOKUP = 'data "aws_sns_topic" "events" {{\n  name = "{}"\n}}\n'
QUEUE = """resource "aws_sqs_queue" "jobs" {{
  name = {name}
}}
resource "aws_sns_topic_subscription" "jobs" {{{comment}
  topic_arn = {topic}
  protocol  = "sqs"
  endpoint  = aws_sqs_queue.jobs.arn
}}
"""
POLICY = """resource "aws_sqs_queue_policy" "jobs" {{
  queue_url = {queue}
  policy = jsonencode({{ Statement = [{{
    Effect = "Allow", Principal = {{ Service = "{service}.amazonaws.com" }}, Action = "sqs:SendMessage", Resource = "*"
  }}] }})
}}
"""
CALL = 'module "queue" {{\n  source = "../../modules/queue"\n  name = "{}"\n  topic = aws_sns_topic.events.arn\n}}\n'
UNIT = 'terraform {{\n  source = "../modules/topic"\n}}\ninputs = {{\n  name = "{}"\n}}\n'
EXPORT = """Resources:
  Alerts:
    Type: AWS::SNS::Topic
Outputs:
  Alerts:
    Value: !Ref Alerts
    Export: {{Name: {}}}
"""
IMPORT = """Resources:
  Pager:
    Type: AWS::SQS::Queue
  Subscription:
    Type: AWS::SNS::Subscription
    Properties:
      TopicArn: !ImportValue {}
      Protocol: sqs
      Endpoint: !GetAtt Pager.Arn
"""
NAMED = """Parameters:
  Label: {{Type: String, Default: {}}}
Resources:
  Events:
    Type: AWS::SNS::Topic
    Properties: {{TopicName: !Ref Label}}
"""
MANIFEST = """apiVersion: v1
kind: ConfigMap
metadata: {{name: {name}}}
data:
  mosquitto.conf: |
    listener 1883
    connection up
    address {peer}:1883
    topic t/# both
---
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec: {{selector: {{app: {name}}}, ports: [{{port: 1883}}]}}
---
apiVersion: v1
kind: Pod
metadata: {{name: {name}, labels: {{app: {name}}}}}
spec:
  containers:
    - name: mqtt
      image: eclipse-mosquitto:2
      volumeMounts: [{{name: config, mountPath: /mosquitto/config}}]
  volumes: [{{name: config, configMap: {{name: {name}}}}}]
"""
PLAYBOOK = """- hosts: all
  tasks:
    - copy: {src: broker.cfg, dest: /etc/mosquitto/mosquitto.conf}
"""
TOPOLOGY = "momlint: 1\nbrokers: [a, b{}]\nlinks: [[a, b]]\n"
REQUIREMENTS = "momlint: 1\ndeployment: .\ntopics:\n  {}: {{publishers: [hub], subscribers: [hub]}}\n"


def _consumer(topic, comment=""):
    queue = QUEUE.format(name='"warehouse-jobs"', topic="data.aws_sns_topic.events.arn", comment=comment)
    return LOOKUP.format(topic) + queue


def _module(service):
    queue = QUEUE.format(name="var.name", topic="var.topic", comment="")
    return 'variable "name" {}\nvariable "topic" {}\n' + queue + _policy(service)


def _policy(service, queue="aws_sqs_queue.jobs.id"):
    return POLICY.format(queue=queue, service=service)


def _broker(*peers):
    return LISTENER + "".join(BRIDGE.format(peer).replace(" up", f" to-{peer}") for peer in peers)


#: The versions of each file. None stands for a missing file.
VERSIONS = {
    "aws/orders/main.tf": [TOPIC.format("checkout-orders"), TOPIC.format("checkout-refunds"), None],
    "aws/warehouse/main.tf": [
        _consumer("elsewhere-parcels"),
        _consumer("checkout-orders"),
        _consumer("checkout-orders") + _policy("sns"),
        _consumer("checkout-orders", " # momlint: ignore[MOM8]"),
    ],
    "aws/warehouse/policy.tf": [None, _policy("sns"), _policy("events")],
    "aws/grants/main.tf": [None, _policy("sns", '"https://sqs.eu-west-1.amazonaws.com/111122223333/warehouse-jobs"')],
    "aws/billing/main.tf": [TOPIC.format("billing") + CALL.format("invoices"), TOPIC.format("checkout-orders")],
    "aws/search/main.tf": [
        TOPIC.format("search") + CALL.format("indexing"),
        'variable "name" {\n  default = "search"\n}\n' + TOPIC.format("${var.name}") + CALL.format("indexing"),
    ],
    "aws/search/prod.tfvars": [None, 'name = "search.fifo"\n', 'name = "checkout-orders"\n'],
    "aws/deploy.sh": [None, "TF_VAR_name=x terraform apply\n", "aws sqs set-queue-attributes --attributes Policy=x\n"],
    "modules/queue/main.tf": [_module("sns"), _module("events"), "resource {"],
    "modules/topic/main.tf": ['variable "name" {}\n' + TOPIC.format("${var.name}")],
    "live/terragrunt.hcl": [UNIT.format("live"), UNIT.format("renamed"), UNIT.format("checkout-orders"), None],
    "stacks/alerts.yaml": [EXPORT.format("harbour-alerts"), EXPORT.format("airport-alerts"), None],
    "stacks/pager.yaml": [IMPORT.format("airport-alerts"), IMPORT.format("harbour-alerts")],
    "first/template.yaml": [NAMED.format("first"), NAMED.format("elsewhere-parcels")],
    "second/template.yaml": [NAMED.format("second"), NAMED.format("third"), NAMED.format("checkout-orders")],
    "second/deploy.sh": [None, "aws cloudformation deploy --parameter-overrides Label=other\n"],
    "north/mosquitto.conf": [_broker("cloud.example.com"), _broker("south"), _broker("west")],
    "south/mosquitto.conf": [_broker(), _broker("north"), _broker("north") + "# momlint: ignore[MOM801]\n", None],
    "shop/compose.yaml": [COMPOSE.format("hub.cfg"), COMPOSE.format("${FILE}"), COMPOSE.format("../lab/hub.cfg")],
    "shop/hub.cfg": [_broker(), _broker("hub"), _broker("north"), None],
    "shop/.env": [None, "FILE=hub.cfg\n"],
    "lab/compose.yaml": [COMPOSE.format("hub.cfg"), None],
    "lab/hub.cfg": [_broker(), _broker("hub"), _broker("x") + "remote_password hunter2-hunter2\n"],
    "lab/needs.mom.yaml": [None, REQUIREMENTS.format("t/x"), REQUIREMENTS.format("u/x")],
    "cluster/east/broker.yaml": [MANIFEST.format(name="east", peer=peer) for peer in ("a.example.com", "west")],
    "cluster/west/broker.yaml": [MANIFEST.format(name="west", peer=peer) for peer in ("b.example.com", "east")],
    "fleet/site.yaml": [PLAYBOOK],
    "fleet/inventory.ini": ["edge1\n", "edge1\nedge2\n"],
    "fleet/files/broker.cfg": [_broker("c.example.com"), _broker("edge1")],
    "plans/a.mom.yaml": [TOPOLOGY.format(""), TOPOLOGY.format(", c"), "momlint: 1\ninclude: [b.mom.yaml]\n"],
    "plans/b.mom.yaml": [TOPOLOGY.format(""), TOPOLOGY.format(", d")],
    "momlint.toml": [None, 'ignore = ["MOM801"]\n', 'exclude = ["aws/grants"]\n'],
}

"""Tests ECS task definitions in Terraform, CloudFormation and JSON."""

import json

import pytest

from momlint.readers.formats.ecs import tasks
from tests.support.repositories import check, codes, inspect, run, verdict, write


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def nats(peer="", cluster="k", **more):
    command = ["--cluster_name", cluster, "--cluster", "nats://0.0.0.0:6222"]
    command += [f"--routes=nats://u:PLANTED@{peer}"] if peer else []
    ports = [{"name": "route", "containerPort": 6222}]
    environment = [{"name": "SYS_PASSWORD", "value": "PLANTED"}]
    return {"name": "n", "image": "nats", "command": command, "environment": environment, "portMappings": ports, **more}


def terraform(name, *containers, service="", form="jsonencode({})"):
    return f"""
resource "aws_ecs_task_definition" "{name}" {{
  family = "{name}"
  network_mode = "awsvpc"
  container_definitions = {form.format(json.dumps(containers))}
}}
resource "aws_ecs_service" "{name}" {{
  task_definition = aws_ecs_task_definition.{name}.arn
  {service}
}}
"""


def task(name, *containers, **more):
    return {f"{name}.json": json.dumps({"family": name, "containerDefinitions": containers, **more})}


def assert_proved(brokers=2):
    report = check()
    assert (codes(report), report.summary.brokers, verdict(report)[:6]) == ([], brokers, "Proved")
    assert not any(broker["external"] for deployment in inspect() for broker in deployment["brokers"])


def assert_mismatch(file):
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM810", file)]
    assert "PLANTED" not in run("check", "--engine", "graph")[1] + run("inspect", "--format", "json")[1]


NETWORK = """
resource "aws_service_discovery_private_dns_namespace" "x" { name = "bus.local" }
resource "aws_service_discovery_service" "x" {
  name = "seed"
  dns_config { namespace_id = aws_service_discovery_private_dns_namespace.x.id }
}
resource "aws_alb" "x" {}
resource "aws_lb_target_group" "x" {}
resource "aws_lb_listener" "x" {
  load_balancer_arn = aws_alb.x.arn
  port = 9000
  default_action { target_group_arn = aws_lb_target_group.x.arn }
}
data "aws_route53_zone" "x" { name = "corp.example." }
resource "aws_route53_record" "x" {
  zone_id = data.aws_route53_zone.x.zone_id
  name = "route"
  alias { name = aws_alb.x.dns_name }
}
"""
REGISTRY = "service_registries { registry_arn = aws_service_discovery_service.x.arn }"
BALANCER = "load_balancer {\ntarget_group_arn = aws_lb_target_group.x.arn\ncontainer_port = 6222\n}"
CONNECT = (
    'service_connect_configuration {\nnamespace = %s\nservice {\nport_name = "route"\nclient_alias { port = 9 }\n}\n}'
)


@pytest.mark.parametrize(
    ("service", "address", "form"),
    [
        (REGISTRY, "seed.bus.local:6222", "jsonencode({})"),
        (BALANCER, "route.corp.example:9000", "jsonencode({})"),
        (BALANCER, "${aws_alb.x.dns_name}:9000", "<<EOT\n{}\nEOT"),
        (CONNECT % '"mesh"', "route.mesh:9", 'file("b.json")'),
        (CONNECT % "var.unknown", "route.mesh:9", 'templatefile("b.json", {{}})'),
    ],
)
@pytest.mark.slow
def test_terraform(service, address, form):
    def build(cluster):
        second = nats(address, cluster)
        write({"main.tf": NETWORK + terraform("a", nats(), service=service) + terraform("b", second, form=form)})
        write({"b.json": json.dumps([second], indent=1)} if "file" in form else {})

    build("k")
    assert_proved()
    build("other")
    assert_mismatch("b.json" if "file" in form else "main.tf")


TEMPLATE = """
Parameters: {Count: {Type: Number, Default: 3}}
Conditions: {Extra: !Equals [1, 2]}
Resources:
  Space: {Type: "AWS::ServiceDiscovery::PrivateDnsNamespace", Properties: {Name: bus.local}}
  Entry: {Type: "AWS::ServiceDiscovery::Service", Properties: {Name: seed, NamespaceId: !Ref Space}}
  Task:
    Type: AWS::ECS::TaskDefinition
    Properties:
      ContainerDefinitions:
        - Name: n
          Image: public.ecr.aws/docker/library/nats:2.11
          Environment: [{Name: SYS_PASSWORD, Value: PLANTED}]
          Command: [--cluster, "nats://0.0.0.0:6222", --routes, !Sub "nats://${Entry.Name}.bus.local:6222"]
  Bus:
    Type: AWS::ECS::Service
    Properties:
      TaskDefinition: !Ref Task
      DesiredCount: !Ref Count
      ServiceRegistries: [{RegistryArn: !GetAtt Entry.Arn}]
  Spare: {Type: "AWS::ECS::Service", Condition: Extra, Properties: {TaskDefinition: !Ref Task}}
"""


@pytest.mark.slow
def test_cloudformation():
    write({"t.yaml": TEMPLATE})
    assert_proved(3)
    write({"t.yaml": TEMPLATE.replace("[--cluster,", "[-n, same, --cluster,").replace("Default: 3", "Default: 2")})
    assert_mismatch("t.yaml")


@pytest.mark.slow
def test_json_tasks_answer_to_their_families():
    write(task("seed", nats()) | task("second", nats("seed.bus.local:6222")))
    assert_proved()
    write(task("second", nats("seed.bus.local:6222", "other")))
    assert_mismatch("second.json")


@pytest.mark.parametrize(("mode", "address"), [("awsvpc", "localhost"), ("bridge", "alias")])
def test_containers_of_one_task(mode, address):
    command = ["-p", "4223", "--cluster", "nats://0.0.0.0:6223", "--routes", f"nats://{address}:6222"]
    write(task("pair", nats(), nats(name="m", command=command, links=["n:alias"]), networkMode=mode))
    assert_proved()


def test_a_container_writes_the_configuration_of_another():
    def site(name, peer, topic):
        shared = {"mountPoints": [{"sourceVolume": "v", "containerPath": "/mosquitto/config"}]}
        text = f"listener 1883\nallow_anonymous true\nconnection c\naddress {peer}.bus.local\ntopic {topic} out"
        init = {
            "name": "i",
            "image": "busybox",
            "command": ["sh", "-c", f"echo '{text}' > /mosquitto/config/mosquitto.conf"],
        }
        broker = {"name": "b", "image": "eclipse-mosquitto", "portMappings": [{"containerPort": 1883}]}
        return task(
            name, init | shared, broker | shared | {"dependsOn": [{"containerName": "i", "condition": "SUCCESS"}]}
        )

    write(site("east", "west", "a") | site("west", "east", "b"))
    assert_proved()
    write(site("west", "east", "a"))
    assert codes(check()) == ["MOM801 error"]


@pytest.mark.parametrize(
    "text",
    [
        terraform("b", nats("${aws_alb.x.dns_name}:9000")),
        terraform("b", nats(), service="desired_count = var.n"),
        terraform("b", nats(), service="desired_count = 3"),
        terraform("b", nats(command="${var.arguments}")),
        terraform("b", nats(command=["sh", "-c", "nats-server ${var.flags}"])),
        terraform("b", nats(environment="${var.environment}")),
        terraform("b", nats(environmentFiles=[{"value": "arn", "type": "s3"}])),
        terraform("b", nats(command=["-c", "/efs/n.conf"], mountPoints=[{"containerPath": "/efs"}])),
        terraform("b", nats("seed.bus.local", image="${var.image}")),
        terraform("b", nats(image="1.dkr.ecr.x.amazonaws.com/nats", command=[])),
        terraform("b", nats(image=["nats"])),
        terraform("b", nats(), form="<<EOT\n{},\nEOT"),
        terraform("nats", form="module.remote.json"),
    ],
    ids=range(13),
)
def test_gaps_are_reported(text, monkeypatch):
    monkeypatch.setattr(tasks, "MAX_REPLICAS", 2)
    monkeypatch.setattr("momlint.readers.formats.containers.MAX_REPLICAS", 2)
    write({"main.tf": NETWORK + terraform("a", nats("far.example"), service=REGISTRY) + text})
    assert set(codes(check())) == {"MOM816 note"}


def test_applications_and_unchanged_private_images_are_ignored():
    client = {"name": "c", "image": "shop", "environment": [{"name": "NATS_URL", "value": "nats://bus:4222"}]}
    write(task("shop", client) | task("bus", nats(image="1.dkr.ecr.x.amazonaws.com/nats", command=[])))
    write({"main.tf": terraform("c", client), "bad.json": task("x", client)["x.json"][:-1]})
    write({"nats.conf": 'leafnodes { remotes: [{url: "nats://far.example"}] }'})
    assert verdict(check()).startswith("Proved")


def test_malformed_and_oversized_files_are_reported(monkeypatch):
    monkeypatch.setattr(tasks, "MAX_CONTAINERS", 2)
    write({"a.json": task("a", nats())["a.json"][:-1], "t.yaml": TEMPLATE})
    first, second = (finding.message for finding in check().findings)
    assert "not valid JSON" in first
    assert "more than 2 containers" in second


@pytest.mark.parametrize(("prefix", "expected"), [("", "Proved"), ("if ((; ", "Incomplete")])
def test_a_sidecar_sets_up_rabbitmq(prefix, expected):
    shovel = {"value": {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://far.example", "dest-queue": "a"}}
    script = f"{prefix}curl -X PUT localhost:15672/api/parameters/shovel/%2f/s -d '{json.dumps(shovel)}'"
    sidecar = {"name": "c", "image": "alpine", "command": ["sh", "-c", script]}
    plugins = {"name": "RABBITMQ_ENABLED_PLUGINS", "value": "rabbitmq_management,rabbitmq_shovel"}
    broker = {"name": "r", "image": "rabbitmq:4-management", "environment": [plugins]}
    write(task("bus", broker, sidecar, networkMode="awsvpc"))
    assert verdict(check()).startswith(expected)


@pytest.mark.slow
@pytest.mark.parametrize(("peer", "expected"), [("", 1), ("seed.bus.local:6222", 0)])
def test_a_load_balancer_spreads_clients_over_tasks_without_routes(peer, expected):
    service = f"desired_count = 3\n{REGISTRY}\n{BALANCER.replace('6222', '4222')}"
    write({"main.tf": NETWORK + terraform("b", nats(peer), service=service)})
    assert codes(check()).count("MOM849 warning") == expected

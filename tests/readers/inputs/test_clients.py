"""Applications attach to the deployments whose brokers they certainly use, in every packaging."""

import json

import pytest

from bench.deployments import bench_clients
from tests.readers.inputs.attached_clients import BOOTSTRAP, KAFKA, RABBITMQ, attached, located, manifest, workload
from tests.support.renderers import require_renderers
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.usefixtures("repository")


def compose(**services):
    return json.dumps({"services": services})


def app(url="amqp://mq:5672", **more):
    return {"image": "app", "environment": {"AMQP_URL": url}, **more}


@pytest.mark.parametrize(
    ("client", "expected"),
    [
        (app(), ["api@mq"]),
        (app("amqp://elsewhere.example.com"), []),
        (app(networks=["other"]), ["api@mq"]),
        (app("amqp://localhost:5672"), ["api@mq"]),
        (app("amqp://localhost:5672", network_mode="service:mq"), ["api@mq"]),
        (app("amqp://host.docker.internal:5673"), ["api@mq"]),
        (app("${AMQP_URL}"), ["api@"]),
    ],
)
def test_a_compose_service_stays_with_the_broker_that_its_address_means(client, expected):
    write({"compose.yaml": compose(mq={"image": "rabbitmq:4", "ports": ["5673:5672"]}, api=client)})
    assert attached() == {"repository": expected}


def test_another_compose_project_attaches_only_through_a_shared_network():
    def on_network(**services):
        shared = {name: {**service, "networks": ["bus"]} for name, service in services.items()}
        return json.dumps({"services": shared, "networks": {"bus": {"name": "bus"}}})

    write({"infra/compose.yaml": on_network(mq={"image": "rabbitmq:4"}), "shop/compose.yaml": on_network(api=app())})
    write({"lab/compose.yaml": compose(probe=app()), "own/compose.yaml": on_network(mq={"image": "proxy"}, web=app())})
    assert attached() == {"infra": ["api@mq"]}


def test_each_compose_variant_has_its_own_clients():
    write({"compose.yaml": compose(mq={"image": "rabbitmq:4"}, api=app())})
    write({"compose.prod.yaml": compose(api={"environment": {"AMQP_URL": "amqps://cloud.example.com"}})})
    assert attached() == {"repository": ["api@mq"], "repository:compose.prod.yaml": []}


@pytest.mark.parametrize("environments", [("staging", "production"), ("north", "south")])
@pytest.mark.slow
def test_sibling_environments_keep_their_clients(environments):
    for name in environments:
        write({"kafka/kafka.yaml": KAFKA, "api/api.yaml": workload(topic=name)}, name)
    assert sorted(attached().values()) == [[f"api@bus {name}"] for name in sorted(environments)]


@pytest.mark.parametrize("other", ["prod", "south"])
@pytest.mark.slow
def test_a_client_does_not_use_the_broker_of_another_environment(other):
    own = "staging" if other == "prod" else "north"
    write({f"{own}/kafka/kafka.yaml": KAFKA, f"{own}/api/api.yaml": workload()})
    write({f"{other}/api/api.yaml": workload(topic="other")})
    assert attached() == {"kafka": ["api@bus events-1"]}


@pytest.mark.slow
def test_overlays_pair_by_their_names_and_apply_their_patches():
    write({"kafka/base/kafka.yaml": KAFKA, "kafka/base/kustomization.yaml": "resources: [kafka.yaml]"})
    write({"api/base/api.yaml": workload(), "api/base/kustomization.yaml": "resources: [api.yaml]"})
    merge = workload(address="", user="", topic="merged")
    operation = "- {op: replace, path: /spec/template/spec/containers/0/env/2/value, value: replaced}"
    inline = f"patches:\n  - target: {{kind: Deployment}}\n    patch: |-\n      {operation}\n"
    unknown = inline.replace("op: replace", "op: move")
    for name, patches in (("eu", "patches: [{path: patch.yaml}]"), ("us", inline), ("asia", unknown)):
        write({f"kafka/{name}/kustomization.yaml": "resources: [../base]"})
        write({f"api/{name}/kustomization.yaml": f"resources: [../base]\n{patches}"})
    write({"api/eu/patch.yaml": merge, "api/mars/kustomization.yaml": "resources: [../base]"})
    assert attached() == {"eu": ["api@bus merged"], "us": ["api@bus replaced"], "asia": []}
    assert located() == [("MOM830", "api/eu/patch.yaml", 5), ("MOM830", "api/us/kustomization.yaml", 5)]


@pytest.mark.slow
def test_a_workload_gets_the_config_map_of_each_environment():
    write({"api/api.yaml": workload(address="", topic="", envFrom=[{"configMapRef": {"name": "settings"}}])})
    for name in ("dev", "prod", "example"):
        data = {"KAFKA_BOOTSTRAP_SERVERS": BOOTSTRAP, "KAFKA_TOPIC": name}
        write({f"settings/{name}.yaml": manifest("ConfigMap", "settings", data=data)})
    write({"dev/kafka.yaml": KAFKA, "prod/kafka.yaml": KAFKA})
    assert attached() == {"dev": ["api@bus dev"], "prod": ["api@bus prod"]}


def test_names_that_several_files_share_belong_to_no_single_client():
    data = {"KAFKA_ORDERS_TOPIC": "orders", "KAFKA_BILLS_TOPIC": "bills"}
    write({"kafka.yaml": KAFKA, "topics.yaml": manifest("ConfigMap", "topics", data=data)})
    for name in ("api", "web"):
        write({f"{name}.yaml": workload(name, topic="", user=name, envFrom=[{"configMapRef": {"name": "topics"}}])})
    assert attached() == {"repository": ["api@bus ? ?", "web@bus ? ?"]}


def test_a_manifest_that_its_kustomization_omits_is_no_client():
    write({"kafka/kafka.yaml": KAFKA, "apps/api.yaml": workload(), "apps/web.yaml": workload("web")})
    write({"apps/kustomization.yaml": "resources: [api.yaml]"})
    assert attached() == {"kafka": ["api@bus events-1"]}


def test_namesakes_in_two_namespaces_get_unique_names():
    write({"kafka.yaml": KAFKA, "shop/api.yaml": workload(), "blog/api.yaml": workload(namespace="blog")})
    assert attached() == {"repository": ["api.blog@bus events-1", "api.shop@bus events-1"]}


def test_an_external_name_leads_to_the_broker():
    alias = manifest("Service", "kafka", spec={"type": "ExternalName", "externalName": BOOTSTRAP.partition(":")[0]})
    write({"kafka/kafka.yaml": KAFKA, "api/api.yaml": workload(address="kafka:9092") + alias})
    assert attached() == {"kafka": ["api@bus events-1"]}


def test_a_scaler_takes_its_address_from_its_workload_or_uses_the_only_cluster():
    def scaler(name, **metadata):
        triggers = [{"type": "rabbitmq", "metadata": {"queueName": "jobs", **metadata}}]
        spec = {"scaleTargetRef": {"name": "api"}, "triggers": triggers}
        return manifest("ScaledObject", name, version="keda.sh/v1alpha1", spec=spec)

    variables = [{"name": "INNER", "value": "amqp://hutch.queues"}, {"name": "OUTER", "value": "amqp://a.example.com"}]
    write({"rabbitmq/cluster.yaml": RABBITMQ, "api/api.yaml": workload(env=variables)})
    write({"api/scalers.yaml": scaler("a", hostFromEnv="INNER") + scaler("b", hostFromEnv="OUTER") + scaler("c")})
    scalers = [hop for hop in attached()["rabbitmq"] if "scaler" in hop]
    assert scalers == ["a-scaler@hutch jobs", "c-scaler@hutch jobs"]


def test_a_release_of_the_app_template_is_a_client():
    container = {"image": {"repository": "app"}, "env": {"KAFKA_BOOTSTRAP_SERVERS": BOOTSTRAP, "KAFKA_TOPIC": "a"}}
    spec = {
        "chart": {"spec": {"chart": "app-template"}},
        "values": {"controllers": {"api": {"containers": {"app": container}}}},
    }
    write(
        {
            "kafka/kafka.yaml": KAFKA,
            "api/release.yaml": manifest("HelmRelease", "api", "shop", "helm.toolkit.fluxcd.io/v2", spec=spec),
        }
    )
    assert attached() == {"kafka": ["api@bus a"]}


@pytest.mark.slow
def test_each_release_of_a_chart_is_a_client_in_its_environment():
    require_renderers()
    write({"dev/kafka.yaml": KAFKA, "prod/kafka.yaml": KAFKA})
    write({"Chart.yaml": "apiVersion: v2\nname: api\nversion: 1.0.0\n", "values.yaml": "topic: events-1\n"}, "api")
    write({"templates/api.yaml": workload(topic="{{ .Values.topic }}")}, "api")
    write({"values-dev.yaml": "topic: events-1\n", "values-prod.yaml": "topic: other\n"}, "api")
    assert attached() == {"dev": [], "prod": []}
    assert attached(render=True) == {"dev": ["api@bus events-1"], "prod": ["api@bus other"]}


def test_an_ecs_task_is_a_client():
    def task(family, image, **container):
        return json.dumps({"family": family, "containerDefinitions": [{"name": family, "image": image, **container}]})

    write({"hub.json": task("hub", "rabbitmq:4")})
    for name, host in (("api", "hub.shop.local"), ("web", "hub.example.com")):
        write({f"{name}.json": task(name, "app", environment=[{"name": "AMQP_URL", "value": f"amqp://{host}:5672"}])})
    assert attached() == {"repository": ["api@hub"]}


def test_docker_run_starts_a_client():
    client = "docker run -d --name {} --network bus -e AMQP_URL=amqp://rabbitmq:5672 shop/app:1\n"
    write({"start.sh": "#!/bin/sh\ndocker run -d --name rabbitmq --network bus rabbitmq:4\n" + client.format("api")})
    write({"web.sh": "#!/bin/sh\n" + client.format("web")})
    assert attached() == {"repository": ["api@rabbitmq", "web@rabbitmq"]}


@pytest.mark.slow
def test_a_topology_file_declares_the_host_of_a_client():
    write({"deploy/kafka.yaml": KAFKA, "deploy/api.yaml": workload(address="lb.example.com:9092", topic="other")})
    assert located() == []
    write({"topology.yaml": "momlint: 1\ndeployment: deploy\nbrokers: {bus: {hosts: [lb.example.com]}}\n"})
    assert located() == [("MOM830", "deploy/api.yaml", 5)]


def test_a_comment_in_the_file_of_a_client_suppresses_its_finding():
    faulty = workload(topic="other").replace("\nspec:", "\n# momlint: ignore[MOM830]\nspec:")
    write({"kafka/kafka.yaml": KAFKA, "api/api.yaml": faulty})
    assert located() == []


@pytest.mark.slow
@pytest.mark.parametrize("before", [BOOTSTRAP, ""])
def test_a_changed_client_is_checked_again(before):
    write({"kafka/kafka.yaml": KAFKA, "api/api.yaml": workload(address=before)})
    assert run("check", "--engine", "graph", ".")[0] == 0
    write({"api/api.yaml": workload(topic="other")})
    assert "MOM830" in run("check", "--engine", "graph", "--changed", "api/api.yaml")[1]


@pytest.mark.slow
@pytest.mark.parametrize("case", bench_clients.CASES)
def test_each_benchmark_has_a_finding_for_each_faulty_client(case):
    write(bench_clients.CASES[case](3, 1))
    assert [code for code, _, _ in located()] == ["MOM830"] * 3


@pytest.mark.slow
def test_no_solver_is_credited_with_the_check_of_names():
    write({"kafka.yaml": KAFKA, "api.yaml": workload()})
    assert [(entry.name, entry.state, entry.engines) for entry in check().verdict.properties] == [
        ("client-access", "holds", ())
    ]
    assert "z3" not in run("check", ".")[1]

"""Tests the edits of an address. The expected findings are model-labelled."""

import pytest

from momlint.findings.verdict import Status
from momlint.report import FORMATS
from tests.deployments.changes.connections.deployments import (
    DOCKERFILE,
    compose,
    outcome,
    replaced,
    report_of,
    service,
    workload,
)
from tests.support.repositories import check, run

pytestmark = pytest.mark.slow

C, SETTINGS, CODE = "compose.yaml", "shop/etc/intake.yml", "shop/main.py"
RABBIT = {
    "image": "rabbitmq:4.1",
    "environment": {"RABBITMQ_DEFAULT_USER": "shop", "RABBITMQ_DEFAULT_PASS": "walrus41"},
}
SHOP = {
    C: compose(post=RABBIT, shop={"build": "shop"}, relay={"image": "haproxy:3"}),
    "shop/Dockerfile": DOCKERFILE,
    SETTINGS: "jobs:\n  from: amqp://shop:walrus41@post:5672\n",
    CODE: 'Connection(host="post")\n',
}
ERROR = f"error {SETTINGS}"


def with_variables(**variables):
    return {C: compose(post=RABBIT, shop={"build": "shop", "environment": variables})}


@pytest.mark.parametrize(
    ("files", "edit", "expected"),
    [
        ({}, (SETTINGS, "post", "mail"), ERROR),
        ({}, (SETTINGS, "5672", "5673"), ERROR),
        ({}, (SETTINGS, "walrus41", "heron77"), ERROR),
        ({}, (SETTINGS, "shop:walrus41", "till:heron77"), ""),
        ({}, (SETTINGS, "post", "relay"), ""),
        ({}, (SETTINGS, "post", "post.example.com"), ""),
        ({}, (SETTINGS, "post", "${HOST:mail}"), ""),
        ({}, (SETTINGS, "post", "localhost"), f"warning {SETTINGS}"),
        ({}, (SETTINGS, "post:5672", "mail:5672  # momlint: ignore[MOM854]"), ""),
        ({}, (SETTINGS, "post", "post.default.svc"), ""),
        ({SETTINGS: "host: post\nuser: shop\npassword: walrus41\n"}, (SETTINGS, "walrus41", "!secret jobs"), ""),
        (
            {"shop/etc/prod.yml": "jobs: amqp://post\n"},
            ("shop/etc/prod.yml", "post", "mail"),
            "warning shop/etc/prod.yml",
        ),
        ({}, (CODE, "post", "mail"), f"warning {CODE}"),
        ({}, (CODE, "post", "localhost"), ""),
        ({"till/app.ini": "[a]\nb = amqp://mail\n"}, (SETTINGS, "post", "mail"), ""),
        (with_variables(JOBS_FROM="amqp://shop:walrus41@post"), (SETTINGS, "post", "mail"), ""),
        (with_variables(WORK="post:5672"), (C, "post:5672", "localhost:5672"), f"error {C}"),
        (with_variables(WORK="post:5672"), (C, "post:5672", "${WORK:-mail:5672}"), f"warning {C}"),
        (
            with_variables(A="${WORK}:5672", B="${WORK}:5672") | {".env": "WORK=post\n"},
            (".env", "post", "mail"),
            f"error {C}",
        ),
        ({SETTINGS: "jobs: [post:5672, relay:5672]\n"}, (SETTINGS, "post", "mail"), f"warning {SETTINGS}"),
        ({SETTINGS: "jobs: [post:5672, relay:5672]\n"}, (SETTINGS, "post:5672, relay", "relay:5672, post"), ""),
        ({SETTINGS: "jobs: host=post;username=shop\n"}, (SETTINGS, "post", "mail"), ERROR),
        ({SETTINGS: "jobs: failover:(tcp://post:5672)\n"}, (SETTINGS, "post", "mail"), ERROR),
        ({SETTINGS: "admin: post:15672\n"}, (SETTINGS, "15672", "15673"), ""),
        ({SETTINGS: "web: http://relay:8000\nhost: relay\n"}, (SETTINGS, "relay", "delay"), ""),
    ],
)
@pytest.mark.sample(9)
def test_an_address_of_a_deployed_broker(files, edit, expected):
    assert outcome(SHOP | files, edit) == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("pulse.shop.svc", "pulse.shop.svc.cluster.local", ""),
        ("pulse.shop.svc", "pulses.shop.svc", ERROR),
        ("pulse.shop.svc", "pulse.shp.svc", ERROR),
        ("pulse.shop.svc", "pulse.platform.svc", f"warning {SETTINGS}"),
        ("pulse.shop.svc", "pulse.io", ""),
    ],
)
def test_a_name_with_a_dot(old, new, expected):
    broker = (workload("bus", "nats:2.10") + service("pulse", "bus", 4222)).replace(
        "\nspec:", "\n  namespace: shop\nspec:"
    )
    assert outcome({"k8s/bus.yaml": broker, SETTINGS: f"feed: nats://{old}:4222\n"}, (SETTINGS, old, new)) == expected


@pytest.mark.parametrize(
    ("edited", "expected"),
    [(["loans"], "error k8s/loans.yaml"), (["loans", "fines"], ""), (["loans", "fines", "desk"], "")],
)
def test_a_broker_outside_the_repository(edited, expected):
    files = {
        f"k8s/{name}.yaml": workload(name, name, {"FEED": "nats://bus:4222"}) for name in ("loans", "fines", "desk")
    }
    assert outcome(files, *((f"k8s/{name}.yaml", "bus", "buses") for name in edited)) == expected


def test_a_new_external_network_may_have_the_host():
    network = C, "  shop:\n", "  shop:\n    networks: [default, site]\n"
    files = SHOP | {C: "networks:\n  site: {external: true}\n" + SHOP[C]}
    assert outcome(files, network, (SETTINGS, "post", "mail")) == f"warning {SETTINGS}"


def test_the_verdict_fails_only_with_a_base():
    files = SHOP | with_variables(AMQP_URL="amqp://shop:walrus41@post")
    assert report_of(files, replaced(files, (SETTINGS, "post", "mail"))).verdict.status is Status.FAILED
    assert not check().findings
    assert not check(base="HEAD", ignore=["MOM854"]).findings
    assert run("check", "--changed", "--base", "HEAD", SETTINGS)[0] == 1


@pytest.mark.parametrize("file", [C, "shop/jobs.json"])
def test_no_format_shows_a_password(file):
    settings = '{"jobs": {"host": "post", "user": "shop", "pw": "walrus41", "pin": "otter93"}}\n'
    files = SHOP | {SETTINGS: "", "shop/jobs.json": settings}
    report_of(files, replaced(files, (file, "walrus41", "heron77")))
    for name in FORMATS:
        code, output = run("check", ".", "--base", "HEAD", "--format", name)
        assert code == 1
        assert not any(secret in output for secret in ("walrus41", "heron77", "otter93"))

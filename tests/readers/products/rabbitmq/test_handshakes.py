"""The frame sizes, login mechanisms, ``local`` ends and permissions that stop a shovel. Real nodes confirm `CASES`."""

from collections.abc import Mapping
from typing import NamedTuple

import pytest

from momlint import Severity, Status
from tests.brokers.edits import rabbitmq
from tests.brokers.edits.comparison import Result, alarms, check, check_texts, classify, describe
from tests.brokers.edits.rabbitmq_deployments import BASES
from tests.brokers.edits.records import Deployment

ALL_RIGHTS = {"configure": ".*", "write": ".*", "read": ".*"}
GUEST = {
    "users": {"name": "guest", "password": "guest", "tags": []},
    "permissions": {"user": "guest", "vhost": "/", **ALL_RIGHTS},
}
STAGING = {"user": "admin", "vhost": "staging", **ALL_RIGHTS}


class Case(NamedTuple):
    """Edits the shovel from `shop` to `depot`. `text` is a part of the only finding, or empty if messages arrive."""

    text: str
    shovel: Mapping = {}
    query: str = ""
    depot_settings: Mapping = {}
    shop_settings: Mapping = {}
    shop_entries: Mapping = {}


CASES = {
    "small frames in the URI": Case("`frame_max` of 4096", query="?frame_max=4096"),
    "smallest frames in the URI": Case("", query="?frame_max=8192"),
    "small frames at the target": Case("refuses every AMQP 0-9-1", depot_settings={"frame_max": "4096"}),
    "small frames at the source": Case("", shop_settings={"frame_max": "4096"}),
    "only EXTERNAL": Case("mechanism `PLAIN`", depot_settings={"auth_mechanisms.1": "EXTERNAL"}),
    "only AMQPLAIN": Case("", depot_settings={"auth_mechanisms.1": "AMQPLAIN"}),
    "local with a remote host": Case("never connects to `depot`", shovel={"dest-protocol": "local"}),
    "local without guest": Case("does not list the user", shovel={"src-protocol": "local"}),
    "local with guest": Case("", shovel={"src-protocol": "local"}, shop_entries=GUEST),
    "permission": Case("virtual host `staging`", shop_entries={"permissions": STAGING}),
    "topic permission": Case("virtual host `staging`", shop_entries={"topic_permissions": STAGING | {"exchange": "x"}}),
    "declared virtual host": Case("", shop_entries={"permissions": STAGING, "vhosts": {"name": "staging"}}),
}


def deployment_of(name):
    case, repository = CASES[name], BASES["push shovel"]()
    shop, depot = repository.services.values()
    shovel = shop.definitions["parameters"][0]["value"]
    shovel.update(case.shovel)
    shovel["dest-uri"] += case.query
    shop.settings.update(case.shop_settings)
    depot.settings.update(case.depot_settings)
    for section, entry in case.shop_entries.items():
        shop.definitions.setdefault(section, []).append(entry)
    return Deployment(0, "push shovel", name, repository.files())


def report_with(name, old, new):
    return check_texts({path: text.replace(old, new) for path, text in deployment_of(name).files.items()})


@pytest.mark.parametrize("name", CASES)
def test_a_fault_is_one_error(name):
    report, text = check(deployment_of(name)), CASES[name].text
    found = [(finding.severity, text in finding.message) for finding in alarms(report)]
    expected = (Status.FAILED, [(Severity.ERROR, True)]) if text else (Status.PROVED, [])
    assert (report.verdict.status, found) == expected, report.findings


@pytest.mark.parametrize("name", ["small frames in the URI", "small frames at the target"])
def test_releases_before_4_1_accept_smaller_frames(name):
    assert report_with(name, "rabbitmq:4.2", "rabbitmq:4.0").verdict.status is Status.PROVED


@pytest.mark.parametrize(
    ("name", "condition"),
    [("small frames at the target", "connect"), ("only EXTERNAL", "login"), ("permission", "start")],
)
def test_a_custom_image_makes_the_failing_condition_an_assumption(name, condition):
    report = report_with(name, "rabbitmq:4.2", "example/rabbitmq:4.2")
    assert report.verdict.status is not Status.PROVED or condition in dict(report.verdict.assumptions)
    assert Severity.ERROR not in {finding.severity for finding in report.findings}


def test_the_management_plugin_imports_into_the_default_virtual_host():
    def status_with(vhost):
        files = dict(deployment_of("permission").files)
        files["shop/rabbitmq.conf"] = "management.load_definitions = /etc/rabbitmq/definitions.json\n"
        files["shop/rabbitmq.conf"] += f"default_vhost = {vhost}\n"
        return check_texts(files).verdict.status

    assert (status_with("staging"), status_with("/")) == (Status.PROVED, Status.FAILED)


def test_a_client_of_a_node_with_small_frames_may_use_amqp_1_0():
    files = dict(deployment_of("small frames at the source").files)
    files["compose.yaml"] += "  till: {image: shop/till, environment: {AMQP_URL: 'amqp://shop:5672'}}\n"
    (finding,) = alarms(check_texts(files))
    assert (finding.severity, "refuses every AMQP 0-9-1" in finding.message) == (Severity.WARNING, True)


@pytest.mark.release
def test_real_nodes_agree():
    deployments = [deployment_of(name) for name in CASES]
    for deployment, observation in zip(deployments, rabbitmq.observe(deployments, patience=3), strict=True):
        report = check(deployment)
        expected = Result.AGREED_LOST if CASES[deployment.edit].text else Result.AGREED_ARRIVED
        assert classify(report, observation) is expected, describe(deployment, observation, report)

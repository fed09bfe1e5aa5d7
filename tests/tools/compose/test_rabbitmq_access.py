"""Tests the users and permissions in the files of RabbitMQ designs, and what `check` makes of a missing one."""

import json
import re
from pathlib import Path

import pytest
import yaml

from tests.deployments.designs.round_trip import check
from tests.tools.compose.designs import render
from tests.tools.compose.rabbitmq_files import confirmed, definitions, design, edit, link

CLINIC = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [north, centre]
links:
  - {from: north, to: centre, kind: shovel, topics: ["lab.#", "scans.#"]}
  - {from: centre, to: north, kind: federation, topics: ["rota.eu.#"]}
topics:
  "lab.#": {publishers: [north], subscribers: [centre]}
  "scans.#": {publishers: [north], subscribers: [centre]}
  "rota.eu.#": {publishers: [centre], subscribers: [north]}
  "pay.staff.#": {publishers: [centre], subscribers: [centre], never: [north]}
"""
SHOVEL, FEDERATION = "link-north-to-centre", "link-centre-to-north"
FEDERATION_QUEUE = "federation: rota-to-north -> north:rota"


def permitted(broker, user, name):
    (entry,) = (entry for entry in definitions(broker)["permissions"] if entry["user"] == user)
    return "".join(action[0] for action in ("configure", "write", "read") if re.search(entry[action], name))


def change(broker, apply):
    declared = definitions(broker)
    apply(declared)
    Path("deploy", broker, "definitions.json").write_text(json.dumps(declared, indent=1))


def errors():
    report = check(Path.cwd())
    found = [finding for finding in report.findings if finding.severity == "error"]
    assert (report.verdict.status == "failed") == bool(found)
    return found


def test_each_login_has_only_the_permissions_that_it_needs():
    confirmed(CLINIC)
    names = ["lab", "pay", "pay.staff", "rota-to-north", FEDERATION_QUEUE, f"{FEDERATION_QUEUE} A", "amq.gen-1", "labs"]
    assert {
        user: [permitted("centre", user, name) for name in names] for user in ("app-centre", SHOVEL, FEDERATION)
    } == {
        "app-centre": ["wr", "wr", "r", "", "", "", "cwr", "cwr"],
        SHOVEL: ["w", "", "", "", "", "", "", ""],
        FEDERATION: ["", "", "", "r", "cwr", "cwr", "", ""],
    }
    assert permitted("north", "app-north", "to-centre") == ""
    assert {user["password_hash"] for user in definitions("centre")["users"]} == {""}


@pytest.mark.parametrize(
    ("user", "action", "pattern", "advice", "blamed"),
    [
        (SHOVEL, "write", "^lab$", "`^scans$` to the user's `write`", "centre"),
        (FEDERATION, "read", "^federation: ", "`^rota-to-north$` to the user's `read`", "centre"),
        (FEDERATION, "write", "^$", "to the user's `write`", "north"),
        (FEDERATION, "configure", "^$", "to the user's `configure`", "north"),
    ],
)
def test_a_link_without_a_permission_fails(user, action, pattern, advice, blamed):
    """A refused topic is reported at the permission, and a link that cannot start at its URI."""
    confirmed(CLINIC)
    change(
        "centre",
        lambda own: next(each for each in own["permissions"] if each["user"] == user).update({action: pattern}),
    )
    assert any(finding.file.endswith(f"{blamed}/definitions.json") and advice in finding.help for finding in errors())


@pytest.mark.parametrize("user", [SHOVEL, FEDERATION])
def test_a_link_without_its_user_fails(user):
    confirmed(CLINIC)

    def remove(declared):
        declared["users"] = [each for each in declared["users"] if each["name"] != user]
        declared["permissions"] = [each for each in declared["permissions"] if each["user"] != user]

    change("centre", remove)
    assert any("does not list the user of this link" in finding.message for finding in errors())


@pytest.mark.parametrize(("write", "status"), [("^(lab|scans)$", "proved"), ("^lab$", "failed")])
def test_a_certificate_may_have_another_name_than_its_file(write, status):
    confirmed(CLINIC)
    edit("north/definitions.json", f"certfile=/run/secrets/{SHOVEL}.pem", "certfile=/run/secrets/me.pem")
    edit("centre/definitions.json", '"write": "^(lab|scans)$"', f'"write": "{write}"')
    assert check(Path.cwd()).verdict.status == status


@pytest.mark.parametrize(
    ("file", "old", "new", "reason"),
    [
        ("centre/enabled_plugins", "rabbitmq_auth_mechanism_ssl,", "", "accepts no login by certificate"),
        ("centre/rabbitmq.conf", "EXTERNAL", "PLAIN", "EXTERNAL|certificate"),
        ("centre/rabbitmq.conf", "ssl_cert_login_from = common_name", "", "does not list the user"),
        ("overrides/rabbitmq.conf", "# log.console.level = warning", "ssl_options.verify = verify_none", "certificate"),
    ],
)
def test_a_node_that_takes_no_such_login_fails(file, old, new, reason):
    confirmed(CLINIC)
    edit(file, old, new)
    assert any(re.search(reason, finding.message) for finding in errors())


@pytest.mark.parametrize(("action", "verb"), [("write", "publish"), ("read", "receive")])
def test_applications_without_a_permission_fail(action, verb):
    confirmed(CLINIC)
    change("centre", lambda declared: declared["permissions"][0].update({action: "^$"}))
    assert any(finding.code == "MOM803" and verb in finding.message for finding in errors())


def test_a_link_with_many_exchanges_stays_proved():
    ends = "{publishers: [shop], subscribers: [hub]}"
    confirmed(design(link("federation"), "\n  ".join(f'"store{number}x.#": {ends}' for number in range(30))))


def test_an_external_broker_that_dials_in_gets_a_certificate(run):
    assert render(run, design(link("federation"), brokers="hub: {external: true}")).code == 0
    assert permitted("shop", "link-shop-to-hub", "federation: sales -> hub") == "cwr"
    names = {path.name for path in Path("deploy/secrets/clients/link-shop-to-hub").iterdir()}
    assert names == {"ca.crt", "link-shop-to-hub.pem", "uris-of-shop.txt"}


@pytest.mark.parametrize(("nodes", "long_names"), [(3, "true"), (1, None)])
def test_only_a_cluster_with_dots_in_its_host_names_has_long_node_names(nodes, long_names):
    hub = f'"mq{{n}}.eu": {{for_each: {{n: 1..{nodes}}}, cluster: hub}}'
    confirmed(design(link("shovel"), brokers=hub))
    service = yaml.safe_load(Path("deploy/compose.yaml").read_text())["services"]["mq1.eu"]
    assert service["environment"].get("RABBITMQ_USE_LONGNAME") == long_names

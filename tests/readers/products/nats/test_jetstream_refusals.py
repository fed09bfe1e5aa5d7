"""Tests the streams that need more than their servers provide.

`tests/brokers/test_jetstream_refusals.py` creates the same streams on real servers.
"""

from __future__ import annotations

import json
from itertools import product

import pytest

from tests.readers.products.nats.jetstream import FORMS, deployment
from tests.readers.products.nats.refused_streams import (
    CASES,
    DEFAULT_USER,
    SHORT_WINDOWS,
    clustered,
    in_account,
    login_for,
    orders,
    single,
)
from tests.support.repositories import check, codes, write


@pytest.mark.parametrize(("case", "form"), [*product(CASES, FORMS), *product(SHORT_WINDOWS, ["json"])])
@pytest.mark.sample(27)
def test_a_refused_stream_is_an_error(case, form, tmp_path):
    servers, streams, reason = (CASES | SHORT_WINDOWS)[case]
    write(deployment(servers, [(f"{login_for(servers)}n1", config) for config in streams], form), tmp_path)
    report = check(str(tmp_path))
    assert codes(report) == (["MOM813 error"] if reason else [])
    assert all(reason in finding.message and streams[-1]["name"] in finding.message for finding in report.findings)


@pytest.mark.parametrize(
    "servers",
    [
        {"n1": in_account("")["n1"] + "include missing.conf\n"},
        {"n1": clustered(2)["n1"].replace("nats://n2", "nats://n2.example.org")},
        {"n1": 'server_name: n1\nleafnodes {remotes: [{url: "nats://hub.example.org"}]}\n'},
    ],
)
def test_unknown_settings_and_servers_may_provide_for_a_stream(servers, tmp_path):
    write(deployment(servers, [(f"{login_for(servers)}n1", *orders(num_replicas=3))]), tmp_path)
    assert "MOM813 error" not in codes(check(str(tmp_path)))


ADD = "nats stream add ORDERS --subjects order.new --defaults --server "
#: The server's further settings, the command, the further keys of its service, and the reason for the refusal.
COMMANDS = {
    "no login": (DEFAULT_USER, ADD + "n1", {}, "requires a login"),
    "login in the URL": (DEFAULT_USER, ADD + "nats://u:pw@n1", {}, ""),
    "login in options": (DEFAULT_USER, ADD + "n1 --user u --password pw", {}, ""),
    "login in variables": (DEFAULT_USER, ADD + "n1", {"environment": {"NATS_USER": "u", "NATS_PASSWORD": "pw"}}, ""),
    "token in a variable": ("authorization {token: t0k}\n", ADD + "n1", {"environment": {"NATS_TOKEN": "t0k"}}, ""),
    "unread variables": (DEFAULT_USER, ADD + "n1", {"env_file": "absent.env"}, ""),
    "saved context": (DEFAULT_USER, ADD + "n1", {"volumes": ["./absent:/nsc"]}, ""),
    "default user": (DEFAULT_USER + "no_auth_user: u\n", ADD + "n1", {}, ""),
    "closed port": ("port: 4333\n", ADD + "n1", {}, "does not listen on port 4222"),
    "other port": ("port: 4333\n", ADD + "n1:4333", {}, ""),
    "second address": ("port: 4333\n", ADD + "n1:4222,n1:4333", {}, ""),
}


@pytest.mark.parametrize("case", COMMANDS)
def test_the_command_in_a_container_must_reach_the_server(case, tmp_path):
    settings, command, keys, reason = COMMANDS[case]
    files = deployment({"n1": single()["n1"] + settings}, [])
    services = json.loads(files["compose.yaml"])["services"]
    services["setup"] = {"image": "natsio/nats-box", "command": command, **keys}
    write(files | {"compose.yaml": json.dumps({"services": services}, indent=1)}, tmp_path)
    errors = [finding for finding in check(str(tmp_path)).findings if finding.severity == "error"]
    assert [(finding.code, reason in finding.message) for finding in errors] == ([("MOM813", True)] if reason else [])


def test_a_server_that_gets_streams_must_still_start(tmp_path):
    servers = clustered(3)
    servers["n1"] = servers["n1"].replace("server_name: n1\n", "")
    write(deployment(servers, [("n1", *orders())]), tmp_path)
    assert codes(check(str(tmp_path))) == ["MOM835 error"]

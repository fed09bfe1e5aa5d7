"""Tests the streams that need more than their servers provide.

`tests/brokers/test_jetstream_refusals.py` creates the same streams on real servers.
"""

from __future__ import annotations

import pytest

from tests.readers.products.nats.jetstream import FORMS, deployment
from tests.readers.products.nats.refused_streams import (
    CASES,
    clustered,
    in_account,
    login_for,
    orders,
)
from tests.support.repositories import check, codes, write


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("case", CASES)
def test_a_refused_stream_is_an_error(case, form, tmp_path):
    servers, streams, reason = CASES[case]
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

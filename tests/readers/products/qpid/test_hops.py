"""Whether Qpid connectors connect and log in. The expected values follow Dispatch's and Proton's source."""

import pytest

from tests.readers.checks.hops.chains import standings
from tests.readers.products.qpid.routers import router, section, to
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, compose
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.usefixtures("repository")
PATH = "/etc/qpid-dispatch/qdrouterd.conf"
PROFILES = section("sslProfile", name="trust", caCertFile="/etc/ssl/ca.pem") + section(
    "sslProfile", name="own", certFile="/etc/ssl/own.pem"
)
MUTUAL = {"sslProfile": "own", "requireSsl": "yes", "saslMechanisms": "EXTERNAL", "authenticatePeer": "yes"}


def deploy(listener, connector, profiles=PROFILES):
    configs = {"a": router("a", **listener) + PROFILES, "b": router("b") + to("a", **connector) + profiles}
    write(compose("quay.io/interconnectedcloud/qdrouterd", PATH, configs, environment={"QDROUTERD_CONF": PATH}))


def refusals():
    return [code for code in codes(check()) if "note" not in code]


@pytest.mark.parametrize(
    ("listener", "connector", "connect", "login"),
    [
        ({}, {}, "met", "met"),
        ({}, {"sslProfile": "trust"}, "broken", "met"),
        ({"sslProfile": "own"}, {}, "assumed", "met"),
        (MUTUAL, {"sslProfile": "trust"}, "broken", "broken"),
        (MUTUAL, {"sslProfile": "own"}, "assumed", "assumed"),
        ({"authenticatePeer": "yes"}, {}, "met", "broken"),
        ({"authenticatePeer": "yes"}, {"saslUsername": "b"}, "met", "assumed"),
        ({"authenticatePeer": "${SECURE}"}, {}, "met", "assumed"),
    ],
)
def test_connectors(listener, connector, connect, login):
    deploy(listener, connector)
    found = standings("b", "a", ".")
    assert (found["connect"], found["login"]) == (connect, login)
    assert found["start"] == (
        "assumed" if "sslProfile" in connector else "met"
    )  # The image may have files in /etc/ssl.
    assert refusals() == CERTAINLY_REFUSED * ("broken" in (connect, login))


def test_a_connector_needs_the_files_of_its_profile():
    deploy({"sslProfile": "own"}, {"sslProfile": "trust"}, PROFILES.replace("/etc/ssl/", "/certs/"))
    assert (standings("b", "a", ".")["start"], refusals()) == ("broken", CERTAINLY_REFUSED)

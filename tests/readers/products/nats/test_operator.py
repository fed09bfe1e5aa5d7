"""Tests where the JWTs of operator mode are found, and what is reported if one is missing."""

import pytest

from momlint.readers.products.nats import operator_mode
from tests.brokers.nats_jwts import credentials, jwt, key
from tests.support.repositories import check, codes, run, verdict, write

OPERATOR = jwt("O", system_account=key("AS"))
TRUST = f'operator: {OPERATOR}\nresolver {{ type: full, dir: "./jwt" }}\n'
ACCOUNT = f"jwt/{key('A')}.jwt"
FILES = {
    "conf/hub.conf": f"leafnodes {{ port: 7422 }}\n{TRUST}",
    "conf/edge.conf": 'leafnodes { remotes: [{url: "nats://hub:7422", credentials: "creds/O/A/U.creds"}] }\n',
}
DIRECTORY = {ACCOUNT: jwt("A"), "creds/O/A/U.creds": credentials("A")}
STORE = {
    "nsc/stores/O/O.jwt": OPERATOR,
    "nsc/stores/O/accounts/A/A.jwt": jwt("A"),
    "nsc/stores/O/accounts/A/users/U.jwt": jwt("U", "A"),
}
COMPOSE = """services:
  hub: {image: nats, command: -c /conf/hub.conf, volumes: ["./conf:/conf", "./jwt:/jwt"]}
  edge: {image: nats, command: -c /conf/edge.conf, volumes: ["./conf:/conf", "./creds:/creds"]}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(FILES)


@pytest.mark.parametrize("files", [DIRECTORY, STORE, DIRECTORY | {"compose.yaml": COMPOSE}])
def test_stored_accounts_are_read(files):
    write(files)
    assert verdict(check()).startswith("Proved")
    back = f'port: 7422, remotes: [{{url: "nats://edge:7422", account: {key("A")}}}]'
    write({"conf/hub.conf": FILES["conf/hub.conf"].replace("port: 7422", back)})
    write({"conf/edge.conf": FILES["conf/edge.conf"].replace("{", "{ port: 7422,", 1)})
    assert [finding.code for finding in check().findings] == ["MOM802"]


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"creds/O/A/U.creds": credentials("AB")}, "is missing"),
        ({ACCOUNT: jwt("A", imports=[{"type": "stream", "subject": "a", "account": key("AB")}])}, "is missing"),
        ({"conf/edge.conf": FILES["conf/edge.conf"].replace("}]", ", account: AB}]") + TRUST}, "is missing"),
        ({"jwt/AB.jwt": "damaged"}, "are not read"),
        ({"conf/hub.conf": FILES["conf/hub.conf"].replace("full", "cache")}, "are not read"),
        ({ACCOUNT: jwt("AS")}, "at run time"),
        ({ACCOUNT: jwt("A", default_permissions={"pub": {"allow": ["{{name()}}"]}})}, "`permissions`"),
        (
            {
                "conf/edge.conf": FILES["conf/edge.conf"] + TRUST.replace("./jwt", "new"),
                "new/A.jwt": jwt("A", issued=2),
            },
            "more or newer",
        ),
    ],
)
@pytest.mark.usefixtures("every_gap")
def test_gaps_are_reported(change, message):
    write(DIRECTORY | change)
    assert [(finding.code, message in finding.message) for finding in check().findings] == [("MOM816", True)]


def test_the_store_of_another_operator_is_not_used():
    write(STORE | {"nsc/stores/O/O.jwt": jwt("O2", "O2")})
    assert verdict(check()).startswith("Incomplete")


def test_the_number_of_accounts_is_limited(monkeypatch):
    monkeypatch.setattr(operator_mode, "MAX_JWTS", 1)
    write(DIRECTORY | {"jwt/AB.jwt": jwt("AB")})
    assert codes(check()) == ["MOM816 note"]


def test_no_output_shows_credentials():
    text = credentials("A", allowed_connection_types=["MQTT"])
    write(DIRECTORY | {"creds/O/A/U.creds": text})
    output = run("check", "--engine", "graph")[1] + run("inspect", "--format", "json")[1]
    assert "MOM808" in output
    assert not any(line[:20] in output for line in text.split() if len(line) > 50)

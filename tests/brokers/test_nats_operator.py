"""Compares the model of operator mode with real nats-servers. Clients connect to the leaf nodes of one hub."""

import pytest

from tests.brokers.nats_accounts import deliveries
from tests.brokers.nats_jwts import credentials, jwt, key
from tests.brokers.nats_networks import HUB, SUBJECTS, leaf, predicted, servers
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow


def observe(folder, stored, preloaded, users):
    write({f"jwt/{key(name)}.jwt": text for name, text in stored.items()}, folder)
    write({f"{name}.creds": text for name, text in users.items()}, folder)
    preload = "\n".join(f"{key(name)}: {text}" for name, text in {"AS": jwt("AS"), **preloaded}.items())
    hub = f"""{HUB}operator: {jwt("O", system_account=key("AS"))}
resolver {{ type: full, dir: "{folder}/jwt" }}
resolver_preload {{\n{preload}\n}}"""
    leaves = {name: leaf("h", more=f'credentials: "{folder}/{name}.creds"') for name in users}
    seen = deliveries(*servers({"h": hub, **leaves}), folder, users, SUBJECTS, SUBJECTS)
    return {pair: count for pair, count in seen.items() if pair[0] != pair[2]}


def test_deliveries_follow_the_newest_jwts(tmp_path):
    def importer(name, subject, **more):
        return jwt(name, imports=[{"type": "stream", "subject": subject, "account": key("A")}], **more)

    scope = {"kind": "user_scope", "key": key("AK"), "template": {"pub": {"allow": ["b.*"]}, "subs": -1, "payload": -1}}
    exporter = jwt(
        "A",
        exports=[{"type": "stream", "subject": "*.*"}],
        default_permissions={"pub": {"deny": ["a.b"]}},
        signing_keys=[scope, key("AL")],
    )
    stored = {"A": exporter, "AB": importer("AB", "a.*", issued=2), "AC": importer("AC", "a.*")}
    preloaded = {"AB": importer("AB", "b.*"), "AC": importer("AC", "b.*", issued=2, version=1)}
    users = {
        "d": credentials("A"),
        "e": credentials("AL", issuer_account=key("A"), sub={"allow": ["*.c"]}),
        "f": credentials("AK", issuer_account=key("A"), subs=0, data=0, payload=0),
        "b": credentials("AB"),
        "c": credentials("AC", version=1),
    }
    seen = observe(tmp_path, stored, preloaded, users)
    assert {pair[2] for pair in seen} == set(users)
    assert predicted(tmp_path, ["h", *users], users, SUBJECTS) == seen


def test_refused_users(tmp_path):
    users = {
        "d": credentials("A"),
        "e": credentials("A", allowed_connection_types=["LEAFNODE"]),
        "f": credentials("A", allowed_connection_types=["STANDARD"]),
        "g": credentials("AK", issuer_account=key("A")),
    }
    assert {pair[2] for pair in observe(tmp_path, {"A": jwt("A")}, {}, users)} == {"d", "e"}
    report = check(tmp_path)
    assert codes(report) == ["MOM808 warning"] * 2
    assert [finding.file[-6:] for finding in report.findings] == ["f.conf", "g.conf"]

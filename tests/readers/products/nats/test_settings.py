"""Tests NATS versions, operator mode, JetStream and the findings for modelled settings."""

from __future__ import annotations

import base64
import json

import pytest

from tests.support.repositories import check, codes, run, verdict, write

HUB = "leafnodes { port: 7422 }\n"
LEAF = 'leafnodes { port: 7422, remotes: [{url: "nats://u:p@hub:7422"}] }\n'
MANIFEST = """\
momlint: 1
brokers: {hub: {config: hub.conf}, edge: {config: edge.conf}}
publications: [{at: edge, filter: a.b}]
subscriptions: [{at: hub, filter: a.b}]
"""
INCOMPLETE = ["MOM816 note"]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def routing_codes():
    """Return the codes without the notes about single points of failure."""
    return [code for code in codes(check()) if code != "MOM501 note"]


@pytest.mark.parametrize(
    "text", ["listen: 127.0.0.1:-1", '{"port": 4222,\n"jetstream": {}}', "port: 1\nocsp: true\nwrite_timeout: close"]
)
def test_a_named_file_is_read(text):
    write({"a.conf": text})
    report = check("a.conf")
    assert (report.findings, report.summary.brokers) == ([], 1)


@pytest.mark.parametrize(("denied", "is_missed"), [("a.*", True), ("b", False)])
def test_a_leaf_user_s_permissions_block_a_delivery(denied, is_missed):
    permissions = f'subscribe: "_INBOX.>", publish: {{deny: "{denied}"}}'
    users = f"authorization {{ users: [{{user: u, permissions: {{{permissions}}}}}] }}"
    write({"hub.conf": HUB + users, "edge.conf": LEAF, "topology.yaml": MANIFEST})
    assert routing_codes() == ["MOM803 error"] * is_missed


@pytest.mark.parametrize(("disabled", "expected"), [("true", []), ("false", ["MOM802 warning"])])
def test_a_disabled_remote_closes_no_cycle(disabled, expected):
    write({"edge.conf": LEAF, "hub.conf": LEAF.replace("hub", "edge").replace("}]", f", disabled: {disabled}}}]")})
    assert codes(check()) == expected


def test_two_remotes_to_one_cluster_may_deliver_twice():
    hub = HUB + "cluster { port: 6222, routes: [nats://hub:6222] }"
    write({"hub.conf": hub, "two.conf": hub, "edge.conf": LEAF.replace("}]", '}, {url: "nats://two:7422"}]')})
    (finding,) = check().findings
    assert "delivers twice" in finding.message


@pytest.mark.parametrize(
    ("image", "key", "expected"),
    [
        ("nats:2.9-alpine", "pool_size", ["MOM813 error"]),
        ("nats:2.10", "pool_size", []),
        ("nats", "future", ["MOM813 error"]),
        ("nats:2.99", "future", INCOMPLETE),
    ],
)
def test_the_image_tag_selects_the_settings(image, key, expected):
    service = f"services:\n  a:\n    image: {image}\n    command: -c /a.conf\n    volumes: ['./a.conf:/a.conf']\n"
    write({"compose.yaml": service, "a.conf": f"cluster {{ port: 6222, {key}: 3 }}"})
    assert codes(check()) == expected


@pytest.mark.parametrize(
    "text", ["no_auth_user: x", "system_account: '$SYS'", "leafnodes { authorization { account: X } }"]
)
def test_an_undeclared_name_is_reported(text):
    write({"nats.conf": text})
    assert codes(check()) == ["MOM808 error"]


@pytest.mark.parametrize(
    ("hub", "edge", "expected"),
    [
        ("cluster { port: 6222 }", "cluster { routes: [nats://hub:6222] }", "MOM808 warning"),
        (
            "gateway { name: h, port: 7222, reject_unknown: true }",
            'gateway { name: e, port: 7222, gateways: [{name: h, url: "nats://hub:7222"}] }',
            "MOM808 error",
        ),
        (HUB + "authorization { users: [{user: other}] }", LEAF, "MOM808 warning"),
    ],
)
def test_a_connection_that_fails_is_reported(hub, edge, expected):
    write({"hub.conf": hub, "edge.conf": edge})
    assert codes(check()) == [expected]


def test_a_weighted_mapping_matters_only_if_subjects_do():
    write({"hub.conf": HUB, "edge.conf": LEAF + "mappings { a.b: [{dest: c, weight: 50}] }"})
    assert verdict(check()).startswith("Proved")
    write({"topology.yaml": MANIFEST})
    assert codes(check()) == INCOMPLETE


@pytest.mark.parametrize(
    ("name", "text", "copying"),
    [
        ("s.json", '{"name": "a", "storage": "file"%s}', ', "mirror": {"name": "b"}'),
        ("s.json", '{"name": "a", "subjects": ["a"]%s}', ', "republish": {"src": ">", "dest": "b.>"}'),
        ("s.sh", "nats-server -c hub.conf &\nnats stream add a %s", "\\\n --source b"),
    ],
)
def test_unread_input_is_incomplete_only_if_it_copies_messages(name, text, copying):
    write({"hub.conf": HUB + "jetstream {}", "edge.conf": LEAF + "jetstream { domain: e }", name: text % ""})
    assert verdict(check()).startswith("Proved")
    write({name: text % copying})
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM816", name)]


def test_route_urls_on_a_compose_command_line_are_complete():
    command = "['--cluster=nats://0.0.0.0:6222', '--routes=nats-route://a:6222']"
    write({"compose.yaml": "services:\n" + "".join(f"  {n}:\n    image: nats\n    command: {command}\n" for n in "ab")})
    report = check()
    assert (report.findings, report.summary.links) == ([], 2)


@pytest.mark.parametrize(("count", "expected"), [(200, []), (201, INCOMPLETE)])
@pytest.mark.usefixtures("every_gap")
def test_the_limit_on_permitted_subjects(count, expected):
    users = f"authorization {{ users: [{{user: u, permissions: {{publish: {['a'] * count}}}}}] }}"
    write({"hub.conf": HUB + users, "edge.conf": LEAF})
    assert codes(check()) == expected


@pytest.mark.parametrize("text", ['READER = {\n  subscribe = "a.>"\n}\n', "# Hashes\nEDGE_PASS: $2a$10$abc/def\n"])
def test_a_named_file_of_variables_is_a_fragment(text):
    write({"a.conf": text, "b.conf": text + "WRITER = {\n"})
    assert codes(check("a.conf")) == []
    assert ["unclosed brace" in finding.message for finding in check("b.conf").findings] == [True]


def jwt(issuer="O", **claims):
    parts = ({"typ": "JWT"}, {"iss": issuer, "sub": "O", "nats": {"version": 2, **claims}}, "signature")
    return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)


@pytest.mark.parametrize(
    ("resolver", "user", "expected"),
    [
        ("MEMORY", jwt("A"), []),
        ("MEMORY", jwt("KEY", issuer_account="A", pub={"deny": ["a.b"]}), ["MOM803 error"]),
        ("MEMORY", "eyJx.e.broken", INCOMPLETE),
        ("{type: full}", jwt("A"), INCOMPLETE),
    ],
)
@pytest.mark.slow
def test_operator_mode(resolver, user, expected):
    stream = {"type": "stream", "subject": ">", "account": "A"}
    accounts = f"S: {jwt()}\nA: {jwt(exports=[stream], signing_keys=['KEY'])}\nB: {jwt(imports=[stream])}"
    write(
        {
            "hub.conf": f"{HUB}operator: o.jwt\nresolver: {resolver}\nresolver_preload {{\n{accounts}\n}}",
            "o.jwt": jwt(system_account="S"),
            "edge.conf": LEAF.replace("}]", ", credentials: u.creds}]"),
            "u.creds": f"-----BEGIN NATS USER JWT-----\n{user}\n\nSUPLANTED\n",
            "topology.yaml": MANIFEST.replace("at: hub", "at: hub/B"),
        }
    )
    assert routing_codes() == expected
    assert "PLANTED" not in run("inspect", "--format", "json")[1] + run("check", "--engine", "graph")[1]


@pytest.mark.slow
def test_leaf_nodes_that_share_a_named_configuration():
    write({"hub.conf": HUB, "a.conf": f"server_name: edge\n{LEAF}", "b.conf": f"server_name: edge\n{LEAF}"})
    assert codes(check()) == []
    files = {"hub": "hub", "north": "a", "south": "a"}
    services = {
        name: {"image": "nats", "command": f"-c /c/{file}.conf", "volumes": [".:/c"]} for name, file in files.items()
    }
    write({"compose.yaml": f"services: {services}", "b.conf": ""})
    assert codes(check()) == ["MOM810 error"]
    assert "`north` and `south` both use" in run("check", "--engine", "graph")[1]


def test_the_advice_renames_the_one_gateway_that_differs():
    entry = 'gateways: [{name: west, urls: ["nats://b:7222", "nats://c:7222"]}]'
    blocks = {"a": f"east, {entry}", "b": "west", "c": "wets"}
    write({f"{name}.conf": f"gateway {{ port: 7222, name: {text} }}" for name, text in blocks.items()})
    assert ["name that server's gateway `west`" in finding.help for finding in check().findings] == [True]


def test_a_service_name_wins_over_the_name_of_a_shared_file():
    service = {"image": "nats", "command": "-c /hub.conf", "volumes": ["./hub.conf:/hub.conf"]}
    write({"compose.yaml": f"services: {dict.fromkeys(('hub', 'spare'), service)}", "hub.conf": HUB, "edge.conf": LEAF})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(("name", "code"), [("gnatsd.conf", "MOM814 note"), ("nats.conf", "MOM813 error")])
def test_version_1_ignores_unknown_settings(name, code):
    write({name: "port: 4222\nauthorization { users: [{user: a, password: b, timeout: 1}] }"})
    assert codes(check()) == [code]


def test_a_server_with_an_unknown_image_and_a_missing_file():
    service = {"image": "${IMAGE}", "command": "-js -c /etc/nats/nats.conf", "volumes": ["/etc/nats:/etc/nats"]}
    write({"compose.yaml": f"services: {{bus: {service}}}", "edge.conf": LEAF})
    assert codes(check()) == INCOMPLETE


def test_gnatsd_answers_to_the_name_of_its_folder():
    write({"hub/gnatsd.conf": HUB, "edge/gnatsd.conf": LEAF})
    assert check().summary.deployments == 1


@pytest.mark.parametrize("options", ["", "--set config.leafnodes.merge.remotes[0].url=nats://b"])
def test_an_unread_release_is_incomplete_with_or_without_links(options):
    write({"hub.conf": HUB, "edge.conf": LEAF, "s.sh": f"helm install a nats/nats {options}"})
    assert {(finding.code, finding.file) for finding in check().findings} == {("MOM816", "s.sh")}

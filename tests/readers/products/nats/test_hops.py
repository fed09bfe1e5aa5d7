"""Tests the conditions of NATS routes, gateways and leaf node links."""

import json

import pytest

from tests.readers.checks.hops.chains import standings
from tests.readers.products.linked_pairs import LOGIN, RIGHT, WRONG, nats_pair, nats_project
from tests.readers.products.nats.seeded_networks import seeded_networks
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, found
from tests.support.repositories import check, codes, run, write

TLS = 'tls {cert_file: "/certs/cert.pem", key_file: "/certs/key.pem"}'
HUB = "leafnodes {port: 7422}\n"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def leaf(hub="hub", more=""):
    return f'leafnodes {{\nport: 7422\nremotes: [{{url: "nats://{hub}:7422"{more}}}]\n}}\n'


def handshake(source="edge", target="hub"):
    states = standings(source, target)
    return [states[name] for name in ("start", "connect", "login")]


def reasons(files):
    write(files)
    return [finding.reason for finding in check().findings]


@pytest.mark.parametrize("kind", ["cluster", "gateway", "leafnodes"])
@pytest.mark.slow
def test_a_working_link_meets_its_conditions_in_both_directions(kind):
    assert found(nats_project(nats_pair(kind, LOGIN, RIGHT))) == []
    assert handshake() == ["met"] * 3
    # The hub has no URL for the other gateway, and learns one at run time.
    assert handshake("hub", "edge") == ["met", "assumed" if kind == "gateway" else "met", "met"]


@pytest.mark.parametrize("kind", ["cluster", "gateway", "leafnodes"])
def test_a_wrong_password_breaks_the_login(kind):
    write(nats_project(nats_pair(kind, LOGIN, WRONG)))
    assert handshake() == ["met", "met", "broken"]


@pytest.mark.slow
def test_a_cluster_of_flags_assumes_only_the_path_of_its_learnt_routes():
    command = f"--cluster {RIGHT}0.0.0.0:6222 --routes {RIGHT}hub:6222"
    services = {name: {"image": "nats:2.10-alpine", "command": command} for name in ("hub", "edge", "third")}
    assert found({"compose.yaml": f"services: {json.dumps(services)}"}) == []
    assert handshake() == handshake("hub", "third") == ["met"] * 3
    assert handshake("edge", "third") == ["met", "assumed", "met"]


def test_a_custom_image_leaves_the_start_assumed():
    write(nats_project(nats_pair("leafnodes", LOGIN, RIGHT), image="acme/nats"))
    assert handshake()[0] == "assumed"


def in_compose_configs(configs):
    mount = {"target": "/n.conf"}
    services = {
        name: {"image": "nats", "command": "-c /n.conf", "configs": [{"source": name, **mount}]} for name in configs
    }
    contents = {name: {"content": text} for name, text in configs.items()}
    return {"compose.yaml": f"services: {json.dumps(services)}\nconfigs: {json.dumps(contents)}\n"}


def in_kubernetes(configs, kind):
    objects = []
    for name, text in configs.items():
        volume = {"configMap": {"name": name}} if kind == "ConfigMap" else {"secret": {"secretName": name}}
        mounts = [{"name": "config", "mountPath": "/config"}]
        container = {"name": "nats", "image": "nats", "args": ["-c", "/config/n.conf"], "volumeMounts": mounts}
        bodies = {
            kind: {"data" if kind == "ConfigMap" else "stringData": {"n.conf": text}},
            "Pod": {"spec": {"containers": [container], "volumes": [{"name": "config", **volume}]}},
            "Service": {"spec": {"selector": {"app": name}, "ports": [{"port": 7001}]}},
        }
        metadata = json.dumps({"name": name, "labels": {"app": name}})
        for object_kind, body in bodies.items():
            ((key, value),) = body.items()
            objects.append(f"apiVersion: v1\nkind: {object_kind}\nmetadata: {metadata}\n{key}: {json.dumps(value)}\n")
    return {"nats.yaml": "---\n".join(objects)}


@pytest.mark.parametrize(("url", "expected"), [(RIGHT, []), (WRONG, CERTAINLY_REFUSED)])
@pytest.mark.parametrize("place", ["configs", "ConfigMap", "Secret"])
@pytest.mark.slow
def test_passwords_in_embedded_files_are_compared(place, url, expected):
    configs = nats_pair("leafnodes", LOGIN, url)
    assert found(in_compose_configs(configs) if place == "configs" else in_kubernetes(configs, place)) == expected


@pytest.mark.parametrize(
    ("file", "flags", "expected"),
    [
        ("listen: 127.0.0.1:6222", "", ["local-listener"]),
        ("host: localhost, port: 6222", "", ["local-listener"]),
        ("listen: 0.0.0.0:6222", "--cluster nats://127.0.0.1:6222", ["local-listener"]),
        ("listen: 127.0.0.1:6222", "--cluster nats://0.0.0.0:6222", []),
    ],
)
def test_a_cluster_port_on_loopback_refuses_other_containers(file, flags, expected):
    configs = {"hub": f"cluster {{{file}}}", "edge": "cluster {port: 6222, routes: [nats://hub:6222]}"}
    assert reasons(nats_project(configs, flags)) == expected


@pytest.mark.parametrize(
    ("url", "hub", "expected"),
    [
        ("ws://hub:8080", HUB + "websocket {port: 8080, no_tls: true}", []),
        ("wss://hub:8080", HUB + "websocket {port: 8080, no_tls: true}", ["peer-refuses"]),
        ("ws://hub:8080", "websocket {port: 8080, no_tls: true}", ["peer-refuses"]),
        ("nats://hub:8080", HUB + "websocket {port: 8080, no_tls: true}", ["wrong-mesh-port"]),
    ],
)
def test_a_leaf_node_over_websocket(url, hub, expected):
    assert reasons(nats_project({"hub": hub, "edge": f'leafnodes {{remotes: [{{url: "{url}"}}]}}'})) == expected


@pytest.mark.parametrize(
    ("image", "login", "url", "expected"),
    [
        ("nats:2.11", LOGIN, "", []),
        ("nats:2.14", LOGIN, "", ["hub-refuses"]),
        ("nats:2.14", LOGIN, "ann:k7wrong@", ["peer-refuses"]),
        ("nats:2.14", "authorization {token: k7right}", "k7right@", []),
        ("nats:2.14", "accounts {SYS {users: [{user: sys, password: k7}]}}\nsystem_account: SYS", "", []),
    ],
)
def test_leaf_nodes_use_the_logins_of_clients(image, login, url, expected):
    assert reasons(nats_project({"hub": HUB + login, "edge": leaf(f"{url}hub")}, image=image)) == expected


@pytest.mark.parametrize(("image", "expected"), [("nats", ["MOM835 error"]), ("acme/nats", [])])
def test_a_stock_image_lacks_certificates(image, expected):
    assert found(nats_project({"hub": HUB + TLS, "edge": leaf()}, image=image)) == expected


def test_a_stock_image_lacks_an_included_file():
    assert "needed-file-missing" in reasons(nats_project({"hub": HUB + "include users.conf", "edge": leaf()}))


def test_a_stock_image_lacks_credentials():
    assert reasons(nats_project({"edge": leaf("connect.ngs.global", ', creds: "/leaf.creds"')})).count(
        "link-file-missing"
    )


@pytest.mark.parametrize(
    ("hub", "second", "expected"),
    [
        ("", "max_payload: 8MB", ["broker-size-limit"]),
        ("max_payload: 4MB", "max_payload: 8MB", ["broker-size-limit"]),
        ("max_payload: 8MB", "max_payload: 8MB", []),
        ("max_payload: ${SIZE}", "max_payload: 8MB", []),
        ("", "", []),
    ],
)
def test_a_small_hub_between_large_leaf_nodes(hub, second, expected):
    configs = {"hub": HUB + hub, "first": leaf() + "max_payload: 8MB", "second": leaf() + second}
    assert reasons(nats_project(configs)) == expected


@pytest.mark.parametrize(("tag", "count"), [("2.10", 0), ("2.11.16", 1), ("2.12.6", 0), ("2.12.7", 1)])
def test_only_recent_servers_limit_the_messages_of_leaf_nodes(tag, count):
    configs = {"hub": HUB, "first": leaf() + "max_payload: 8MB", "second": leaf() + "max_payload: 8MB"}
    assert reasons(nats_project(configs, image=f"nats:{tag}")) == ["broker-size-limit"] * count


def test_a_large_leaf_cluster_does_not_send_through_its_hub():
    server = leaf() + "max_payload: 8MB\ncluster {name: edge, port: 6222, routes: [nats://first:6222]}"
    write(nats_project({"hub": HUB, "first": server, "second": server}))
    assert codes(check()) == []


def seeded_cluster(third):
    routes = f'routes: ["{RIGHT}hub:6222"]'
    blocks = {"hub": LOGIN, "edge": f"{LOGIN}\n{routes}", "third": f"{third}\n{routes}"}
    return nats_project({name: f"cluster {{\nport: 6222\n{block}\n}}" for name, block in blocks.items()})


@pytest.mark.parametrize(
    ("third", "expected"),
    [
        (LOGIN.replace("right", "wrong"), ["met", "assumed", "broken"]),
        (f"{LOGIN}\nhost: 127.0.0.1", ["met", "assumed", "assumed"]),
        ("", ["met", "assumed", "met"]),
    ],
)
@pytest.mark.slow
def test_a_learnt_route_is_refused_only_if_both_directions_fail(third, expected):
    assert set(found(seeded_cluster(third))) == ({*CERTAINLY_REFUSED} if "broken" in expected else set())
    assert handshake("edge", "third") == expected
    assert handshake("edge", "hub") == handshake("third", "hub") == ["met"] * 3


def test_a_learnt_route_between_separate_networks_breaks_its_requirement():
    assert sorted(found(seeded_networks())) == ["MOM803 error", "MOM808 warning"]
    assert handshake("west", "east") == handshake("east", "west") == ["met", "broken", "met"]


@pytest.mark.parametrize(
    ("east", "more"), [("[left]", ""), ("[right]", " --cluster_advertise host.docker.internal:6222")]
)
def test_a_learnt_route_may_use_a_shared_network_or_an_advertised_address(east, more):
    assert found(seeded_networks(east, more)) == []
    assert handshake("west", "east") == ["met", "assumed", "met"]


def test_a_server_that_misses_its_seed_gets_no_finding_about_learnt_routes():
    write(seeded_networks("[spare]"))
    (finding,) = check().findings
    assert "`east` cannot reach `seed`" in finding.message


def test_a_special_space_is_named_as_the_cause_of_a_refused_file():
    write(nats_project({"hub": "server_name:\xa0 hub\n" + HUB, "edge": leaf()}))
    (finding,) = [finding for finding in check().findings if finding.code == "MOM101"]
    assert finding.help.startswith("replace the special space (U+00A0) at line 1, column 13 with an ordinary space;")


def test_a_stream_is_not_counted_as_a_broker():
    files = nats_project({"hub": HUB + "jetstream {}", "edge": leaf()})
    services = json.loads(files["compose.yaml"].removeprefix("services: "))
    command = "nats stream add ORDERS --subjects orders --defaults --server hub"
    services["setup"] = {"image": "natsio/nats-box", "command": command}
    write({**files, "compose.yaml": f"services: {json.dumps(services)}"})
    assert check().summary.brokers == 3
    assert "Checked 1 deployment: 2 brokers, " in run("check", ".")[1]


@pytest.mark.parametrize(
    "hub",
    [
        'leafnodes {port: 7422, min_version: "2.10.0"}\naccounts {A {users: [{user: ann, password: k7right}]}}',
        HUB + "accounts {A {users: [{user: ann, password: k7right}], limits {max_leafnodes: 0}}}",
    ],
)
def test_a_hub_limits_its_leaf_nodes(hub):
    assert found(nats_project({"hub": hub, "edge": leaf("ann:k7right@hub")}, image="nats:2.9.10")) == CERTAINLY_REFUSED


@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ({}, ["server-exits"]),
        ({"environment": ["SECRET"]}, []),
        ({"environment": {"SECRET": "${SECRET}"}}, []),
        ({"env_file": "absent.env"}, []),
        ({"image": "acme/nats"}, []),
    ],
)
def test_a_server_exits_without_a_variable(more, expected):
    configs = {"hub": "authorization {user: ann, password: $SECRET}"}
    assert [reason for reason in reasons(nats_project(configs, **more)) if reason == "server-exits"] == expected


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        ('write_deadline: "10s"\nmax_payload: 2MB\nhttp_port: 8222', "met"),
        ("jetstream {store_dir: /data, max_mem: 1G}", "met"),
        ("write_deadline: soon", "broken"),
        ("jetstream {cipher: rot13}", "broken"),
        ("accounts {A {nkey: AB}}", "assumed"),
    ],
)
def test_only_validated_settings_meet_the_start(setting, expected):
    write(nats_project({"hub": f"{HUB}{setting}\n", "edge": leaf()}))
    assert handshake()[0] == expected


def test_a_discovered_gateway_does_not_prove_a_wrong_login():
    def gateway(name, other, login):
        remote = f'{{name: {other}, url: "{login}{other}:7222"}}'
        return f"gateway {{\nname: {name}\nport: 7222\n{LOGIN}\ngateways: [{remote}]\n}}\n"

    assert found(nats_project({"hub": gateway("hub", "edge", RIGHT), "edge": gateway("edge", "hub", WRONG)})) == []
    assert handshake() == ["met", "met", "assumed"]

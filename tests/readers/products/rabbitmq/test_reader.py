"""Tests the RabbitMQ definitions reader. Expected values come from the manual and from runs of RabbitMQ 3.10.8."""

from __future__ import annotations

import itertools
import json
import random
from collections.abc import Mapping
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.findings import Report, Severity
from momlint.model.network.topics import covered, example, matches, normal, shared
from momlint.readers.products.rabbitmq.model import Rabbit
from tests.prove.bridged.brute import random_filter
from tests.readers.products.memory_files import read_bytes
from tests.readers.products.rabbitmq.definitions import (
    ALL,
    Definitions,
    binding,
    definitions,
    evt,
    exchange,
    mesh,
    policy,
    queue,
    shovel,
    upstream,
)
from tests.readers.products.told import told as findings_of
from tests.reference.bridged_topics import matches as brute_matches
from tests.support.checking import lint_files


def check(folder: Path, files: Mapping[str, str]) -> Report:
    """Check the files, and assert that their imported topology gives the same codes."""
    for name, text in files.items():
        (folder / name).write_text(text, newline="")
    report = lint_files([str(folder / name) for name in files], Options())
    if not any(name.endswith(".yaml") for name in files):
        findings_of(folder, list(files))
    return report


def reported(report: Report, *, notes: bool = False) -> list[tuple[str, str, int]]:
    assert report.failures == []
    return sorted(
        (finding.code, Path(finding.file).name, finding.span.start.line)
        for finding in report.findings
        if notes or finding.severity is not Severity.NOTE
    )


def line(text: str, part: str, number: int = 1) -> int:
    """Return the number of the n-th line that contains `part`."""
    places = [row for row, line in enumerate(text.splitlines(), 1) if part in line]
    return places[number - 1]


# -- federation ------------------------------------------------------------------------------------------------------


def ring(names: str, hops: int) -> dict[str, str]:
    return {
        f"{name}.json": evt(name, upstream("u", f"amqp://{names[number - 1]}.example", max_hops=hops))
        for number, name in enumerate(names)
    }


@pytest.mark.parametrize("hops", [1, 2, 3, 4])
@pytest.mark.slow
def test_rings_are_fine_and_so_are_meshes_of_one_hop(hops: int, tmp_path: Path) -> None:
    """A message never returns to a broker, and a ring has only one path to each broker."""
    assert reported(check(tmp_path, ring("abcd", hops))) == []
    assert reported(check(tmp_path, mesh("abcd", 1))) == []


@pytest.mark.slow
def test_hops_with_a_decimal_point_are_unknown_and_not_refused(tmp_path: Path) -> None:
    found = {(finding.code, finding.reason) for finding in check(tmp_path, mesh("ab", 2.0)).findings}
    assert found == {("MOM816", "key-not-evaluated")}


@pytest.mark.slow
def test_a_mesh_of_two_hops_is_reported_once(tmp_path: Path) -> None:
    files = mesh("abcd", 2)
    ((code, file, where),) = reported(check(tmp_path, files))
    assert code == "MOM804"
    assert '"max-hops": 2' in files[file].splitlines()[where - 1]


@pytest.mark.parametrize(("limits", "arrives"), [((1, 2), True), ((2, 1), False), ((2, 2), True), ((3, 1), False)])
@pytest.mark.slow
def test_limits_count_from_the_publisher(limits: tuple[int, int], arrives: bool, tmp_path: Path) -> None:
    files = {
        "a.json": evt("a"),
        "b.json": evt("b", upstream("u", "amqp://a.example", max_hops=limits[0])),
        "c.json": evt("c", upstream("u", "amqp://b.example", max_hops=limits[1])),
        "manifest.yaml": "momlint: 1\nclosed: true\n"
        "brokers: {a: {config: a.json}, b: {config: b.json}, c: {config: c.json}}\n"
        "publications: [{at: a, filter: evt.x}]\nsubscriptions: [{at: c, filter: evt.#}]\n",
    }
    report = check(tmp_path, files)
    assert [finding.code for finding in report.findings if finding.severity is Severity.ERROR] == (
        [] if arrives else ["MOM803"]
    )


@pytest.mark.slow
def test_a_mesh_without_queues_assumes_run_time_bindings(tmp_path: Path) -> None:
    files = {name: json.dumps({**json.loads(text), "bindings": []}) for name, text in mesh("abc", 2).items()}
    assert [code for code, _, _ in reported(check(tmp_path, files))] == ["MOM804"]
    # Federation does not forward keys that match no binding.
    files = {
        name: text.replace('"routing_key": "#"', f'"routing_key": "{name}"') for name, text in mesh("abc", 2).items()
    }
    assert [code for code, _, _ in reported(check(tmp_path, files))] == ["MOM804"]


def test_names_and_limits_of_sets(tmp_path: Path) -> None:
    """A set member overrides its upstream, and the policy with the higher priority wins."""
    members = [{"upstream": "b", "max-hops": 1}, {"upstream": "c", "exchange": "other"}]
    text = evt(
        "a",
        upstream("b", "amqp://b.example", max_hops=3),
        upstream("c", ["amqp://c.example", "amqp://d.example"]),
        {"component": "federation-upstream-set", "vhost": "/", "name": "some", "value": members},
        policies=[ALL, policy({"federation-upstream-set": "some"}, priority=7), policy({}, "^x", priority=9)],
    )
    server = read_bytes("rabbitmq", text.encode(), "a.json").settings
    assert isinstance(server, Rabbit)
    pulls = [
        (federation.upstream.name, federation.pairs, federation.upstream.hops, federation.address)
        for federation in server.federations
    ]
    assert [(name, pairs, hops) for name, pairs, hops, _ in pulls] == [
        ("b", (("evt", "evt"),), 1),
        ("c", (("evt", "other"),), 1),
    ]
    assert [pull[3] and pull[3].host for pull in pulls] == ["b.example", "c.example"]


def test_two_upstreams_of_one_exchange_share_a_queue(tmp_path: Path) -> None:
    """Six messages gave six copies on RabbitMQ 3.10.8."""
    both = [upstream("u1", "amqp://a.example"), upstream("u2", "amqp://a.example:5672")]
    assert reported(check(tmp_path, {"a.json": evt("a"), "b.json": evt("b", *both)})) == []


@pytest.mark.slow
def test_an_upstream_is_in_the_virtual_host_of_the_same_name(tmp_path: Path) -> None:
    def cluster(name: str, *parameters: Definitions) -> str:
        return evt(
            name,
            *parameters,
            vhosts=[{"name": "/"}, {"name": "v"}],
            exchanges=[exchange("evt"), exchange("evt", vhost="v")],
            policies=[ALL, {**ALL, "vhost": "v"}],
        )

    files = {"a.json": cluster("a"), "b.json": cluster("b", upstream("u", "amqp://a.example", "v"))}
    imported = _import(tmp_path, files)
    assert "{id: b.v.u, from: a/v, to: b/v, kind: federation, max_hops: 1" in imported
    gone = {**files, "b.json": cluster("b", upstream("u", "amqp://a.example/w", "v"))}
    assert reported(check(tmp_path, gone)) == [("MOM808", "b.json", line(gone["b.json"], '"uri"'))]


def _import(folder: Path, files: Mapping[str, str]) -> str:
    from momlint.cli.converting.importing import import_files

    for name, text in files.items():
        (folder / name).write_text(text)
    output = folder / "imported.yaml"
    import_files([str(folder / name) for name in files], None, None, str(output), force=True)
    return output.read_text()


def test_exchange_bindings_limit_the_forwarded_keys(tmp_path: Path) -> None:
    """A message published to `in` reaches `evt` only if both bindings match its key."""
    inner = evt(
        "a",
        exchanges=[exchange("evt"), exchange("in"), exchange("mid", "fanout")],
        bindings=[binding("in", "mid", "a.#", "exchange"), binding("mid", "evt", "", "exchange")],
        policies=[],
    )
    imported = _import(tmp_path, {"a.json": inner, "b.json": evt("b", upstream("u", "amqp://a.example"))})
    crossing = (
        '{filter: "evt.#"}, {filter: "in.a.#", strip: in., add: evt.}, {filter: "mid.*.#", strip: mid., add: evt.}'
    )
    assert f"topics: [{crossing}]" in imported


def test_credentials_are_not_reported(tmp_path: Path) -> None:
    imported = _import(tmp_path, {"b.json": evt("b", upstream("u", "amqp://user:secret@a.example/%2F?heartbeat=1"))})
    assert "amqp://a.example/%2F" in imported
    assert "secret" not in imported


# -- shovels ---------------------------------------------------------------------------------------------------------


def moving(name: str, other: str, **more: object) -> str:
    ends = {"src_uri": "amqp://", "dest_uri": f"amqp://{other}.example"}
    return definitions(
        name,
        exchanges=[exchange("evt")],
        queues=[queue("jobs")],
        bindings=[binding("evt", "jobs")],
        parameters=[shovel("s", **(ends | more))],
    )


@pytest.mark.parametrize(
    ("there", "back", "codes"),
    [
        ({"src_queue": "jobs", "dest_queue": "jobs"}, {"src_queue": "jobs", "dest_queue": "jobs"}, ["MOM801"]),
        ({"src_queue": "jobs", "dest_exchange": "evt"}, {"src_queue": "jobs", "dest_exchange": "evt"}, ["MOM801"]),
        (
            {"src_exchange": "evt", "src_exchange_key": "a.#", "dest_exchange": "evt"},
            {"src_exchange": "evt", "src_exchange_key": "b.#", "dest_exchange": "evt"},
            [],
        ),
        ({"src_queue": "jobs", "dest_queue": "other"}, {"src_queue": "jobs", "dest_queue": "other"}, []),
    ],
)
@pytest.mark.slow
def test_opposite_shovels(there: dict[str, str], back: dict[str, str], codes: list[str], tmp_path: Path) -> None:
    files = {"a.json": moving("a", "b", **there), "b.json": moving("b", "a", **back)}
    found = reported(check(tmp_path, files))
    assert found == [(code, "b.json", line(files["b.json"], "dest-uri")) for code in codes]


def over_amqp_1_0(source: str, target: str) -> dict[str, str]:
    given = {"src": source, "dest": target}
    return {
        f"{side}_{key}": value
        for side, address in given.items()
        for key, value in (("protocol", "amqp10"), ("address", address))
    }


@pytest.mark.parametrize(
    ("there", "back", "codes"),
    [
        (over_amqp_1_0("/queue/jobs", "jobs"), over_amqp_1_0("/amq/queue/jobs", "/queue/jobs"), ["MOM801"]),
        (over_amqp_1_0("/queue/jobs", "/exchange/evt/a.b"), {"src_queue": "jobs", "dest_exchange": "evt"}, ["MOM801"]),
        (over_amqp_1_0("/exchange/evt/a.#", "/exchange/evt/a"), over_amqp_1_0("/exchange/evt/b.#", "/queue/jobs"), []),
        (over_amqp_1_0("/topic/a.#", "/queue/jobs"), over_amqp_1_0("/queue/jobs", "/topic/b"), []),
    ],
)
@pytest.mark.slow
def test_shovels_over_amqp_1_0(there: dict[str, str], back: dict[str, str], codes: list[str], tmp_path: Path) -> None:
    files = {"a.json": moving("a", "b", **there), "b.json": moving("b", "a", **back)}
    found = reported(check(tmp_path, files))
    assert found == [(code, "b.json", line(files["b.json"], "dest-uri")) for code in codes]


@pytest.mark.slow
def test_incomplete_amqp_1_0_addresses(tmp_path: Path) -> None:
    gone = {"src_queue": "jobs", "dest_protocol": "amqp10"}
    files = {"a.json": moving("a", "b", **gone), "b.json": evt("b", policies=[])}
    assert [code for code, *_ in reported(check(tmp_path, files))] == ["MOM813"]
    files["a.json"] = moving("a", "b", **gone, dest_address="/exchange/evt")
    where = line(files["a.json"], "dest-address")
    assert reported(check(tmp_path, files), notes=True) == [("MOM816", "a.json", where)]


@pytest.mark.slow
def test_a_shovel_without_a_key_receives_nothing(tmp_path: Path) -> None:
    """RabbitMQ 3.10.8 delivered nothing, because it binds with the queue's name. A fanout exchange needs no key."""
    files = {"a.json": moving("a", "b", src_exchange="evt", dest_exchange="evt"), "b.json": evt("b", policies=[])}
    assert reported(check(tmp_path, files)) == [("MOM805", "a.json", line(files["a.json"], "src-exchange"))]
    files["a.json"] = files["a.json"].replace('"topic"', '"fanout"')
    assert reported(check(tmp_path, files)) == []


def test_a_shovel_that_a_third_cluster_runs(tmp_path: Path) -> None:
    ends = {"src_uri": "amqp://a.example", "dest_uri": "amqp://b.example", "src_queue": "q", "dest_exchange": "evt"}
    files = {name: evt(name[0], policies=[]) for name in ("a.json", "b.json")}
    files["c.json"] = definitions("c", parameters=[shovel("s", **ends)])
    assert "{id: c.s, from: a, to: b, kind: shovel" in _import(tmp_path, files)


@pytest.mark.slow
def test_parallel_federation_and_shovel(tmp_path: Path) -> None:
    more = shovel("s", src_uri="amqp://a.example", dest_uri="amqp://", src_queue="q", dest_exchange="evt")
    files = {"a.json": evt("a"), "b.json": evt("b", upstream("u", "amqp://a.example"), more)}
    assert [code for code, _, _ in reported(check(tmp_path, files))] == ["MOM804"]


# -- names -----------------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_two_clusters_with_the_same_name(tmp_path: Path) -> None:
    files = {"a.json": evt("hq"), "b.json": evt("hq", upstream("u", "amqp://c.example")), "c.json": evt("c")}
    # Equal names matter only if federation joins the clusters.
    assert reported(check(tmp_path, files)) == []
    files["c.json"] = evt("c", upstream("u", "amqp://a.example"))
    where = line(files["b.json"], '"value": "hq"')
    assert reported(check(tmp_path, files)) == [("MOM810", "b.json", where)]


@pytest.mark.parametrize(("version", "codes"), [("3.8.8", ["MOM803"]), ("3.8.9", []), ("4.0.1", []), ("", [])])
@pytest.mark.slow
def test_loop_prevention_depends_on_the_version(version: str, codes: list[str], tmp_path: Path) -> None:
    names = ["x", "y", "z"]
    text = definitions(
        rabbitmq_version=version,
        vhosts=[{"name": name} for name in names],
        exchanges=[exchange("evt", vhost=name) for name in names],
        parameters=[upstream("u", "amqp:///x", "y", max_hops=2), upstream("u", "amqp:///y", "z", max_hops=2)],
        policies=[{**ALL, "vhost": "y"}, {**ALL, "vhost": "z"}],
    )
    found = reported(check(tmp_path, {"c.json": text}))
    assert found == [(code, "c.json", line(text, "max-hops", 2)) for code in codes]


@pytest.mark.parametrize(
    ("sections", "code", "part"),
    [
        ({"policies": [policy({"federation-upstream": "gone"})]}, "MOM808", '"gone"'),
        ({"policies": [policy({"federation-upstream-set": "gone"})]}, "MOM808", '"gone"'),
        ({"bindings": [binding("gone", "q")]}, "MOM808", '"gone"'),
        ({"bindings": [binding("evt", "gone", kind="exchange")]}, "MOM808", '"gone"'),
        (
            {
                "parameters": [
                    {
                        "component": "federation-upstream-set",
                        "vhost": "/",
                        "name": "s",
                        "value": [{"upstream": "gone"}],
                    }
                ]
            },
            "MOM808",
            '"gone"',
        ),
        ({"parameters": [upstream("u", "a.example")]}, "MOM813", '"a.example"'),
        ({"parameters": [upstream("bad", [])]}, "MOM813", '"bad"'),
        ({"parameters": [upstream("u", "amqp://a.example", max_hops="2")]}, "MOM813", '"max-hops"'),
        ({"parameters": [upstream("u", "amqp://a.example", max_hops=0)]}, "MOM805", '"max-hops"'),
        ({"policies": [policy({}, **{"apply-to": "nothing"})]}, "MOM813", '"nothing"'),
        ({"bindings": [binding("evt", "q", "plant/+/temp")]}, "MOM806", '"plant/+/temp"'),
        ({"bindings": [binding("evt", "q", "plant/#")]}, "MOM806", '"plant/#"'),
    ],
)
def test_invalid_definitions_are_located(sections: dict[str, object], code: str, part: str, tmp_path: Path) -> None:
    text = evt("a", **sections)
    assert reported(check(tmp_path, {"a.json": text})) == [(code, "a.json", line(text, part))]


def test_a_missing_upstream_exchange(tmp_path: Path) -> None:
    files = {"a.json": evt("a"), "b.json": evt("b", upstream("u", "amqp://a.example", exchange="evnt"))}
    assert reported(check(tmp_path, files)) == [("MOM808", "b.json", line(files["b.json"], '"evnt"'))]


@pytest.mark.slow
def test_a_federated_exchange_of_another_type(tmp_path: Path) -> None:
    """RabbitMQ binds the upstream exchange with the local binding keys, which it matches by the upstream's type."""

    def files(there: str, here: str, key: str, *, bound: bool = True) -> dict[str, str]:
        bindings = [binding("evt", "q", key)] if bound else []
        return {
            "a.json": evt("a", exchanges=[exchange("evt", there)]),
            "b.json": evt(
                "b",
                upstream("u", "amqp://a.example", max_hops=1),
                exchanges=[exchange("evt", here)],
                bindings=bindings,
            ),
        }

    # A direct exchange matches `#` literally. On a topic exchange, an empty binding key matches only empty keys.
    for given in (files("direct", "topic", "a.#"), files("topic", "fanout", "")):
        where = line(given["b.json"], '"max-hops"')
        assert reported(check(tmp_path, given), notes=True) == [("MOM805", "b.json", where)]
    unbound = files("topic", "fanout", "", bound=False)
    where = line(unbound["b.json"], '"max-hops"')
    assert reported(check(tmp_path, unbound), notes=True) == [("MOM816", "b.json", where)]
    for there, here, key, crossing in (
        ("topic", "fanout", "a.*", "evt.a.*"),
        ("topic", "direct", "a.b", "evt.a.b"),
        ("fanout", "topic", "a.b", "evt.#"),
        ("direct", "fanout", "a.b", "evt.a.b"),
    ):
        given = files(there, here, key)
        assert reported(check(tmp_path, given), notes=True) == []
        assert f'topics: [{{filter: "{crossing}"}}]' in _import(tmp_path, given).replace(": evt.a.b}", ': "evt.a.b"}')


@pytest.mark.slow
def test_an_invalid_upstream_does_not_hide_the_others(tmp_path: Path) -> None:
    files = mesh("abc", 2)
    broken = json.loads(files["b.json"])
    broken["parameters"].insert(0, upstream("odd", "nowhere"))
    files["b.json"] = json.dumps(broken, indent=1)
    assert [code for code, _, _ in reported(check(tmp_path, files))] == ["MOM804", "MOM813"]


@pytest.mark.slow
def test_invalid_json(tmp_path: Path) -> None:
    files = mesh("abc", 2) | {"d.json": evt("d").replace('"value": "d"', '"value": "d",')}
    assert [(code, file) for code, file, _ in reported(check(tmp_path, files))] == [
        ("MOM101", "d.json"),
        ("MOM804", reported(check(tmp_path, mesh("abc", 2)))[0][1]),
    ]
    assert ("MOM101", "d.json", line(files["d.json"], '"value": "d",') + 1) in reported(check(tmp_path, files))


def test_an_unknown_key_is_reported_once(tmp_path: Path) -> None:
    text = evt("a", upstream("u", "amqp://b.example", frob=1), upstream("v", "amqp://c.example", frob=1))
    assert reported(check(tmp_path, {"a.json": text}), notes=True) == [("MOM814", "a.json", line(text, "frob"))]


@pytest.mark.parametrize("pattern", ["(a+)+$", "(a|a)*b", "^(", "(.*)*", r"(a)\1", "a*b*c*d*e*"])
def test_unsupported_policy_patterns(pattern: str, tmp_path: Path) -> None:
    text = evt("a", upstream("u", "amqp://b.example"), policies=[policy({}, pattern)], exchanges=[exchange("a" * 200)])
    found = reported(check(tmp_path, {"a.json": text}), notes=True)
    assert ("MOM816", "a.json", line(text, '"pattern"')) in found


# -- message loss -----------------------------------------------------------------------------------------------------

TTL = {"x-message-ttl": 1000}


def lost(folder: Path, **sections: object) -> list[tuple[str, str]]:
    """Return each finding's code and the text of its line."""
    text = definitions(**sections)
    return [
        (code, text.splitlines()[where - 1].strip()) for code, _, where in reported(check(folder, {"a.json": text}))
    ]


@pytest.mark.parametrize(
    ("retry", "keys", "told_at"),
    [
        # A message survives a cycle that needs a consumer to reject it.
        ({}, {}, None),
        (TTL, {}, '"x-dead-letter-exchange": "work",'),
        ({"x-max-length": 5}, {}, '"x-dead-letter-exchange": "work",'),
        ({"x-max-length": 5, "x-overflow": "reject-publish"}, {}, None),
        # With a different routing key, the message does not return.
        (TTL, {"x-dead-letter-routing-key": "done"}, None),
    ],
)
def test_cycles_of_dead_letters(
    retry: dict[str, object], keys: dict[str, object], told_at: str | None, tmp_path: Path
) -> None:
    found = lost(
        tmp_path,
        exchanges=[exchange("work", "direct"), exchange("retry", "direct")],
        queues=[
            queue("work", **{"x-dead-letter-exchange": "retry"}, **retry),
            queue("wait", **{"x-dead-letter-exchange": "work"}, **TTL, **keys),
            queue("done"),
        ],
        bindings=[binding("work", "work", "job"), binding("retry", "wait", "job"), binding("work", "done", "done")],
    )
    assert found == ([] if told_at is None else [("MOM811", told_at)])


def test_a_cycle_by_policy_and_the_default_exchange(tmp_path: Path) -> None:
    """A queue dead-letters its expired messages to itself."""
    again = {"dead-letter-exchange": "", "dead-letter-routing-key": "q", "message-ttl": 1000}
    found = lost(tmp_path, queues=[queue("q")], policies=[policy(again, "^q$", **{"apply-to": "queues"})], exchanges=[])
    assert found == [("MOM811", '"dead-letter-exchange": "",')]


@pytest.mark.parametrize(
    ("kind", "key", "dead", "is_lost"),
    [
        ("fanout", "", {}, False),
        ("topic", "#", {}, False),
        ("direct", "job", {}, False),
        # Only a message from the default exchange has the queue's name as its key.
        ("direct", "jobs", {}, True),
        ("direct", "other", {}, True),
        ("topic", "other.#", {}, True),
        ("direct", "other", {"x-dead-letter-routing-key": "other"}, False),
        ("direct", "job", {"x-dead-letter-routing-key": "other"}, True),
        ("headers", "", {}, False),
    ],
)
def test_dead_letters_that_match_no_binding(
    kind: str, key: str, dead: dict[str, object], is_lost: bool, tmp_path: Path
) -> None:
    found = lost(
        tmp_path,
        exchanges=[exchange("work", "direct"), exchange("dlx", kind)],
        queues=[queue("jobs", **{"x-dead-letter-exchange": "dlx"}, **dead), queue("dead")],
        bindings=[binding("work", "jobs", "job"), binding("dlx", "dead", key)],
    )
    assert [code for code, _ in found] == (["MOM811"] if is_lost else [])


@pytest.mark.slow
def test_a_missing_or_unbound_dead_letter_exchange(tmp_path: Path) -> None:
    gone = queue("q", **{"x-dead-letter-exchange": "gone"})
    assert lost(tmp_path, exchanges=[exchange("e")], queues=[gone]) == [("MOM811", '"x-dead-letter-exchange": "gone"')]
    # A file without a `bindings` section does not show that nothing is bound.
    unbound = {"exchanges": [exchange("dlx")], "queues": [queue("q", **{"x-dead-letter-exchange": "dlx"})]}
    assert lost(tmp_path, **unbound) == []
    assert lost(tmp_path, **unbound, bindings=[]) == [("MOM811", '"x-dead-letter-exchange": "dlx"')]


@pytest.mark.parametrize(
    ("kind", "key", "main", "is_lost"),
    [
        ("fanout", "", "job", False),
        ("topic", "#", "job", False),
        ("direct", "job", "job", True),
        # The alternate exchange deliberately routes only some keys.
        ("topic", "b.#", "job", False),
        # The main exchange routes every key.
        ("direct", "x", "#", False),
    ],
)
def test_alternate_exchanges(kind: str, key: str, main: str, is_lost: bool, tmp_path: Path) -> None:
    found = lost(
        tmp_path,
        exchanges=[exchange("main", **{"alternate-exchange": "ae"}), exchange("ae", kind)],
        queues=[queue("q"), queue("rest")],
        bindings=[binding("main", "q", main), binding("ae", "rest", key)],
    )
    assert [code for code, _ in found] == (["MOM811"] if is_lost else [])


def test_a_policy_names_a_missing_alternate_exchange(tmp_path: Path) -> None:
    found = lost(tmp_path, exchanges=[exchange("evt")], policies=[policy({"alternate-exchange": "gone"})])
    assert found == [("MOM811", '"alternate-exchange": "gone"')]


# -- malformed files --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"[]",
        b"{" * 100_000,
        b"\xff\xfe{",
        b'{"exchanges": [1, null, {}, {"name": 3}, {"name": "x", "type": []}], "queues": {}, "bindings": [[]]}',
        b'{"parameters": [{"component": "federation-upstream", "name": "u", "value": []}, {"component": 3}]}',
        b'{"parameters": [{"component": "shovel", "name": "s", "value": {"src-uri": [], "dest-uri": 3}}]}',
        b'{"policies": [{"name": "p", "pattern": "(", "definition": {}, "priority": "x"}], "vhosts": [{}]}',
        b'{"exchanges": [{"name": "\\ud83d\\ude00", "vhost": "/", "type": "topic"}]}',
        b'{"exchanges": [{"name": "\\ud83d", "vhost": "/", "type": "topic"}]}',
        b'{"a": ' + b"1" * 5000 + b"}",
        json.dumps({"exchanges": [{"name": "x" * 70_000, "type": "topic"}], "vhosts": []}).encode(),
    ],
)
def test_nothing_raises(data: bytes) -> None:
    broker = read_bytes("rabbitmq", data, "d.json")
    assert isinstance(broker.settings, Rabbit)
    assert all(
        problem.code in ("MOM101", "MOM106", "MOM107", "MOM813", "MOM814", "MOM816") for problem in broker.problems
    )


def test_surrogate_pairs_keep_columns() -> None:
    data = b'{"exchanges": [{"name": "\\ud83d\\ude00", "odd": 1, "vhost": "/", "type": "topic"}]}'
    broker = read_bytes("rabbitmq", data, "d.json")
    assert isinstance(broker.settings, Rabbit)
    assert "\N{GRINNING FACE}" in broker.settings.definitions.vhosts["/"].exchanges
    (note,) = broker.problems
    assert (note.code, note.span.start.column) == ("MOM814", data.decode().index('"odd"') + 1)


# -- keys ------------------------------------------------------------------------------------------------------------

WORDS = ["a", "b", "ab", "x"]
EVERY_KEY = [key for length in range(1, 5) for key in itertools.product(WORDS, repeat=length)]


@pytest.mark.slow
def test_pattern_intersection() -> None:
    """Compare with regular expressions on every key of up to four words."""
    rng = random.Random("keys")
    for _ in range(150):
        filter_, other = (random_filter(rng, "amqp") for _ in range(2))
        first, second = normal(filter_.split(".")), normal(other.split("."))
        both = shared(first, second)
        third = [normal(random_filter(rng, "amqp").split(".")) for _ in range(2)]
        rest = example(first, third)
        for key in EVERY_KEY:
            text = ".".join(key)
            assert matches(first, key) == brute_matches("amqp", filter_, text), (filter_, text)
            expected = brute_matches("amqp", filter_, text) and brute_matches("amqp", other, text)
            assert any(matches(pattern, key) for pattern in both) == expected, (filter_, other, text)
            if rest is None:
                assert not matches(first, key) or any(matches(pattern, key) for pattern in third)
        if rest is not None:
            assert matches(first, rest)
            assert not any(matches(pattern, rest) for pattern in third)
            assert not covered(first, third)

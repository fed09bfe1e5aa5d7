"""The commands and the editors follow the JetStream streams of a design."""

import json

import pytest

from tests.comparison.estates import compared, start_from
from tests.prove.stores.stream_designs import SITE, US_TO_EU, stretched
from tests.support.repositories import check, write
from tests.support.verdicts import items_under
from tests.tools.lsp.renaming import renamed

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

PLACED = stretched(US_TO_EU % ", placement: xr", failures=f"{SITE}, unprotected: [ap]")
ROUTE = "--from", "us", "--to", "eu", "--topic", "stock.x"


@pytest.mark.parametrize("command", ["trace", "why"])
@pytest.mark.parametrize(
    ("placement", "failed", "reason"),
    [
        ("xr", "site:us", ""),
        ("xr", "xr", "lies in `xr`, which is down"),
        ("xr", "us--xr", "lies in `xr`, which `us` cannot reach"),
        ("us", "site:us", "lies in `us`, which is down"),
        ("ap", "site:ap", "lies in `ap`, which is down"),
    ],
)
def test_a_message_needs_its_stream(run, command, placement, failed, reason):
    write({"topology.yaml": PLACED.replace("placement: xr", f"placement: {placement}")})
    result = run(command, "topology.yaml", *ROUTE, "--fail", failed)
    assert result.code == (1 if reason else 0)
    assert reason in result.out


def test_why_names_the_cluster_of_the_stream(run):
    write({"topology.yaml": PLACED})
    assert "a stream listens to stock.> in xr" in run("why", "topology.yaml", *ROUTE).out


@pytest.mark.parametrize(("placement", "result"), [("us", "stalled"), ("ap", "exempt")])
def test_only_unprotected_exempts_the_routes_of_a_lost_stream(run, placement, result):
    write({"topology.yaml": PLACED.replace("placement: xr", f"placement: {placement}")})
    output = run("why", "topology.yaml", *ROUTE, "--fail", f"site:{placement}", "--format", "json").out
    assert [requirement["result"] for requirement in json.loads(output)["requirements"]] == [result]


@pytest.mark.parametrize(("new", "code"), [("", "MOM504"), (", placement: ap", "MOM857")])
def test_base_reports_a_stream_that_moves_into_a_cluster_that_can_be_lost(new, code):
    start_from({"topology.yaml": PLACED})
    write({"topology.yaml": PLACED.replace(", placement: xr", new)})
    assert [finding.code for finding in compared().findings if finding.code != "MOM501"] == [code]


def test_a_certificate_counts_the_replicas_of_the_origin_alone(run):
    write({"topology.yaml": PLACED})
    assert run("check", "topology.yaml", "--certificate", "proof").code == 0
    with open("proof", encoding="utf-8") as lines:
        record = json.loads(lines.readlines()[1])
    assert [[store[0], *store[-3:]] for store in record["stores"]] == [["xr", 3, 2, 1], ["xr", 12, 7, 4]]
    assert run("verify", "proof").code == 0


def test_the_editor_renames_the_cluster_in_a_placement():
    text = (
        "momlint: 1\nrouting: {product: nats}\nbrokers: {n1: {cluster: core}}\n"
        "topics: {scans: {publishers: [core], subscribers: [core], replicas: 1, placement: core}}\n"
    )
    assert renamed(text, "core", "broker", "other") == text.replace("core", "other")


def test_the_verdict_names_the_routes_that_an_unprotected_stream_exempts(run):
    write({"topology.yaml": PLACED.replace("placement: xr", "placement: ap")})
    exempt = items_under("Exempt", run("check", "topology.yaml").out)
    assert "While `ap` is down or cut off, no client can use its stream of `stock.>`" in " ".join(exempt)


def supercluster(placed_in):
    """Return the files of two clusters with a gateway, and of a stream that a client of `east` creates."""
    files, services = {}, {}
    for cluster in ("east", "west"):
        servers = [f"{cluster}-{number}" for number in (1, 2, 3)]
        gateways = [{"name": name, "url": f"nats://{name}-1:7222"} for name in ("east", "west")]
        routes = [f"nats://{server}:6222" for server in servers]
        files[f"{cluster}.conf"] = (
            f"jetstream {{}}\ncluster {{name: {cluster}, port: 6222, routes: {json.dumps(routes)}}}\n"
            f"gateway {{name: {cluster}, port: 7222, gateways: {json.dumps(gateways)}}}\n"
        )
        for server in servers:
            volumes = [f"./{cluster}.conf:/nats.conf"]
            services[server] = {"image": "nats:2.10", "command": f"-c /nats.conf --name {server}", "volumes": volumes}
    command = f"nats -s east-1 stream add STOCK --subjects stock.x --replicas 3 --cluster {placed_in} --defaults"
    services["setup"] = {"image": "natsio/nats-box", "command": command}
    return files | {"compose.yaml": json.dumps({"services": services})}


@pytest.mark.parametrize(("placed_in", "differences"), [("west", []), ("east", ["placement"])])
def test_a_design_is_compared_with_the_cluster_of_the_deployed_stream(placed_in, differences):
    write(supercluster(placed_in), "deploy")
    design = (
        "momlint: 1\ndeployment: deploy\ndesign: true\nrouting: {product: nats}\n"
        'brokers: {"{r}-{n}": {for_each: {r: [east, west], n: 1..3}, cluster: "{r}"}}\n'
        "links: [{between: [east, west], kind: gateway}]\n"
        "topics: {stock.x: {publishers: [east], subscribers: [east], replicas: 3, placement: west}}\n"
    )
    write({"topology.yaml": design})
    errors = [finding for finding in check("topology.yaml").findings if finding.severity == "error"]
    assert [finding.data.get("key") or finding.message for finding in errors] == differences

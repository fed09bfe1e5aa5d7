"""Tests what `render --to compose` selects, refuses and prints."""

import json
from pathlib import Path

import pytest
import yaml

from momlint.base import resources
from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from momlint.tools.compose import mosquitto
from tests.support.paths import CHECKOUT
from tests.tools.compose.designs import contents, render, shops

COMPARED = "deployment: deploy\ndesign: true\n"


def test_the_output_says_what_was_written(run):
    code, output, _ = render(run, shops())
    assert code == 0
    assert "Wrote 9 files for 3 Mosquitto brokers and 2 links to `deploy`, and checked them against" in output


@pytest.mark.slow
def test_the_output_has_the_short_verdict_without_the_written_settings(run):
    design = (CHECKOUT / "examples" / "designs" / "mosquitto.yaml").read_text(encoding="utf-8")
    output = render(run, design + "  unprotected: [shop-3]\n").out
    for words in ("  prices/#  from `office`", "\nExempt:\n", "`clean_session=false`", "Durable messages of"):
        assert words in output
    assert "max_queued_messages" not in output
    assert "Clients start publishing" not in output
    assert output.splitlines()[-1].startswith("`momlint check --verbose topology.yaml` adds ")


@pytest.mark.parametrize("product", PLANNED_PRODUCTS)
def test_the_printed_command_publishes_to_a_topic_with_subscribers(run, product):
    topics = {
        "drafts": {"publishers": ["shop"], "never": ["hub"]},
        "sales": {"publishers": ["shop"], "subscribers": ["shop"]},
    }
    design = {"momlint": 1, "routing": {"product": product}, "brokers": ["shop", "hub"], "topics": topics}
    command = render(run, yaml.safe_dump(design)).out.partition("To try one")[2].splitlines()[1]
    assert "sales" in command.split()


@pytest.mark.slow
@pytest.mark.parametrize(
    "design",
    [
        shops(more=COMPARED),
        shops().replace("  hub:\n", "  hub: {config: missing.conf, tags: [central]}\n"),
        "{deployment: deploy, design: true, " + yaml.safe_dump(yaml.safe_load(shops()), default_flow_style=True)[1:],
    ],
    ids=["deployment", "config", "flow style"],
)
def test_the_design_is_rendered_without_its_deployment(run, design):
    render(run, shops(), folder="plain")
    assert render(run, design).code == 0
    assert contents()["shop-1/mosquitto.conf"] == contents("plain")["shop-1/mosquitto.conf"]


@pytest.mark.slow
def test_a_design_may_have_includes_and_tables(run):
    Path("parts").mkdir()
    Path("parts/shops.csv").write_text("n\n1\n2\n")
    Path("parts/brokers.yaml").write_text('brokers: {hub: , "shop-{n}": {for_each: shops.csv}}\n')
    design = yaml.safe_load(shops()) | {"include": ["parts/brokers.yaml"]}
    del design["brokers"]
    assert "and checked them" in render(run, yaml.safe_dump(design)).out


@pytest.mark.slow
def test_several_designs_need_a_name(run):
    design = f"name: east\n{shops()}---\nname: west\n{shops(3)}"
    code, _, error = render(run, design)
    assert code == 2
    assert "--topology: east, west" in error
    assert "4 Mosquitto brokers" in render(run, None, "--topology", "west").out
    assert yaml.safe_load(contents()["compose.yaml"])["name"].startswith("west-")


@pytest.mark.slow
def test_two_designs_with_the_usual_file_name_share_no_volumes(run):
    render(run, shops(), folder="first")
    render(run, shops(prefix="orders"), folder="second")
    assert len({yaml.safe_load(contents(folder)["compose.yaml"])["name"] for folder in ("first", "second")}) == 2


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("design", "code", "text"),
    [
        (shops().replace('topics: ["sales/#"]', 'topics: ["prices/#"]'), 1, "MOM803"),
        (shops().replace("mosquitto", "mosquito"), 1, "MOM102"),
        (shops().replace("product: mosquitto", "protocol: relay"), 2, "`routing.product` is `kafka`"),
        (shops().replace('["sales/#"]}', '["sales/#"], forgets: true}'), 1, "topology.yaml:7:52"),
        (shops().replace("hub", "main_hub"), 1, "`main_hub` is not a host name"),
        (shops().replace("hub", "compose.yaml"), 1, "need the name `compose.yaml` twice"),
        (shops(10_000), 2, "at most 10,000 servers"),
    ],
    ids=["failed", "invalid", "no product", "foreign key", "host name", "file name", "too large"],
)
def test_a_refused_design_gets_no_folder(run, design, code, text):
    ran = render(run, design)
    assert ran.code == code
    assert text in ran.out + ran.err
    assert not Path("deploy").exists()


def test_a_fleet_gets_one_refusal_for_one_key(run):
    output = render(run, shops(5).replace('["sales/#"]}', '["sales/#"], forgets: true}')).out
    assert output.count("error: ") == 1


def test_the_folder_is_required(run):
    Path("topology.yaml").write_text(shops())
    code, _, error = run("render", "--to", "compose")
    assert code == 2
    assert "-o deploy" in error


def test_an_assumed_link_is_left_out(run):
    output = render(run, shops(1).replace('["sales/#"]}', '["sales/#"], forgets: true, assumed: true}')).out
    assert "The files leave out the links that another program makes: `shop-1->hub`" in output
    assert b"connection" not in contents()["shop-1/mosquitto.conf"]


def test_an_external_broker_is_dialled_without_the_login_of_its_address(run):
    external = '  hub: {external: true, hosts: ["mqtt://shop:sesame-42@mq.example.net:8883"]}\n'
    ran = render(run, shops(1).replace("  hub:\n", external))
    assert [*yaml.safe_load(contents()["compose.yaml"])["services"]] == ["shop-1", "wait-for-links", "ready"]
    assert b"address mq.example.net:8883\n" in contents()["shop-1/mosquitto.conf"]
    assert "sesame-42" not in ran.out + ran.err + str(contents())


@pytest.mark.slow
def test_hosts_names_the_service_of_another_name(run):
    design = shops().replace("hub", "main_hub").replace("  main_hub:\n", "  main_hub: {hosts: [hub]}\n")
    assert "and checked them" in render(run, design).out
    assert b"address hub:8884" in contents()["shop-1/mosquitto.conf"]


def test_wrong_files_are_not_written(run, monkeypatch):
    correct = mosquitto.rendered
    monkeypatch.setattr(mosquitto, "rendered", lambda name, **values: correct(name, **values).replace("sales", "sale"))
    code, _, error = render(run, shops())
    assert code == 2
    assert "shop-1/mosquitto.conf:" in error
    assert "a fault in momlint" in error
    assert not Path("deploy").exists()


@pytest.mark.parametrize("name", [*resources.names("examples/designs", ".yaml")])
@pytest.mark.sample(2)
def test_the_long_form_has_the_same_verdict(run, name):
    Path("short.yaml").write_text(resources.read_text("examples/designs", name))
    assert run("render", "short.yaml", "--to", "yaml", "-o", "long.yaml").code == 0
    short, long = (json.loads(run("check", file, "--format", "json").out) for file in ("short.yaml", "long.yaml"))
    assert long["verdict"]["status"] == short["verdict"]["status"] == "proved"
    assert long["verdict"]["settings"] == short["verdict"]["settings"]


def test_the_long_form_keeps_every_match_of_a_list(run):
    Path("short.yaml").write_text(shops(3, more='failures: {tolerate: {links: 1}, unprotected: ["shop-*"]}\n'))
    long_form = yaml.safe_load(run("render", "short.yaml", "--to", "yaml").out)
    assert long_form["failures"]["unprotected"] == ["shop-1", "shop-2", "shop-3"]

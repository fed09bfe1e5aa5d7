"""Tests how an imported design selects its deployment, and that no advice replaces it."""

import re
import shutil
from pathlib import Path

import pytest
import yaml

from tests.support.evidence import compose
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.every_case]

DESIGN = Path("topology.yaml")
PAIR = {"mill.conf": mosquitto("office"), "office.conf": mosquitto()}


def service(file, **more):
    return {"image": "eclipse-mosquitto:2.0.22", "volumes": [f"./{file}:/mosquitto/config/mosquitto.conf"], **more}


def project(folder):
    write(PAIR | {"compose.yaml": compose(mill=service("mill.conf"), office=service("office.conf"))}, folder)


def two_projects(mill, office, port):
    """Write two linked projects that both call their service `mosquitto`."""
    file = {"compose.yaml": compose(mosquitto=service("mosquitto.conf", network_mode="host"))}
    write(file | {"mosquitto.conf": mosquitto(f"localhost:{port}", port=port + 1)}, mill)
    write(file | {"mosquitto.conf": mosquitto(port=port)}, office)


def edit(file, old, new):
    assert old in Path(file).read_text()
    Path(file).write_text(Path(file).read_text().replace(old, new))


@pytest.fixture(params=["flag", "keys"])
def import_design(request, run):
    """Return a function that writes the design with `--design`, or adds the two keys to a plain import."""

    def call():
        assert run("import", "-o", str(DESIGN), *(["--design"] if request.param == "flag" else [])).code == 0
        if request.param == "keys":
            edit(DESIGN, "momlint: 1\n", "momlint: 1\ndeployment: .\ndesign: true\n")

    return call


def differences():
    return [(finding.code, finding.file) for finding in check(str(DESIGN)).findings]


def test_each_document_gets_its_own_deployment(import_design):
    project("live")
    project("trial")
    import_design()
    assert differences() == []
    edit("trial/mill.conf", "t/#", "t/rye/#")
    assert differences() == [("MOM855", "trial/mill.conf")]


def test_a_recorded_finding_ends_with_its_repair(import_design):
    field = mosquitto("silo", more="remote_clientid field\n")
    write({"silo.conf": mosquitto(), "north.conf": field, "south.conf": field})
    import_design()
    assert codes(check()) == ["MOM809 error"]
    edit("south.conf", "clientid field", "clientid south")
    assert codes(check()) == []


def test_a_suppression_comment_keeps_its_effect(import_design):
    field = mosquitto("silo", more="# momlint: ignore[MOM809]\nremote_clientid field\n")
    write(
        {"silo.conf": mosquitto(), "north.conf": mosquitto("silo", more="remote_clientid field\n"), "south.conf": field}
    )
    assert codes(check()) == []
    import_design()
    assert codes(check()) == []


@pytest.mark.parametrize(
    ("mill", "office", "others"),
    [("mill", "office", ()), ("live/mill", "live/office", ("trial/mill", "trial/office"))],
    ids=["alone", "environments"],
)
def test_a_broken_link_is_reported_at_its_address(mill, office, others, import_design):
    two_projects(mill, office, 1886)
    if others:
        two_projects(*others, 1896)
    import_design()
    assert differences() == []
    edit(f"{mill}/mosquitto.conf", "localhost:1886", "localhost:1999")
    assert differences() == [("MOM855", f"{mill}/mosquitto.conf")]


@pytest.mark.parametrize("folder", ["mill", "shop"])
def test_a_design_keeps_its_deployment_if_the_numbered_names_move(folder, run):
    two_projects("mill", "office", 1886)
    two_projects("shop", "depot", 1896)
    run("import", "--design", "-o", str(DESIGN))
    edit(f"{folder}/mosquitto.conf", "localhost:18", "localhost:19")
    assert differences() == [("MOM855", f"{folder}/mosquitto.conf")]


def test_another_environment_does_not_replace_a_removed_broker(import_design):
    project("live")
    project("trial")
    import_design()
    write({"live/compose.yaml": compose(office=service("office.conf"))})
    Path("live/mill.conf").unlink()
    assert differences() == [("MOM855", "topology.yaml")]


def test_another_environment_does_not_replace_a_removed_one(run):
    project("live")
    project("trial")
    run("import", "--design", "-o", str(DESIGN))
    shutil.rmtree("live")
    assert ("MOM102", "topology.yaml") in differences()


def test_the_deployment_is_relative_to_the_output(run):
    project("infra/live")
    assert run("import", "--design", "infra/live", "-o", "infra/design.yaml").code == 0
    assert yaml.safe_load(Path("infra/design.yaml").read_text())["deployment"]["path"] == "live"
    assert verdict(check("infra/design.yaml")).startswith("Proved")


def test_a_leftover_gets_no_design(run):
    project(".")
    write({"mill-v1.conf": PAIR["mill.conf"]})
    ran = run("import", "--design", "-o", str(DESIGN))
    assert "mill-v1.conf: skipped" in ran.err
    Path("mill-v1.conf").unlink()
    assert differences() == []


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["live", "-o", "notes.yaml"], "notes.yaml already exists"),
        (["live", "-o", "trial/design.yaml"], "pass `--output live/design.yaml`"),
        (["live", "trial"], "takes one folder or file"),
        (["--label", "name"], "--label is for graphs"),
    ],
)
def test_usage_errors(arguments, message, run):
    project("live")
    project("trial")
    write({"notes.yaml": "kept: true\n"})
    ran = run("import", "--design", *arguments)
    assert (ran.code, message in ran.err) == (2, True)
    assert Path("notes.yaml").read_text() == "kept: true\n"


CLIENTS = compose(
    bus={"image": "rabbitmq:4", "environment": {"RABBITMQ_DEFAULT_USER": "app", "RABBITMQ_DEFAULT_PASS": "fern"}},
    orders={"image": "acme/orders:1", "environment": {"AMQP_URL": "amqp://app:fern@bus:5672"}},
)


@pytest.mark.parametrize("command", ["check", "init"])
def test_the_advised_command_prints_entries_for_the_design(command, run):
    write(PAIR)
    run("import", "--design", "-o", str(DESIGN))
    ran = run(command)
    (advice,) = re.findall(r"`momlint (init[^`]*)`", ran.out + ran.err)
    entries = run(*advice.split()).out
    assert "# Add them to topology.yaml.\n" in entries
    DESIGN.write_text(DESIGN.read_text() + entries)
    report = check()
    assert (codes(report), report.verdict.status, len(report.verdict.requirements)) == ([], "proved", 1)


def test_a_design_with_clients_is_not_advised_to_write_a_new_file(run):
    write({"compose.yaml": CLIENTS})
    run("import", "--design", "-o", str(DESIGN))
    assert "`momlint init --requirements`" in run("check").out


def test_each_document_gets_the_entries_for_its_own_brokers(run):
    nats = {"image": "nats:2.10", "command": "-c /nats.conf"}
    servers = {name: nats | {"volumes": [f"./{name}.conf:/nats.conf"]} for name in ("hub", "leaf")}
    write(
        PAIR
        | {
            "compose.yaml": compose(mill=service("mill.conf"), office=service("office.conf"), **servers),
            "hub.conf": "leafnodes { port: 7422 }\n",
            "leaf.conf": 'leafnodes { remotes: [{url: "nats-leaf://hub:7422"}] }\n',
        }
    )
    run("import", "--design", "-o", str(DESIGN))
    documents, entries = DESIGN.read_text().split("---\n"), run("init", "--requirements").out.split("---\n")
    DESIGN.write_text("---\n".join(map("".join, zip(documents, entries, strict=True))))
    report = check()
    assert (codes(report), report.verdict.status) == ([], "proved")


def test_a_draft_suggests_a_name_that_no_file_has(run):
    project("live")
    run("import", "--design", "live", "-o", str(DESIGN))
    assert "for example as requirements.mom.yaml" in run("init", "--requirements", "live").out

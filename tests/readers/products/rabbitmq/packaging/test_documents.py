"""Commands in a README give possible links, and only if nothing else links the brokers."""

import pytest

from momlint.readers.products.rabbitmq.packaging.documents import MAX_CHARACTERS
from tests.readers.inputs.setup_scripts import COMPOSE, HEAD, ctl, curl
from tests.support.repositories import check, codes, inspect, run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

OUT, BACK = ctl("user:hunter2@south", "mq-north"), ctl("north", "mq-south")
SCRIPT = HEAD + "docker exec mq-south rabbitmqctl add_user user hunter2\n"
SCRIPT += "docker exec mq-south rabbitmqctl set_permissions user '.*' '.*' '.*'\n" + OUT
POLICY = """rabbitmqctl set_policy --apply-to exchanges f ^x '{"federation-upstream-set": "all"}'\n"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def upstream(host):
    return f"""rabbitmqctl set_parameter federation-upstream u \\\n  '{{"uri": "amqp://{host}"}}'\n"""


def outcome(text, **files):
    write({"compose.yaml": COMPOSE, "README.md": text, **files})
    report = check()
    assert not report.failures
    return codes(report), report.summary.links


@pytest.mark.parametrize(
    "back",
    [
        f"```sh\n$ {BACK}```",
        f"2. Then run `{BACK.strip()}`.",
        curl("localhost:15673", "north").replace("curl", "curl -u admin:hunter2"),
        f"    docker exec -it mq-south bash\n\nThere, run:\n\n    {ctl('north')}",
        f"Do not add this:\n{BACK}",
        f"Alternatively:\n{BACK}",
        f"<!--\n{BACK}-->",
        f"{BACK}\nClean up:\n\ndocker exec mq-south rabbitmqctl delete_shovel out",
    ],
)
@pytest.mark.slow
def test_a_loop_in_the_instructions(back):
    assert outcome(f"Let's start.\n\n    {OUT}\n{back}") == (["MOM816 warning"] * 2, 0)
    output = run("check", ".", "--engine", "graph")[1]
    assert "README.md:3:" in output
    assert "would cause MOM801" in output
    assert "hunter2" not in output


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.slow
def test_an_upstream_is_for_the_other_of_two_brokers(newline):
    text = f"First site:\n{upstream('south')}{POLICY}Second site:\n{upstream('north')}{POLICY}"
    assert outcome(text.replace("\n", newline)) == ([], 2)
    assert {(link["from"], link["to"], link["line"]) for link in inspect(".")[0]["links"]} == {
        ("south", "north", 3),
        ("north", "south", 7),
    }


@pytest.mark.slow
def test_a_possible_link_without_its_plugin_gives_no_finding_and_no_flow():
    assert "federation" not in COMPOSE
    assert outcome(f"{upstream('south')}{POLICY}") == ([], 1)
    assert run("init", "--requirements")[0] == 2


UNCLEAR = {
    "no target": ctl("north"),
    "alternative": f"Or:\n{OUT}",
    "example host": ctl("remote-server", "mq-south"),
    "unknown prompt": f"root@south# {ctl('north')}",
    "open quote": BACK[:-2],
    "condition": f"if true; then\n{BACK}fi",
    "too long": " " * MAX_CHARACTERS,
}


@pytest.mark.parametrize("more", UNCLEAR.values(), ids=UNCLEAR)
def test_unclear_instructions_are_reported(more):
    assert outcome(OUT + more) == (["MOM816 note"], 0)


def test_examples_do_not_change_a_deployment():
    assert outcome(ctl("remote-server", "mq-north")) == ([], 0)
    assert outcome(BACK, **{"link.sh": SCRIPT}) == ([], 1)


@pytest.mark.parametrize("prose", ["Repeat this on each site.", "Never do this.", "Add `amqp://north` in the UI."])
def test_prose_decides_nothing(prose):
    assert outcome(OUT + prose) == outcome(OUT) == ([], 1)


def test_a_document_without_brokers_is_incomplete():
    write({"commands.txt": f"Run:\n{OUT}"})
    report = check()
    assert (codes(report), report.failures) == (["MOM816 note"], [])
    assert "hunter2" not in run("check", ".")[1]


def test_federation_beside_a_scripted_shovel_is_incomplete():
    assert outcome(upstream("south") + POLICY, **{"link.sh": SCRIPT}) == (["MOM816 note"], 1)

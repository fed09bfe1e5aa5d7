"""Set-up scripts configure the right brokers."""

import pytest

from tests.readers.inputs.setup_scripts import COMPOSE, HEAD, ctl, curl
from tests.support.repositories import check, codes, inspect, verdict, write


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


LOOPS = {
    "container names": {"compose.yaml": COMPOSE, "a.sh": HEAD + ctl("south", "mq-north") + ctl("north", "mq-south")},
    "published ports": {
        "docker/compose.yaml": COMPOSE,
        "scripts/a.sh": HEAD + curl("localhost:15672", "south") + curl("localhost:15673", "north"),
    },
    "script names": {
        "compose.yaml": COMPOSE,
        "setup-north.sh": HEAD + ctl("south"),
        "setup-south.sh": HEAD + ctl("north"),
    },
    "remote hosts": {"a.sh": HEAD + curl("n.example:15672", "s.example") + curl("s.example:15672", "n.example")},
    "local ports": {
        "a.sh": HEAD + curl("localhost:15672", "localhost:5673") + curl("localhost:15673", "localhost:5672")
    },
    "one script per machine": {"north.sh": HEAD + ctl("south"), "south.sh": HEAD + ctl("north")},
    "one folder per machine": {"north/setup.sh": HEAD + ctl("south"), "south/setup.sh": HEAD + ctl("north")},
}


@pytest.mark.parametrize("files", LOOPS.values(), ids=LOOPS)
@pytest.mark.slow
def test_each_copy_of_an_environment_has_its_own_loop(files):
    write(files, "staging")
    write(files, "production")
    assert codes(check()) == ["MOM801 error"] * 2
    assert [len(deployment["brokers"]) for deployment in inspect(".")] == [2, 2]


def test_a_clean_up_script_does_not_hide_a_loop():
    write(LOOPS["container names"] | {"z.sh": HEAD + "docker exec mq-north rabbitmqctl clear_parameter shovel out\n"})
    assert codes(check()) == ["MOM801 error"]


def test_scripts_in_one_folder_configure_the_same_local_broker():
    upstream = """rabbitmqctl set_parameter federation-upstream hub '{"uri": "amqp://far.example"}'\n"""
    policy = """rabbitmqctl set_policy p '^amq.topic$' '{"federation-upstream": "hub"}'\n"""
    write({"1-upstream.sh": HEAD + upstream, "2-policy.sh": HEAD + policy})
    assert verdict(check()).startswith("Proved")


def test_a_script_that_may_run_on_either_broker_is_incomplete():
    write({"compose.yaml": COMPOSE, "link.sh": HEAD + ctl("far.example")})
    assert [finding.message for finding in check().findings] == [
        "this call may configure any of the brokers `north` and `south`"
    ]


@pytest.mark.parametrize(
    ("first", "second", "expected"), [("a.sh", "b.sh", ["MOM801 error"]), ("1-old.sh", "2-new.sh", [])]
)
def test_either_script_may_run_last_unless_they_are_numbered(first, second, expected):
    scripts = {first: HEAD + ctl("south", "mq-north"), second: HEAD + ctl("far.example", "mq-north")}
    write({"compose.yaml": COMPOSE, "back.sh": HEAD + ctl("north", "mq-south")} | scripts)
    assert codes(check()) == expected


@pytest.mark.slow
def test_a_failover_script_that_reverses_a_link_is_not_a_loop():
    failover = "docker exec mq-north rabbitmqctl clear_parameter shovel out\n" + ctl("north", "mq-south")
    write({"compose.yaml": COMPOSE, "setup.sh": HEAD + ctl("south", "mq-north"), "failover.sh": HEAD + failover})
    assert verdict(check()).startswith("Proved")
    assert sorted(link["from"] for deployment in inspect(".") for link in deployment["links"]) == ["north", "south"]


@pytest.mark.parametrize(("folder", "expected"), [(".github/e2e", ["MOM801 error"]), (".cache", [])])
def test_hidden_deployment_folders_are_searched(folder, expected):
    broker = "{image: rabbitmq, environment: [RABBITMQ_ENABLED_PLUGINS=rabbitmq_shovel]}"
    write({"app/compose.yaml": f"services: {{mq: {broker}}}"})
    write(LOOPS["container names"], folder)
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("name", "more", "code"), [("all", "", "MOM805"), ("sites", "", "MOM816"), ("all", ctl("hub.example"), "MOM816")]
)
def test_a_start_script_with_a_policy_and_no_upstream(name, more, code):
    policy = f"""rabbitmqctl set_policy f ^x '{{"federation-upstream-set": "{name}"}}' \\\n\n"""
    compose = "services: {mq: {image: rabbitmq, volumes: ['./start.sh:/start.sh'], command: /start.sh}}"
    write({"compose.yaml": compose, "start.sh": f"{HEAD}rabbitmq-server &\n{policy}{more}wait\n"})
    assert codes(check()) == [f"{code} note"]

"""Options, project names and paths decide which links and files belong to a deployment."""

import pytest

from tests.support.repositories import check, codes, mosquitto, write

pytestmark = pytest.mark.usefixtures("repository")

LINK = """#!/bin/bash
link() {
  $1 rabbitmqctl set_parameter shovel out '{"src-uri": "amqp://", "src-exchange": "amq.topic",
    "src-exchange-key": "#", "dest-uri": "amqp://'$2'", "dest-exchange": "amq.topic"}'
}
"""


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ('if [ "${BOTH:-false}" = true ]; then back; fi', ["MOM816 note"]),
        (': "${BOTH:=0}"; [ $BOTH = 1 ] || exit 0; back', ["MOM816 note"]),
        ('[ "${1:-}" = --both ] && back', ["MOM816 note"]),
        ("B=0; while [ $# -gt 0 ]; do case $1 in -b) B=1;; esac; shift; done; [ $B = 0 ] || back", ["MOM816 note"]),
        ("B=0; while getopts b o; do case $o in b) B=1;; esac; done; [ $B = 0 ] || back", ["MOM816 note"]),
        ('[ "${DRY:-false}" = true ] || back', ["MOM801 error"]),
        ('[ "${VERBOSE:-false}" = true ] && rabbitmqctl status', []),
        ('[ "${GIVEN:-false}" = true ] && back', []),
        ("B=0; [ $B = 0 ] || back", []),
    ],
)
def test_a_link_behind_an_option_is_reported(script, expected):
    write({"link.sh": LINK + f'back() {{ link "docker exec west" east; }}\nlink "docker exec east" west\n{script}\n'})
    write({"momlint.toml": 'vars = {GIVEN = "false"}'})
    assert codes(check()) == expected


@pytest.mark.parametrize(
    "command",
    [
        'link "docker compose -f {0}/compose.yaml exec rabbit" mq-{1}',
        'link "docker compose --project-name={0} exec rabbit" mq-{1}',
        'link "docker exec $(docker ps -qf name=mq-{0})" mq-{1}',
        '(cd {0} && link "docker-compose exec rabbit" mq-{1})',
        'export COMPOSE_FILE={0}/compose.yaml; link "docker compose exec rabbit" mq-{1}',
    ],
)
def test_compose_exec_selects_the_project(command):
    rabbit = "{image: rabbitmq, container_name: mq-%s, environment: [RABBITMQ_ENABLED_PLUGINS=rabbitmq_shovel]}"
    compose = f"services:\n  rabbit: {rabbit}\nnetworks: {{default: {{name: shared}}}}\n"
    write({f"{site}/compose.yaml": compose % site for site in ("east", "west")})
    write({"link.sh": LINK + command.format("east", "west") + "\n" + command.format("west", "east")})
    report = check()
    assert (codes(report), report.summary.brokers) == (["MOM801 error"], 2)
    assert report.findings[0].help.count("remove only the connection") == 2


def test_two_projects_from_one_compose_file_are_not_one_broker():
    script = 'link "docker compose -p a exec rabbit" b-rabbit-1\nlink "docker compose -p b exec rabbit" a-rabbit-1\n'
    write({"compose.yaml": "services:\n  rabbit: {image: rabbitmq}\n", "link.sh": LINK + script})
    assert "MOM816 note" in codes(check())


@pytest.mark.parametrize(
    ("source", "expected"),
    [("/srv/app/{}.conf", "MOM801 error"), ("/srv/{0}/{0}.conf", "MOM816 note"), ("/etc/app/{}.conf", "MOM816 note")],
)
def test_absolute_mounts_need_a_common_prefix(source, expected):
    service = "  {}:\n    image: eclipse-mosquitto\n    volumes:\n      - {}:/mosquitto/config/mosquitto.conf\n"
    services = service.format("east", source.format("a")) + service.format("west", source.format("b"))
    write({"compose.yaml": f"services:\n{services}", "a.conf": mosquitto("west"), "b.conf": mosquitto("east")})
    assert set(codes(check())) == {expected}


def test_only_a_named_file_that_belongs_to_nothing_is_an_error():
    files = {"hub.conf": mosquitto("edge"), "space.yaml": "apiVersion: v1\nkind: Namespace\n", "typo.yaml": "brokers:"}
    write(files)
    assert {finding.file for finding in check([*files]).findings} == {"typo.yaml"}


@pytest.mark.parametrize(
    "sibling",
    ["hub: {image: acme/mqtt, build: hub/Dockerfile}", "services:\n  hub: {image: acme/mqtt, build: {context: hub}}"],
)
def test_a_sibling_file_can_state_how_an_image_is_built(sibling):
    dockerfile = "FROM eclipse-mosquitto\nCOPY mosquitto.conf /mosquitto/config/\n"
    write({"compose.yaml": "services:\n  hub: {image: acme/mqtt}\n", "images.yml": sibling})
    write({"hub/Dockerfile": dockerfile, "hub/mosquitto.conf": mosquitto("cloud.example")})
    report = check("compose.yaml")
    assert (codes(report), report.summary.links) == ([], 1)


@pytest.mark.parametrize(
    ("network", "expected"), [("external: true", "MOM801 error"), ("driver: bridge", "MOM816 note")]
)
def test_a_script_that_uses_two_compose_files_is_not_proved_from_one(network, expected):
    compose = "services:\n  rabbit: {image: rabbitmq, container_name: mq-%s}\nnetworks: {default: {name: x, %s}}\n"
    write({f"compose.{site}.yaml": compose % (site, network) for site in ("east", "west")})
    command = 'link "docker compose -f compose.{}.yaml exec rabbit" mq-{}\n'
    write({"link.sh": LINK + command.format("east", "west") + command.format("west", "east")})
    assert expected in codes(check())


def test_a_search_that_matches_no_service_is_reported():
    write({"link.sh": LINK + 'link "kubectl exec $(kubectl get pods -l app=x -o name) --" west'})
    assert codes(check()) == ["MOM816 note"]

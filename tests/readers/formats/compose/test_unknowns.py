"""Compose input that momlint does not follow prevents a proof if it can reach a broker, and only then."""

import subprocess
from pathlib import Path
from random import Random

import pytest
import yaml

from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name, verdict_of
from tests.support.budget import seeds
from tests.support.repositories import check, codes, inspect, mosquitto, write

CONFIG = "/mosquitto/config/mosquitto.conf"
HOST = "iot.example.org"


def broker(name, **keys):
    return {"image": "eclipse-mosquitto:2", "volumes": [f"./{name}.conf:{CONFIG}"], **keys}


def pair(address="hub", hub=None, **others):
    """Return two brokers that loop if `address` leads to the hub."""
    services = {"edge": broker("edge"), "hub": broker("hub", **(hub or {})), **others}
    return {
        "compose.yaml": yaml.dump({"services": services}),
        "edge.conf": mosquitto(address),
        "hub.conf": mosquitto("edge"),
    }


def switched():
    """Return two brokers that loop if the variable `DOWN` is ``t/#``."""
    hub = {"image": "eclipse-mosquitto:2", "configs": [{"source": "hub", "target": CONFIG}]}
    configs = {"hub": {"content": mosquitto("edge", topic="${DOWN:-x/#} out")}}
    text = yaml.dump({"services": {"edge": broker("edge"), "hub": hub}, "configs": configs})
    return {"compose.yaml": text, "edge.conf": mosquitto("hub")}


def test_a_config_with_a_null_target_is_not_proved():
    """Docker Compose refuses the file, and does not use the default target."""
    files = switched()
    assert_decides(files, {"compose.yaml": files["compose.yaml"].replace(f"target: {CONFIG}", "target:")})


def places(root, name):
    """Add a service with its own network, volume and config. Return the mappings whose keys have an allow-list."""
    service = root["services"][name]
    service |= {
        "build": {"context": name},
        "deploy": {"mode": "replicated"},
        "ports": [{"target": 1883}],
        "networks": {"default": {}, name: {"priority": 1}},
        "configs": [{"source": name, "target": "/unused"}],
    }
    service["volumes"] = [*service.get("volumes", ()), {"type": "volume", "source": name, "target": "/data"}]
    for section, definition in (("networks", {}), ("volumes", {}), ("configs", {"content": "x"})):
        root.setdefault(section, {})[name] = definition
    inner = [service[key][-1] for key in ("ports", "configs", "volumes")]
    outer = [root[section][name] for section in ("networks", "volumes", "configs")]
    return [service, service["build"], service["deploy"], service["networks"][name], *inner, *outer]


@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.slow
def test_an_unlisted_key_decides_only_at_a_broker(seed):
    random = Random(seed)
    root = {"services": {"edge": broker("edge"), "hub": broker("hub"), "web": {"image": "nginx"}}}
    own, unrelated = places(root, "hub"), places(root, "web")
    files = pair() | {"compose.yaml": yaml.dump(root), "hub.conf": mosquitto()}
    files |= {"hub/Dockerfile": "FROM eclipse-mosquitto:2\n", "web/Dockerfile": "FROM nginx\n"}
    for mappings, assertion in ((unrelated, assert_irrelevant), (own, assert_decides)):
        mappings[seed % len(mappings)][unlisted_name(random)] = random.choice(["x", {"a": 1}, [1]])
        assertion(files, {"compose.yaml": yaml.dump(root)})


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.slow
def test_an_unlisted_instruction_option_or_section(seed):
    name = unlisted_name(Random(seed))
    files = pair(hub={"build": "."}) | {"hub.conf": mosquitto(), "Dockerfile": "FROM eclipse-mosquitto:2\n"}
    changes = [
        ({"Dockerfile": f"{files['Dockerfile']}{line} a b\n"} for line in (name, f"# {name}")),
        ({"Dockerfile": f"{files['Dockerfile']}COPY --{flag} hub.conf /x\n"} for flag in (name, "link")),
        ({"start.sh": f"docker compose --{name} {command}\n"} for command in ("up", "logs")),
        ({"compose.yaml": f"{files['compose.yaml']}{prefix}{name}: 1\n"} for prefix in ("", "x-")),
    ]
    deciding, irrelevant = changes[seed % len(changes)]
    assert_decides(files, deciding)
    assert_irrelevant(files, irrelevant)


@pytest.mark.parametrize(
    "files",
    [
        {"start.sh": "docker compose --env-file site/values up -d", "site/values": "DOWN=t/#"},
        {"bin/start.sh": "cd $(dirname $0)/..\nDOWN='t/#' docker-compose \\\n  up"},
        {"start.sh": 'export DOWN="t/#"\ndocker compose -f compose.yaml up'},
        {"start.sh": "set -a\n. site/env\ndocker compose up", "site/env": "DOWN=t/#"},
        {"Makefile": "DC = docker compose --env-file=site/values\nup:\n\t$(DC) up -d\n", "site/values": "DOWN=t/#"},
        {".github/workflows/a.yml": "env:\n  DOWN: t/#\njobs:\n  a:\n    steps:\n      - run: docker compose up\n"},
        {".env.production": "DOWN=t/#"},
        {"units/mq.service": '[Service]\nEnvironment="A=b" "DOWN=t/#"\nExecStart=/usr/bin/docker compose up\n'},
        {"mq.service": "EnvironmentFile=-/opt/mq/site/values\nExecStart=docker compose up", "site/values": "DOWN=t/#"},
        {"Jenkinsfile": "environment {\n  DOWN = 't/#'\n}\nsteps { sh 'docker compose up -d' }\n"},
        {"up.yml": "- docker_compose_v2:\n    project_src: .\n  environment:\n    DOWN: t/#\n"},
        {
            "start.sh": "docker compose -f compose.yaml -f a.yaml -f b.yaml --env-file site/values up",
            "a.yaml": "services: {edge: {restart: always}}",
            "b.yaml": "services: {hub: {restart: always}}",
            "site/values": "DOWN=t/#",
        },
    ],
)
def test_other_values_are_checked(files):
    assert verdict_of(switched() | files) == "Failed"


@pytest.mark.parametrize(
    "files",
    [
        {"start.sh": "DOWN=t/#\ndocker compose up"},
        {"start.sh": "DOWN=t/# docker compose down\n# DOWN=t/# docker compose up"},
        {"README.md": "    DOWN=t/# docker compose up"},
        {".env.example": "DOWN=t/#"},
        {"mq.service": "#Environment=DOWN=t/#\nExecStart=docker compose up"},
        {"prod.env": "OTHER=t/#"},
        {"web/start.sh": "DOWN=t/# docker compose up", "web/compose.yaml": "services: {web: {image: nginx}}"},
    ],
)
def test_values_that_do_not_reach_the_project_add_no_variant(files, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(switched() | files)
    assert (codes(check()), len(inspect())) == ([], 1)


@pytest.mark.parametrize(
    ("hub", "command"),
    [
        ({"profiles": ["central"]}, "--profile central up"),
        ({"profiles": ["central"]}, "up edge hub"),
        ({"deploy": {"replicas": 0}}, "up --scale hub=1"),
    ],
)
def test_a_stopped_service_loops_only_if_a_command_starts_it(hub, command):
    files = pair(hub=hub) | {".env": "COMPOSE_PROFILES=other"}
    assert [verdict_of(files), verdict_of(files | {"up.sh": f"docker compose {command}"})] == ["Proved", "Failed"]


@pytest.mark.parametrize(
    ("address", "hub", "others", "expected"),
    [
        ("192.0.2.7:1884", {"ports": ["192.0.2.7:1884:1883"]}, {}, "Failed"),
        ("[fd00::7]:1883", {"ports": [{"host_ip": "fd00::7", "published": 1883, "target": 1883}]}, {}, "Failed"),
        ("192.0.2.8:1883", {"ports": ["192.0.2.7:1883:1883"]}, {}, "Proved"),
        ("192.0.2.7:1884", {"ports": ["1884:1883"]}, {}, "Incomplete"),
        (f"{HOST}:1884", {"ports": ["1884:1883"]}, {}, "Proved"),
        ("192.0.2.7:1883", {}, {"proxy": {"image": "haproxy", "ports": ["192.0.2.7:1883:1883"]}}, "Incomplete"),
        (HOST, {"labels": [f"traefik.tcp.routers.a.rule=HostSNI(`{HOST}`)"]}, {}, "Incomplete"),
        (HOST, {"environment": {"VIRTUAL_HOST": HOST}}, {}, "Incomplete"),
        (HOST, {"labels": {"documentation": HOST}}, {}, "Proved"),
    ],
)
def test_published_and_announced_addresses(address, hub, others, expected):
    assert verdict_of(pair(address, hub, **others)) == expected


def test_a_search_domain_completes_a_short_name():
    files = pair("core", {"hostname": "core.plant.example"})
    searching = pair("core", {"hostname": "core.plant.example"}, edge=broker("edge", dns_search="plant.example"))
    assert verdict_of(searching) == "Failed" != verdict_of(files)


def test_a_note_names_the_command_that_evaluates_the_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(pair(hub={"network_mode": "$MODE"}) | {"hub.conf": mosquitto()})
    (note,) = check().findings
    assert "`docker compose config`" in note.help


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["yaml", "json"])
@pytest.mark.parametrize(("down", "expected"), [("t/#", ["MOM801 error"]), ("$$SYS/#", ["MOM830 warning"])])
def test_the_output_of_compose_is_read_exactly(compose, suffix, down, expected, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    root = yaml.safe_load(switched()["compose.yaml"])
    root["services"]["edge"] = {"build": "edge", "ports": ["1884:1883"], "volumes": [f"./edge.conf:{CONFIG}"]}
    write(
        switched()
        | {"compose.yaml": yaml.dump(root), ".env": f"DOWN={down}", "edge/Dockerfile": "FROM eclipse-mosquitto"}
    )
    output = subprocess.run([compose, "config", "--format", suffix], capture_output=True, check=True).stdout
    for name in ("compose.yaml", ".env"):
        Path(name).unlink()
    write({f"out.{suffix}": output})
    report = check(f"out.{suffix}")
    assert (codes(report), report.summary.links) == (expected, 2)


def built(dockerfile):
    """Return a one-way pair whose hub is built. The file `live/mosquitto.conf` would close the loop."""
    services = {"edge": broker("edge"), "hub": {"build": "."}, "web": {"build": "web"}}
    files = pair() | {"compose.yaml": yaml.dump({"services": services}), "hub.conf": mosquitto()}
    files |= {"live/mosquitto.conf": mosquitto("edge"), "web/Dockerfile": "FROM nginx\n", ".gitignore": "live\n"}
    return files | {"Dockerfile": f"FROM eclipse-mosquitto:2\n{dockerfile}\n"}


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("cp /tmp/live/* /mosquitto/config/", "Failed"),
        ("cp -r /tmp/live/. /mosquitto/config", "Failed"),
        (f"true && install -m 644 /tmp/live/mosquitto.conf {CONFIG}", "Failed"),
        ("cd /mosquitto/config && cat /tmp/live/* | tee *.conf", "Failed"),
        ("ln -s /a /b && cp /tmp/live/* /mosquitto/config/", "Incomplete"),
    ],
)
def test_a_build_step_that_writes_a_config_without_its_name(command, expected):
    assert verdict_of(built(f"COPY hub.conf {CONFIG}\nCOPY live /tmp/live\nRUN {command}")) == expected


@pytest.mark.parametrize(
    "command",
    ["rm -rf /mosquitto/config/*.bak /tmp/*", "cp /opt/certs/* /mosquitto/config/", "pip install /mosquitto/config/"],
)
def test_a_build_step_that_writes_no_config(command):
    assert verdict_of(built(f"COPY hub.conf {CONFIG}\nRUN ln -s /a /b && {command}")) == "Proved"


@pytest.mark.parametrize("step", [f"COPY $FILE {CONFIG}", f"COPY . /src\nRUN cp /src/$FILE {CONFIG}"])
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("--build-arg FILE=live/mosquitto.conf", "Failed"),
        ("--no-cache --pull --build-arg=FILE=live/mosquitto.conf hub", "Failed"),
        ("--build-arg FILE=$1", "Incomplete"),
        ("--build-arg FILE=live/mosquitto.conf web", "Proved"),
        ("--build-arg REVISION=$1", "Proved"),
        ("--no-cache", "Proved"),
    ],
)
def test_the_arguments_of_a_build_command(step, arguments, expected):
    files = built(f"ARG FILE=hub.conf\n{step}")
    assert verdict_of(files | {"up.sh": f"docker compose build {arguments}\ndocker compose up\n"}) == expected


@pytest.mark.parametrize("volume", [f"./hub/mosquitto.conf:{CONFIG}", "./hub:/mosquitto/config"])
@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("cp -f live.txt hub/mosquitto.conf", "Incomplete"),
        ("cp /etc/site/mosquitto.conf hub/ 2>/dev/null", "Incomplete"),
        ("F=hub/mosquitto.conf\ntrue && sed -i 's|a|b|' \"$F\"", "Incomplete"),
        ("cp hub/mosquitto.conf /tmp/backup.conf", "Proved"),
        ("[ -f hub/mosquitto.conf ] || cp mosquitto.conf.example hub/mosquitto.conf", "Proved"),
        ("cp live.txt hub/tool.json", "Proved"),
        ("echo cp live.txt hub/mosquitto.conf", "Proved"),
    ],
)
def test_a_start_script_that_changes_a_mounted_file(volume, command, expected):
    files = pair(hub={"volumes": [volume]}) | {"hub/mosquitto.conf": mosquitto(), "hub/tool.json": "{}"}
    del files["hub.conf"]
    assert verdict_of(files | {"up.sh": f"{command}\ndocker compose up -d\n"}) == expected


@pytest.mark.parametrize("folder", ["", "parts/"])
def test_a_file_is_no_override_of_a_base_that_lacks_its_env_files(folder):
    hub = {"image": "eclipse-mosquitto:2", "env_file": ["a.env", "b.env"], "depends_on": ["edge"]}
    hub["configs"] = [{"source": "hub", "target": CONFIG}]
    override = {"services": {"hub": hub}, "configs": {"hub": {"content": mosquitto()}}}
    base = {"services": {"edge": broker("edge")}}
    files = {"compose.yaml": yaml.dump(base), "edge.conf": mosquitto("hub"), "parts/add.yaml": yaml.dump(override)}
    assert verdict_of(files) == "Incomplete"
    assert verdict_of(files | {f"{folder}{name}.env": "A=b\n" for name in "ab"}) == "Proved"


def test_the_note_about_a_changed_file_points_at_the_script(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(pair() | {"hub.conf": mosquitto(), "up.sh": "set -e\ncp live.txt hub.conf\ndocker compose up\n"})
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM816", "up.sh")]

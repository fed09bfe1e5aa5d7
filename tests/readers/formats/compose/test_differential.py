"""Interpolation and merging agree with `docker-compose config` on generated projects."""

from __future__ import annotations

import json
import os
import subprocess
from random import Random
from typing import Any

import pytest

from momlint.base.access import Access
from momlint.readers.formats.compose.projects import read
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.support import environment, write
from tests.support.budget import seeds

SERVICES = 8
VARIABLES = {"GIVEN": "given", "BOTH": "command-line"}
DEFINED = ("SET", "EMPTY", *VARIABLES)


def expression(random: Random, names: tuple[str, ...] = DEFINED, depth: int = 0) -> str:
    """Generate a string without a bare unset variable, which Compose drops and momlint keeps."""
    parts = []
    for _ in range(random.randint(1, 3)):
        name = random.choice(names)
        if depth < 2 and random.random() < 0.4:
            operator = random.choice([":-", "-", ":+", "+"])
            parts.append(f"${{{random.choice([name, 'UNSET'])}{operator}{expression(random, names, depth + 1)}}}")
        else:
            parts.append(random.choice([f"${{{name}}}", f"${name}/", "$$SYS/#", "a:b", "x y", "${SET:?why}", "$1"]))
    return "".join(parts)


def env_file(random: Random, names: list[str]) -> str:
    forms = ["{}={}", "{}='{}'", '{}="{}"', "export {}={} # note", "{}: {}", '{}="\\$X\\n{}"', "{} = {}"]
    return "".join(random.choice(forms).format(name, expression(random)) + "\n" for name in names)


def definition(random: Random, *fixed: str, tags: bool = True) -> str:
    def some(items: Any) -> list[Any]:
        return random.sample(list(items), random.randint(1, 2))

    def either(*items: Any) -> Any:
        return random.choice(items)

    values = {name: expression(random, (*DEFINED, "P", "Q")) for name in some("ABC")}
    number = random.randrange(3)
    file = f"./data/{number}.conf"
    attributes = {
        "environment": either({**values, "SET": None}, [*(f"{key}={value}" for key, value in values.items()), "BOTH"]),
        "env_file": either(f"{number}.env", some(["0.env", "1.env", {"path": "none.env", "required": False}])),
        "command": either(f'run \'{expression(random)}\' "a \\" b" c\\ d', ["run", expression(random)], None, []),
        "entrypoint": either("sh -c", ["/start"]),
        "hostname": f"host-{number}-${{SET}}",
        "ports": some(["1883:1883", "127.0.0.1:81-82:91-92", "53:53/udp", 9, {"target": 5, "published": "${N:-6}"}]),
        "volumes": [
            either(f"{file}:/{to}:ro", {"type": "bind", "source": file, "target": f"/{to}"}) for to in some("xyz")
        ],
        "configs": some(["one", {"source": either("one", "two"), "target": "/etc/app.conf"}]),
        "networks": either(some(["front", "back"]), {either("front", "back"): {"aliases": some("klm")}}),
        "extra_hosts": either([f"h{number}:192.0.2.{number}"], {f"h{number}": f"192.0.2.{number}"}),
    }
    entries = [
        f"{key}: {either('', '', '', '', '!override ', '!reset ') if tags and value else ''}{json.dumps(value)}"
        for key, value in attributes.items()
        if random.random() < 0.5
    ]
    return "{" + ", ".join([*fixed, *entries]) + "}"


def generate(random: Random) -> dict[str, str]:
    main = [
        "name: app",
        "include: [part/part.yaml]",
        f"x-common: &common {definition(random, tags=False)}",
        "services:",
    ]
    override = ["services:"]
    for number in range(SERVICES):
        parents = ["init: true", "<<: *common", "extends: {file: lib/base.yaml, service: base}"]
        parent = random.choice(parents + [f"extends: s{number - 1}"] * bool(number))
        main.append(f"  s{number}: {definition(random, 'image: broker', parent, tags='extends' in parent)}")
        override.append(f"  s{number}: {definition(random, 'init: true')}")
    main.append("networks: {front: {}, back: {name: shared}}")
    main.append(
        f"configs: {json.dumps({'one': {'file': './data/0.conf'}, 'two': {'content': 'c' + expression(random)}})}"
    )
    files = {
        "compose.yaml": "\n".join(main),
        "compose.override.yaml": "\n".join(override),
        "lib/base.yaml": f"services:\n  base: {definition(random, tags=False)}",
        "part/part.yaml": f"services:\n  part: {definition(random, 'image: $IMAGE-$SET', tags=False)}",
        "part/.env": "IMAGE=part\nSET=ignored\n",
        ".env": "SET=set\nEMPTY=\nBOTH=file\n" + env_file(random, ["P", "Q"]),
    }
    for folder in ("", "lib/", "part/"):
        for number in range(3):
            files[f"{folder}{number}.env"] = env_file(random, random.sample("ABCDE", 2))
            files[f"{folder}data/{number}.conf"] = f"{folder}{number}"
    return files


@pytest.mark.parametrize("seed", seeds(12))
def test_services_match_docker_compose(compose: str, seed: int) -> None:
    files = generate(Random(seed))
    write(files)
    command = [compose, "config", "--format", "json"]
    result = subprocess.run(
        command, env={"HOME": os.getcwd(), **VARIABLES}, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stderr
    # Compose escapes dollar signs again in its output.
    config = json.loads(result.stdout.replace("$$", "$"))
    (project,) = read(["compose.yaml"], Access("."), VARIABLES, known_products())
    assert project.problems == []
    assert {service.name for service in project.services} == set(config["services"])
    for service in project.services:
        expected, container = config["services"][service.name], service.container
        assert service.problems == []
        assert container.image == expected["image"]
        implied = {"HOSTNAME": expected["hostname"]} if "hostname" in expected else {}  # Docker sets this variable.
        assert environment(service) == implied | expected.get("environment", {}), service.name
        assert [word.value for word in container.command] == (expected.get("command") or []), service.name
        assert [word.value for word in container.entrypoint] == (expected.get("entrypoint") or [])
        ports = [port for port in expected.get("ports", []) if "published" in port and port["protocol"] == "tcp"]
        assert service.published == {int(port["published"]): port["target"] for port in ports}
        assert service.extra_hosts == dict(entry.split("=") for entry in expected.get("extra_hosts", []))
        contents = {
            volume["target"]: files[os.path.relpath(volume["source"])] for volume in expected.get("volumes", [])
        }
        for use in expected.get("configs", []):
            source = config["configs"][use["source"]]
            contents[use.get("target", f"/{use['source']}")] = (
                source.get("content") or files[os.path.relpath(source["file"])]
            )
        assert {path: service.files.read("", path).data.decode() for path in container.paths} == contents
        names = {service.name, expected.get("hostname", service.name)}
        assert {
            network.removeprefix("./"): {host for host in hosts if "." not in host and not host.startswith("app")}
            for network, hosts in service.networks.items()
        } == {
            config["networks"][key]["name"]: names.union((options or {}).get("aliases", []))
            for key, options in expected["networks"].items()
        }

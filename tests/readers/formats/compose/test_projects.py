"""Which files and profiles form a Compose project, and how malformed files are reported."""

from __future__ import annotations

import json
import os
from random import Random

import pytest

from momlint.base.access import Access
from momlint.readers.formats.compose import detect
from momlint.readers.formats.compose.projects import read
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.support import environment, projects, write

BASE = "services:\n  hub: {image: a}\n  edge: {image: a}\n"
HUB = "services:\n  hub: {image: b}\n"
EXTRA = "services:\n  extra: {image: b}\n"
PARTIAL = "services:\n  hub: {environment: {A: b}}\n"


def outline(files: dict[str, str], **variables: str) -> list[str]:
    return [
        f"{project.file}[{project.variant}] {' '.join(service.name for service in project.services)}"
        for project in projects(files, **variables)
    ]


@pytest.mark.parametrize(
    ("name", "content", "expected"),
    [
        ("docker-compose.prod.yml", "broken: [", True),
        ("stack.yml", BASE, True),
        ("stack.yml", "name: a\r" + BASE.replace("\n", "\r"), True),
        ("stack.yml", "\ufeff" + PARTIAL, True),
        ("values.yaml", BASE + "replicas: 1\n", False),
        (".gitlab-ci.yml", "services:\n  - name: a\n    command: b\n", False),
        ("workflows/compose.yml", "on: push\njobs: {}\n", False),
        ("ci/compose-tests.yml", "version: v1.0\nname: Tests\nblocks: []\n", False),
        ("ci/compose-tests.yml", "stages: [test]\nunit: {script: make}\n", False),
        ("ci/compose-tests.yml", "pipelines: {default: []}\n", False),
        ("tasks/docker-compose.yml", "- name: Install\n", False),
        ("compose.mom.yaml", "momlint: 1\n", False),
        ("composer.yml", "a: b\n", False),
    ],
)
def test_detection(name: str, content: str, expected: bool) -> None:
    assert detect(name, content.encode(), known_products()) is expected


@pytest.mark.parametrize(
    ("name", "content", "expected"),
    [
        ("compose.prod.yml", PARTIAL, "compose.yml[compose.prod.yml] hub edge"),
        ("env/prod.yml", PARTIAL, "compose.yml[env/prod.yml] hub edge"),
        ("compose.prod.yml", HUB, "compose.yml[compose.prod.yml] hub"),
        ("more.yml", "services: {x: {image: a, depends_on: [hub]}}", "compose.yml[more.yml] hub edge x"),
        ("more.yml", "include: [compose.yml]\n" + EXTRA, "compose.yml[more.yml] hub edge extra"),
        ("more.yml", EXTRA, "more.yml[] extra"),
        ("other/compose.yml", HUB, "other/compose.yml[] hub"),
    ],
)
def test_second_file_is_a_variant_or_a_project(name: str, content: str, expected: str) -> None:
    assert outline({"compose.yml": BASE, name: content}) == ["compose.yml[] hub edge", expected]


@pytest.mark.parametrize("listed", ["compose.yml", "./compose.override.yml"])
def test_automatic_override_applies_when_only_one_file_is_listed(listed: str) -> None:
    write({"compose.yml": BASE, "compose.override.yml": PARTIAL})
    (project,) = read([listed], Access("."), {}, known_products())
    assert (project.file, project.variant, environment(project.services[0])) == ("compose.yml", "", {"A": "b"})


def test_alternatives_without_a_standard_name_share_a_main_file() -> None:
    assert outline({"dev.yml": BASE, "prod.yml": HUB}) == ["dev.yml[] hub edge", "dev.yml[prod.yml] hub"]


def test_compose_file_variable_selects_the_files() -> None:
    files = {"d/a.yml": BASE, "d/b.yml": EXTRA, ".env": "COMPOSE_FILE=d/a.yml:d/b.yml"}
    assert outline(files) == ["d/a.yml[] hub edge extra"]


def test_included_and_extended_files_are_not_projects() -> None:
    main = "include: [a/compose.yml]\nservices: {x: {extends: {file: common.yml, service: hub}}}"
    assert outline({"compose.yml": main, "a/compose.yml": EXTRA, "common.yml": BASE}) == ["compose.yml[] extra x"]


def test_version_1_file() -> None:
    assert outline({"docker-compose.yml": "hub:\n  image: a\n"}) == ["docker-compose.yml[] hub"]


@pytest.mark.parametrize(
    ("first", "second", "shared", "expected"),
    [
        ("north", "south", "", ["[] a b c"]),
        ("dev", "prod", "", ["[dev] a c", "[prod] b c"]),
        ("x", "y", "ports: ['1:1']", ["[x] a c", "[y] b c"]),
        ("x", "y", "container_name: hub", ["[x] a c", "[y] b c"]),
        ("x", "y", "networks: {default: {aliases: [hub]}}", ["[x] a c", "[y] b c"]),
    ],
)
def test_profiles(first: str, second: str, shared: str, expected: list[str]) -> None:
    text = f"services:\n a: {{profiles: [{first}], {shared}}}\n b: {{profiles: [{second}], {shared}}}\n"
    files = {"compose.yml": text + " c: {profiles: [tools]}"}
    assert outline(files) == [f"compose.yml{line}" for line in expected]
    assert outline(files, COMPOSE_PROFILES=second) == ["compose.yml[] b"]


def test_external_network_joins_the_nearest_project_that_creates_it() -> None:
    edge = EXTRA + "networks: {default: {external: true, name: hub_default}}"
    files = {f"{site}/{name}/compose.yml": text for site in "ab" for name, text in (("edge", edge), ("hub", HUB))}
    a_edge, a_hub, b_edge, b_hub = (set(project.services[0].networks) for project in projects(files))
    assert a_edge == a_hub != b_hub == b_edge


def test_unsaved_text_replaces_the_file() -> None:
    write({"compose.yml": BASE})
    (project,) = read(
        ["compose.yml"], Access(".").instead({os.path.realpath("compose.yml"): EXTRA.encode()}), {}, known_products()
    )
    assert [service.name for service in project.services] == ["extra"]


@pytest.mark.parametrize(
    ("text", "line", "reason"),
    [
        ("services:\n  a: b: c\n", 2, "not valid YAML"),
        ("services:\n  a:\n    image: [b]\n", 3, "must be a string"),
        ("services:\n  a: {}\n  a: {}\n", 3, "twice"),
        ("services: &a\n  a: *a\n", 2, "anchor"),
        ("services:\n  a: {extends: a}\n", 2, "cycle"),
        ("include: [compose.yml]", 1, "cycle"),
        ("include: [none.yml]", 1, "does not exist"),
        ("include: [../other.yml]", 1, "outside the root"),
        ("include: [$PART]", 1, "has no value"),
        ("a: " + "[" * 200, 1, "nested"),
        ("a: " + "${A:-" * 50 + "}" * 50, 1, "nested"),
        ("a: [&a0 x, " + ", ".join(f"&a{n + 1} [*a{n}, *a{n}]" for n in range(40)) + "]", 1, "expands"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_malformed_file_gives_a_located_problem(text: str, line: int, reason: str) -> None:
    (project,) = projects({"compose.yml": text})
    (problem,) = project.problems
    assert (problem.code, problem.file, problem.span.start.line) == ("MOM816", "compose.yml", line)
    assert reason in problem.message


@pytest.mark.slow
def test_values_of_any_type_give_services_or_a_problem() -> None:
    keys = (
        "build extends environment env_file volumes volumes_from configs secrets ports networks network_mode links "
        "extra_hosts command entrypoint profiles deploy scale hostname container_name depends_on working_dir"
    )
    values = [
        None,
        "",
        "a",
        "$X",
        "\0",
        ":",
        [],
        {},
        [None],
        [[1]],
        ["a"],
        [""],
        {"a": []},
        {"a": {"aliases": {"b": 1}}},
    ]
    values += [{key: value} for key in ("path", "target", "source", "context", "args") for value in values]
    values += [[value] for value in values]
    random = Random(1)
    for _ in range(400):
        document = {"services": {"a": {random.choice(keys.split()): random.choice(values)}}}
        if random.random() < 0.3:
            document[random.choice(["include", "networks", "configs", "name"])] = random.choice(values)
        write({"stack.yml": json.dumps(document)})
        (project,) = read(["stack.yml"], Access("."), {}, known_products())
        assert project.services or project.problems, document

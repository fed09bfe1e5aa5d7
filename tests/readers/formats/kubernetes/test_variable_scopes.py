"""Variables for one overlay or folder."""

import pytest

from momlint.base.errors import UsageError
from tests.readers.formats.kubernetes.manifests import broker, dump, links
from tests.readers.products.rabbitmq.packaging.regions import BOTH_WAYS, REGIONS, edited
from tests.support.repositories import check, mosquitto, run, write

UNKNOWN = edited(REGIONS, "overlays/america/upstream.yaml", "rabbit.europe.example.com", "{{ .host }}")
UNKNOWN = edited(UNKNOWN, "overlays/europe/upstream.yaml", "rabbit.america.example.com", "{{ .host }}")
HOSTS = {
    "upstream_host@overlays/america": "rabbit.europe.example.com",
    "upstream_host@overlays/europe": "rabbit.america.example.com",
}
LOOSE = {
    "a/mosquitto.conf": mosquitto("${PEER}"),
    "b/mosquitto.conf": mosquitto("${PEER}"),
    "c/mosquitto.conf": mosquitto(),
}


def options(variables):
    return [f"--var={name}={value}" for name, value in variables.items()]


def helps():
    return sorted(finding.help for finding in check().findings if finding.code == "MOM816")


@pytest.mark.parametrize("extra", [[], pytest.param(["--var=upstream_host=other.example.org"], marks=pytest.mark.slow)])
@pytest.mark.slow
def test_each_overlay_gets_its_own_value(extra):
    write(UNKNOWN)
    assert links(*options(HOSTS), *extra) == BOTH_WAYS


@pytest.mark.slow
def test_a_scope_in_the_configuration_starts_at_its_folder(monkeypatch):
    write(UNKNOWN | {"momlint.toml": "[vars]\n" + "".join(f'"{name}" = "{value}"\n' for name, value in HOSTS.items())})
    monkeypatch.chdir("overlays")
    assert links("..") == BOTH_WAYS


def test_the_narrowest_scope_wins():
    write(LOOSE)
    assert links(*options({"PEER@a/mosquitto.conf": "b", "PEER@.": "c", "PEER": "a"})) == [["a>b", "b>c"]]


@pytest.mark.slow
def test_the_help_names_each_overlay():
    write(UNKNOWN)
    assert helps() == [f"set it with `--var {name}=VALUE`" for name in HOSTS]


@pytest.mark.slow
@pytest.mark.parametrize(("files", "scope"), [(["eu/a.yaml"], ""), (["eu/a.yaml", "us/a.yaml"], "@eu")])
def test_the_help_has_a_scope_only_beside_similar_manifests(files, scope):
    write(dict.fromkeys(files, dump(*broker("edge", "${HUB}"))))
    assert f"--var HUB{scope}=VALUE" in helps()[0]


@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("a@overlays/asia", "no such file or folder"),
        ("a@", "NAME@PATH"),
        ("a@notes", "has no input"),
        pytest.param("a@base", "only parts of other deployments", marks=pytest.mark.slow),
    ],
)
def test_a_scope_that_matches_nothing_is_an_error(name, error):
    write(UNKNOWN | {"notes/todo.txt": "nothing\n"})
    with pytest.raises(UsageError, match=error):
        check(variables={name: "b"})


def test_a_scoped_password_is_masked():
    write(LOOSE | {"momlint.toml": '[vars]\n"PASSWORD@a" = "hunter2"\n'})
    output = run("config", "show")[1]
    assert "PASSWORD@a" in output
    assert "hunter2" not in output

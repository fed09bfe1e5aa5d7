"""The output of Compose, Helm or Kustomize on standard input."""

import io
import json

import pytest

from tests.support.paths import CHECKOUT
from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("repository")

EXAMPLES = CHECKOUT / "examples"
MANIFESTS = "---\n".join((EXAMPLES / f"formats/kubernetes/{name}.yaml").read_text() for name in ("edge", "hub"))


@pytest.fixture
def pipe(monkeypatch):
    return lambda text: monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))


def findings(*arguments):
    return [
        (found["code"], found["file"]) for found in json.loads(run("check", "-f", "json", *arguments)[1])["findings"]
    ]


@pytest.mark.parametrize(
    ("options", "file"),
    [
        ([], "<stdin>.yaml"),
        (["--stdin-filename", "all.yaml"], "all.yaml"),
        pytest.param(["--jobs", "2", "--runner", "process"], "<stdin>.yaml", marks=pytest.mark.slow),
    ],
)
@pytest.mark.slow
def test_piped_manifests_are_checked(options, file, pipe):
    pipe(MANIFESTS)
    assert findings("-", *options) == [("MOM801", file)]


def test_a_piped_compose_file_mounts_files_from_the_current_folder(pipe):
    source = EXAMPLES / "formats/compose"
    write({str(path.relative_to(source)): path.read_text() for path in (source / "config").rglob("*.conf")})
    pipe((source / "compose.yaml").read_text())
    assert [code for code, _ in findings("-")] == ["MOM801"]


def test_inspect_reads_piped_manifests(pipe):
    pipe(MANIFESTS)
    (deployment,) = json.loads(run("inspect", "-f", "json", "-")[1])["deployments"]
    assert len(deployment["brokers"]) == 2

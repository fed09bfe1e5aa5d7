"""Tests that the compiled schema behaves like the pydantic models without importing pydantic."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pydantic_core
import pytest

from momlint.topology import compiling, language
from momlint.topology.compiling import compiled_schema
from momlint.topology.language import release
from momlint.topology.model import TopologyFile
from tests.topology.full_example import EXAMPLE_YAML
from tests.topology.marks import load_one

WRONG = EXAMPLE_YAML.replace("max_hops: 3", "max_hop: 3").replace("cost: 1,", "cost: 0,").replace("[1--2]", "none")


@pytest.fixture
def compiled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Write the compiled schema to a temporary file and use it for one test."""
    path = tmp_path / "compiled.json"
    monkeypatch.setattr(language, "KEPT", str(path))
    monkeypatch.setattr(compiling, "KEPT", str(path))
    compiling.keep()
    language._validator.cache_clear()
    return path


@pytest.fixture(autouse=True)
def forget() -> object:
    yield
    language._validator.cache_clear()


def uses_the_models() -> bool:
    """Return whether validation uses the pydantic models instead of the compiled schema."""
    language._validator.cache_clear()
    return isinstance(language.validate({"momlint": 1}), TopologyFile)


def test_stored_schema_matches_the_models(compiled: Path) -> None:
    data = json.loads(compiled.read_text())
    assert data["schema"] == compiled_schema()
    assert data["made_with"] == release(pydantic_core.__version__)
    assert not uses_the_models()


def another_release(path: Path) -> None:
    path.write_text(json.dumps({**json.loads(path.read_text()), "made_with": "0.0"}))


def other_models(path: Path) -> None:
    path.write_text(json.dumps({**json.loads(path.read_text()), "made_of": 1}))


def cut_short(path: Path) -> None:
    path.write_bytes(path.read_bytes()[:-100])


def another_form(path: Path) -> None:
    path.write_text(json.dumps({"schema": {}}))


def no_dictionary(path: Path) -> None:
    path.write_text("[1, 2]")


def nothing(path: Path) -> None:
    path.write_bytes(b"")


def none(path: Path) -> None:
    path.unlink()


def a_folder(path: Path) -> None:
    path.unlink()
    path.mkdir()


@pytest.mark.parametrize(
    "spoil",
    [another_release, other_models, cut_short, another_form, no_dictionary, nothing, none, a_folder],
    ids=lambda spoil: spoil.__name__,
)
@pytest.mark.parametrize("text", [EXAMPLE_YAML, WRONG], ids=["right", "wrong"])
def test_unusable_schema_falls_back_to_the_models(text: str, spoil: Callable[[Path], None], compiled: Path) -> None:
    """The fallback gives the same topology and problems."""
    assert not uses_the_models()
    loaded = load_one(text)
    spoil(compiled)
    assert uses_the_models()
    again = load_one(text)
    assert loaded.topology == again.topology
    assert loaded.problems == again.problems
    assert len(loaded.problems) == (3 if text is WRONG else 0)


def test_schema_is_rewritten_only_if_stale(compiled: Path) -> None:
    before = compiled.stat()
    compiling.keep()
    assert compiled.stat().st_mtime_ns == before.st_mtime_ns
    text = compiled.read_text()
    other_models(compiled)
    compiling.keep()
    assert compiled.read_text() == text
    assert [path.name for path in compiled.parent.iterdir()] == ["compiled.json"]


def test_checksum_covers_each_model_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A changed model file invalidates the compiled schema."""
    here = Path(language._HERE)
    (tmp_path / "sections").mkdir()
    for name in language._MODELS:
        (tmp_path / name).write_bytes((here / name).read_bytes())
    before = language.models_checksum()
    monkeypatch.setattr(language, "_HERE", str(tmp_path))
    assert language.models_checksum() == before
    for name in language._MODELS:
        with (tmp_path / name).open("a") as stream:
            stream.write("# changed\n")
        after = language.models_checksum()
        assert after != before
        before = after


@pytest.mark.slow
def test_a_correct_file_is_read_without_pydantic() -> None:
    """No other slow import is needed either."""
    program = f"""
import sys
from momlint.topology import load_source
from momlint.source import read_source
(loaded,) = load_source(read_source({EXAMPLE_YAML!r}.encode(), "x.yaml"))
assert loaded.problems == [] and loaded.topology is not None
print(sorted({{"pydantic", "difflib", "numpy", "importlib.metadata", "glob", "json", "hashlib"}} & set(sys.modules)))
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"

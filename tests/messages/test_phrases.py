"""Test phrases, and that every finding in the source has a reason with a template."""

from __future__ import annotations

import ast
import hashlib
import json
import pickle
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path
from string import Formatter

import pytest

import momlint
from momlint.base.phrasing import fields_of, phrase, reason_of, templates
from momlint.findings.masking import mask
from momlint.findings.wording import released, rewritten, table

PACKAGE = Path(momlint.__file__).parent
#: The packages that create no findings, apart from the simulation.
FRONT_ENDS = ("cli", "tools", "report")


@cache
def nodes() -> list[tuple[str, ast.AST]]:
    files = [file for file in PACKAGE.rglob("*.py") if file.relative_to(PACKAGE).parts[0] not in FRONT_ENDS]
    files += PACKAGE.glob("tools/simulation/*.py")
    kinds = (ast.FunctionDef, ast.ClassDef, ast.Assign, ast.Call)
    trees = {str(file): ast.parse(file.read_bytes()) for file in files}
    return [(file, node) for file, tree in trees.items() for node in ast.walk(tree) if isinstance(node, kinds)]


@pytest.fixture(scope="module", autouse=True)
def _release_nodes() -> Iterator[None]:
    """Free the syntax trees, which every later garbage collection would scan."""
    yield
    nodes.cache_clear()


def callee(call: ast.Call) -> str:
    return getattr(call.func, "id", None) or getattr(call.func, "attr", "")


def fields(template: str) -> set[str]:
    return {name for _, name, _, _ in Formatter().parse(template) if name}


def is_prose(node: ast.AST | None) -> bool:
    if isinstance(node, ast.IfExp):
        return is_prose(node.body) or is_prose(node.orelse)
    if isinstance(node, ast.BinOp):
        return is_prose(node.left) or is_prose(node.right)
    parts = node.values if isinstance(node, ast.JoinedStr) else [node]
    return any(isinstance(part, ast.Constant) and re.search(r"[a-z`] [a-z`]", str(part.value)) for part in parts)


def plain_messages(found: list[tuple[str, ast.AST]]) -> Iterator[str]:
    """Yield each place that assigns a literal to `message`, or passes one as a parameter of that name."""
    positions: dict[str, set[int]] = defaultdict(set)
    for _, node in nodes():
        if isinstance(node, ast.FunctionDef):
            names = [argument.arg for argument in node.args.args if argument.arg != "self"]
        elif isinstance(node, ast.ClassDef):
            names = [ast.unparse(line.target) for line in node.body if isinstance(line, ast.AnnAssign)]
        else:
            continue
        if "message" in names and "related" not in node.name.lower():
            positions[node.name].add(names.index("message"))
    for file, node in found:
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "message" and is_prose(node.value):
            yield f"{file}:{node.lineno}"
        if isinstance(node, ast.Call) and callee(node) in positions:
            if node.args and ast.unparse(node.args[0]).startswith("errno."):
                continue  # The text of an `OSError` stands in for the operating system's, which is no phrase either.
            # Functions share names, so the message is the first text among the arguments.
            texts = (
                n
                for n, arg in enumerate(node.args)
                if is_prose(arg) or re.match("phrase|message|why", ast.unparse(arg))
            )
            first = next(texts, None)
            if first is not None and first in positions[callee(node)] and is_prose(node.args[first]):
                yield f"{file}:{node.lineno}"


@pytest.mark.slow
def test_every_message_is_a_phrase() -> None:
    assert [*plain_messages(nodes())] == []
    new = ast.parse('broker.report("MOM808", at, f"no broker {name}", "add it")\nmessage = "it fails"')
    assert sorted(plain_messages([("new", node) for node in ast.walk(new)])) == ["new:1", "new:2"]


@pytest.mark.slow
def test_every_phrase_has_a_template_and_its_fields() -> None:
    used = set()
    for file, node in nodes():
        if isinstance(node, ast.Call) and callee(node) == "phrase":
            reason = ast.literal_eval(node.args[0])
            used.add(reason)
            given = {keyword.arg for keyword in node.keywords}
            needed = fields(templates()[reason]) | fields(table("0.2.0").get(reason, ""))
            assert None in given or needed <= given, f"{file}:{node.lineno}"
    assert used == set(templates())


def test_each_reason_is_defined_once() -> None:
    files = [json.loads(file.read_bytes(), object_pairs_hook=list) for file in PACKAGE.glob("messages/*.json")]
    counts = Counter(reason for pairs in files for reason, _ in pairs)
    assert [name for name, count in counts.items() if count > 1 or not re.fullmatch(r"[a-z0-9-]+", name)] == []


@pytest.mark.parametrize(
    ("release", "digest"), [("0.1.0", "7f39dbc2fbe88458"), ("0.2.0", "c76504dd9f87ac2f"), ("0.9.0", "d6cf3f91c54eee7c")]
)
def test_the_released_wordings_are_frozen(release: str, digest: str) -> None:
    assert hashlib.sha256(json.dumps(table(release)).encode()).hexdigest()[:16] == digest


def test_a_phrase_survives_nesting_exceptions_and_pickling() -> None:
    message = phrase("path-not-read", path="{a} {0} }", why=ValueError(phrase("invalid-path")))
    copy = pickle.loads(pickle.dumps(message))
    assert copy == "`{a} {0} }` is not read: the path is not valid"
    assert reason_of(fields_of(copy)["why"]) == "invalid-path"
    assert released("MOM816", copy) == ("MOM814", "`{a} {0} }` is not read: it is no path")


def test_a_finding_has_plain_text_and_keeps_its_phrase() -> None:
    (finding,) = momlint.check_text("momlint: 1\nbrokers: {}\n").findings
    moved = pickle.loads(pickle.dumps(replace(finding, file="other.yaml")))
    assert (type(moved.message), moved.reason) == (str, "no-brokers")
    assert replace(finding, message="other text").phrase == "other text"


def test_a_later_reason_is_identified_by_its_name_and_fields(monkeypatch: pytest.MonkeyPatch) -> None:
    for template in ("`{name}` on line {line}: {why}", "{why}, says `{name}`"):
        monkeypatch.setitem(templates(), "later", template)
        message = phrase("later", why=phrase("invalid-path"), name="a", line=len(template))
        assert released("MOM816", message) == ("MOM816", "later(name: `a`, why: `the path is not valid`)")


@pytest.mark.parametrize("template", ["`{path}` is not read: {why}", "a file is not read"])
def test_masking_removes_a_secret_from_the_fields(template: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(templates(), "path-not-read", template)
    message = phrase("path-not-read", path="hunter2", why=phrase("invalid-path"))
    masked = rewritten(message, lambda text: text.replace("hunter2", "***"))
    assert b"hunter2" not in pickle.dumps(masked)
    assert released("MOM816", masked) == ("MOM814", "`***` is not read: it is no path")


def test_the_identity_of_a_later_reason_omits_a_secret(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(templates(), "later", "`{user}:{word}@{host}` is refused")
    masked = rewritten(phrase("later", user="amqp://guest", word="hunter2", host="hub"), mask)
    assert "hunter2" not in masked + released("MOM816", masked).message


@pytest.mark.parametrize(
    ("recorded", "expected"),
    [
        ("this leaf node remote has no URL", ("MOM814", "this remote names no url; it leads nowhere")),
        (
            "the `qos` setting depends on `QOS`, which has no value",
            ("MOM814", "momlint does not see what `qos` is; it goes by the default"),
        ),
        ("the port depends on `P`, which has no value", ("MOM816", "the port depends on `P`, which has no value")),
        ("the " * 100_000, ("MOM816", "the " * 100_000)),
    ],
    ids=["reworded", "nested", "not in 0.1.0", "long"],
)
def test_an_imported_finding_keeps_its_identity(recorded: str, expected: tuple[str, str]) -> None:
    assert released("MOM816", f"a.conf:3:1: {recorded}") == (expected[0], f"a.conf:3:1: {expected[1]}")

"""Test that a credential is masked where it is written, although only evaluation shows that it is one."""

from __future__ import annotations

import pickle
from pathlib import Path

import pytest

from momlint.checking import FileResult, Options, merge
from momlint.cli import main
from momlint.findings.masking import mask_lines
from momlint.readers.formats.kubernetes.rendering.programs import masked_reason
from momlint.run.workers.files import without_unused_sources
from momlint.source.credentials import mark
from momlint.source.decoding import Text
from tests.findings.masking.evaluated_inputs import (
    FIRST,
    INPUTS,
    PASSWORD,
    SECOND,
)
from tests.support.repositories import write


@pytest.mark.parametrize("name", INPUTS)
@pytest.mark.slow
def test_no_excerpt_shows_an_evaluated_password(name, tmp_path: Path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    write(INPUTS[name])
    for command in ("check", "view"):
        main([command, "."])
        output = "".join(capsys.readouterr())
        assert "MOM801" in output
        assert FIRST not in output
        assert SECOND not in output
    assert "***" in output


@pytest.mark.parametrize(
    "text",
    [
        f"curl -fsSuapp:{PASSWORD} http://hub",
        f"curl -u'app:{PASSWORD}' http://hub",
        f"curl -u app:'{PASSWORD}' http://hub",
        f'curl -u "app":{PASSWORD} http://hub',
        f"curl --proxy-user app:{PASSWORD} http://hub",
        f"rabbitmqadmin -p{PASSWORD} list queues",
    ],
)
def test_patterns_find_the_password(text: str) -> None:
    masked = "".join(mask_lines(text.split("\n")))
    assert FIRST not in masked
    assert SECOND not in masked


def test_marks_survive_windows_line_ends_and_a_worker() -> None:
    text = Text(f"a\r\nb\r\nrun {PASSWORD} now\r\n")
    start = text.text.index(PASSWORD)
    mark(text, start, start + len(PASSWORD))
    assert mask_lines(pickle.loads(pickle.dumps(text.lines)))[2] == f"run {'*' * len(PASSWORD)} now"


@pytest.mark.parametrize("order", [1, -1])
def test_marks_of_a_deployment_without_findings_apply_to_the_others(order: int) -> None:
    marked, plain = Text(f"run {PASSWORD}"), Text(f"run {PASSWORD}")
    mark(marked, 4, 4 + len(PASSWORD))
    results = [without_unused_sources(FileResult(sources={"a": marked.lines})), FileResult(sources={"a": plain.lines})]
    assert merge(results[::order], Options()).sources["a"] == [f"run {'*' * len(PASSWORD)}"]


@pytest.mark.parametrize(
    ("message", "shown"),
    [
        (f"yaml: line 3: unknown anchor '{PASSWORD}' referenced", "yaml: line 3: unknown anchor '***' referenced"),
        (
            "execution error at (a/templates/b.yaml:2:3): UGx1bTQ= 1234",
            "execution error at (a/templates/b.yaml:2:3): ***",
        ),
        ("invalid value template", "invalid value ***"),
    ],
)
def test_a_renderer_error_keeps_only_harmless_words(message: str, shown: str) -> None:
    assert masked_reason(f"Error: {message}", {"values.yaml": b"password: template\n"}) == shown

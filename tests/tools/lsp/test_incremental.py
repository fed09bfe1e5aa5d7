"""Test that incremental checks give the same findings as a newly opened workspace."""

from __future__ import annotations

import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.findings import Report
from momlint.tools.lsp.folder import Folder
from momlint.tools.lsp.texts import EditorText
from tests.source.random_edits import edited
from tests.support.budget import SCALE, seeds
from tests.support.cancelling import cancel_after
from tests.support.paths import CHECKOUT

#: Valid and invalid topologies of every kind.
CASES = sorted((CHECKOUT / "tests" / "rules").glob("MOM*/*.yaml"))
PARTED = {
    "main.yaml": """\
momlint: 1
include: [parts/*.yaml]
brokers:
  a:
  b:
  c:
  d:
topics:
  t: {publishers: [a], subscribers: [c, d]}
failures:
  tolerate: {links: 1}
""",
    "parts/links.yaml": """\
links:
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [c, d]}
  - {between: [d, a]}
""",
    "other.yaml": """\
momlint: 1
include: [parts/links.yaml, gone.yaml]
brokers: {a: , b: , c: , d: , e: }
""",
    "parts/recovery.yaml": """\
failures:
  colours:
    none: []
    x: [a--b]
    y: [b--c]
  recovery:
    a:
      - {to: c, via: b, colours: [none]}
      - {to: c, via: d, except: [none]}
      - {to: d, via: d, colours: [none, x, y]}
    b:
      - {to: c, via: c, except: [y]}
    d:
      - {to: c, via: c, except: []}
""",
}


def options_of(_: str) -> Options:
    return Options(engine="graph")


def reported(folder: Folder) -> list[tuple[str, object, object]]:
    """Return the findings of the units of each open file."""
    found = []
    for file in sorted(folder.texts):
        for unit in folder.units(file):
            try:
                report: Report | None = folder.report(unit)
            except OSError:
                report = None
            assert report is not None
            found.append((str(unit), report.findings, report.failures))
    return found


def reopened(folder: Folder) -> Folder:
    fresh = Folder(options_of)
    fresh.roots = folder.roots
    for file, text in folder.texts.items():
        fresh.put(file, text)
    return fresh


def typed(rng: random.Random, text: str) -> str:
    """Return the text with a word replaced, two lines swapped, or another random edit."""
    kind = rng.random()
    if kind < 0.4:
        return edited(rng, text)
    if kind < 0.7:  # swap two lines
        lines = text.splitlines(keepends=True)
        at = rng.randrange(len(lines) - 1) if len(lines) > 1 else 0
        return "".join([*lines[:at], *reversed(lines[at : at + 2]), *lines[at + 2 :]])
    words = text.split(" ")
    words[rng.randrange(len(words))] = rng.choice(words)
    return " ".join(words)


def session(root: Path, rng: random.Random, edits: int) -> None:
    files = opened(root, rng)
    folder = Folder(options_of)
    folder.roots = [root.as_posix()]
    for file, text in files.items():
        folder.put(file, EditorText(text))
    for _ in range(edits):
        file = rng.choice(list(files))
        text = typed(rng, files[file])
        folder.put(file, EditorText(text))
        seen = reported(folder)
        assert seen == reported(reopened(folder)), (file, files[file], text)
        codes = {code for _, findings, _ in seen for code in [finding.code for finding in findings]}  # type: ignore[attr-defined]
        assert "MOM902" not in codes, text
        if "MOM101" not in codes or rng.random() < 0.3:
            files[file] = text
        else:
            folder.put(file, EditorText(files[file]))


def opened(folder: Path, rng: random.Random) -> dict[str, str]:
    """Write several topologies and return the texts of a random subset to open."""
    texts = {"estate.yaml": rng.choice(CASES).read_text(encoding="utf-8")}
    if rng.random() < 0.5:
        texts |= PARTED
    for name, text in texts.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    chosen = rng.sample(sorted(texts), rng.randint(1, len(texts)))
    return {(folder / name).as_posix(): texts[name] for name in chosen}


def sessions(folder: Path, series: range, edits: int) -> Iterator[None]:
    for seed in series:
        yield session(folder / str(seed), random.Random(seed), edits)


def edit_and_cancel(folder: Path, seed: int) -> int:
    """Make edits and cancel their checks at random points. Return the number of cancellations."""
    rng = random.Random(seed)
    files = opened(folder, rng)
    editing = Folder(options_of)
    editing.roots = [folder.as_posix()]
    for file, text in files.items():
        editing.put(file, EditorText(text))
    reported(editing)  # load the modules first, because real jobs are never cancelled during imports
    times = 0
    for _ in range(4):
        file = rng.choice(list(files))
        files[file] = typed(rng, files[file])
        editing.put(file, EditorText(files[file]))
        for _ in range(3):
            times += cancel_after(lambda: reported(editing), round(10 ** rng.uniform(0.5, 4.5)))
        assert reported(editing) == reported(reopened(editing)), (file, files[file])
    return times


@pytest.mark.slow
def test_cancelled_checks_leave_no_partial_state(tmp_path: Path) -> None:
    # Some checks finish before they are cancelled.
    assert sum(edit_and_cancel(tmp_path / str(seed), seed) for seed in seeds(4)) > 20 * SCALE


def test_unchanged_topologies_are_not_parsed_again(tmp_path: Path) -> None:
    files = {name: (tmp_path / name).as_posix() for name in PARTED}
    (tmp_path / "parts").mkdir()
    for name, file in files.items():
        Path(file).write_text(PARTED[name], encoding="utf-8")
    folder = Folder(options_of)
    folder.roots = [tmp_path.as_posix()]
    changed = files["parts/recovery.yaml"]
    folder.put(changed, EditorText(PARTED["parts/recovery.yaml"]))
    main, other = (folder.opened(files[name]) for name in ("main.yaml", "other.yaml"))
    folder.put(changed, EditorText(PARTED["parts/recovery.yaml"] + "# more\n"))
    assert folder.units(changed) == [files["main.yaml"]]
    assert folder.opened(files["main.yaml"]) is not main
    assert folder.opened(files["other.yaml"]) is other


@pytest.mark.slow
def test_random_edits_match_a_fresh_check(tmp_path: Path) -> None:
    assert len(list(sessions(tmp_path, seeds(6), 6))) >= 6

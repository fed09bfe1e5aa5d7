"""Update the output below each `$ momlint` command in the documentation. Review the diff before you commit.

Usage: python scripts/generate/write_console_blocks.py [PAGE...]

A block of several commands is updated only in a walkthrough. A walkthrough is a page with titled code blocks. Each
titled block is saved as a file, or edits it if it is a `diff`. The commands, which may include `cd` and `git`, run in
page order. Python blocks run too, and their output goes into the following `text` block. The tests in `tests/docs`
check that the output is current. A diagram that a walkthrough writes and shows is copied to docs/images.

A page that checks a chart needs helm and kustomize on PATH.
"""

from __future__ import annotations

import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2]))

from tests.docs.walking import Walk

ROOT = Path(__file__).parents[2]
BLOCK = re.compile(r"(?<=^```console\n)(\$ momlint [^\n]*)\n(?!\$ )(.*?)(?=^```$)", re.MULTILINE | re.DOTALL)
#: Matches a code block in a walkthrough, and the output block that may follow it.
STEP = re.compile(
    r'^```(?P<language>\w+)(?: title="(?P<title>[^"]+)")?\n(?P<body>.*?)^```\n'
    r"(?P<shown>(?<=^```\n)\n```text\n.*?^```\n)?",
    re.MULTILINE | re.DOTALL,
)


def output(command: list[str], folder: Path, given: str = "") -> str:
    """Run a command in `folder` and return its output."""
    done = subprocess.run(
        command, cwd=folder, input=given, stdout=subprocess.PIPE, encoding="utf-8", check=False, timeout=300
    )
    return done.stdout.rstrip()


def momlint(line: str, folder: Path) -> str:
    """Run a `$ momlint` line and return its output."""
    return output([sys.executable, "-m", "momlint", *shlex.split(line.removeprefix("$ momlint "))], folder)


def with_output(match: re.Match[str], folder: Path) -> str:
    """Return the matched command followed by its current output."""
    return f"{match[1]}\n{momlint(match[1], folder)}".rstrip() + "\n"


def run_step(match: re.Match[str], walk: Walk) -> str:
    """Run one step of a walkthrough and return its updated text."""
    language, title, body = match["language"], match["title"], match["body"]
    if title is not None:
        walk.save(language, title, body)
    elif language == "console":
        lines = []
        for line in body.splitlines():
            if line.startswith("$ "):
                printed = "" if walk.prepare(line.removeprefix("$ ")) else momlint(line, walk.folder)
                lines += filter(None, [line, printed])
        return "```console\n" + "\n".join(lines) + "\n```\n" + (match["shown"] or "")
    elif language == "python" and match["shown"]:
        return f"```python\n{body}```\n\n```text\n{output([sys.executable, '-'], walk.folder, body)}\n```\n"
    return match[0]


def main() -> None:
    pages = [Path(argument).resolve() for argument in sys.argv[1:]]
    for path in pages or [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]:
        text = path.read_text(encoding="utf-8")
        # Keep the files that commands write out of the checkout.
        with tempfile.TemporaryDirectory() as scratch:
            walk = Walk(Path(scratch), text)
            if re.search(r'^```\w+ title="', text, re.MULTILINE):
                new = STEP.sub(partial(run_step, walk=walk), text)
                for diagram in walk.folder.glob("*.svg"):
                    if f"images/{diagram.name})" in text:
                        shutil.copyfile(diagram, ROOT / "docs" / "images" / diagram.name)
            else:
                new = BLOCK.sub(partial(with_output, folder=walk.folder), text)
        if new != text:
            path.write_text(new, encoding="utf-8", newline="\n")
            print(path.relative_to(ROOT))


if __name__ == "__main__":
    main()

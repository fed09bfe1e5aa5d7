"""Build the documentation site from docs/. A broken link is an error.

python scripts/build_site.py [FOLDER]           # build into FOLDER, by default build/site
python scripts/build_site.py --source FOLDER    # only write the site's sources

Needs the extra `docs`. Neither the build nor the pages use the network.
"""

from __future__ import annotations

import argparse
import json
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import yaml

from momlint.cli.information.schema import KINDS, schema_of

ROOT = Path(__file__).parents[1]
#: Top-level documents of the checkout → their pages.
COPIED = {"CHANGELOG.md": "changelog.md", "CONTRIBUTING.md": "contributing.md"}
#: Links to the README go to the home page.
PAGES = {**COPIED, "README.md": "index.md"}
#: This entry of the navigation stands for all pages in its folder.
RULES = "rules/"

_FENCE = re.compile(r"^( *)(`{3,}).*?^\1\2`*$", re.MULTILINE | re.DOTALL)
_LINK = re.compile(r"\[((?:[^\[\]]|\[[^\[\]]*\])*)\]\(([^)\s:#]+)(#[^)\s]*)?\)")
_ROW = re.compile(r"^\|.*$", re.MULTILINE)
_CODE = re.compile(r"`[^`\n]+`")
_TITLE = re.compile(r"^# (.+)$", re.MULTILINE)


def lay_out(folder: Path) -> None:
    """Write the site's sources (mkdocs.yml and docs/) into the empty `folder`."""
    config = yaml.safe_load((ROOT / "mkdocs.yml").read_text(encoding="utf-8"))
    config["nav"] = _expanded(config["nav"])
    (folder / "mkdocs.yml").write_text(yaml.safe_dump(config, allow_unicode=True, sort_keys=False), encoding="utf-8")
    docs = folder / "docs"
    shutil.copytree(ROOT / "docs", docs)
    for page in sorted(docs.rglob("*.md")):
        path = page.relative_to(docs).as_posix()
        markdown = page.read_text(encoding="utf-8")
        _write(page, site_markdown(markdown, path, "docs/" + posixpath.dirname(path)))
    for name, path in COPIED.items():
        _write(docs / path, site_markdown((ROOT / name).read_text(encoding="utf-8"), path, ""))
    for name in KINDS:
        _write(docs / f"schema/{name}.json", json.dumps(schema_of(name), ensure_ascii=False, indent=2) + "\n")
    listed = set(_listed(config["nav"]))
    pages = {page.relative_to(docs).as_posix() for page in docs.rglob("*.md")}
    if pages != listed:
        raise SystemExit(f"mkdocs.yml: the navigation and the pages differ: {', '.join(sorted(pages ^ listed))}")


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text(text, encoding="utf-8", newline="\n")


def build(source: Path, folder: Path) -> int:
    """Build the site from the sources that `lay_out` wrote, and return the builder's exit code."""
    command = [sys.executable, "-m", "zensical", "build", "--strict", "--clean", "-f", str(source / "mkdocs.yml")]
    done = subprocess.run(command, cwd=source, check=False)
    if done.returncode == 0:
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(source / "site", folder)
    return done.returncode


def site_markdown(markdown: str, path: str, folder: str) -> str:
    """Convert a document in the checkout's `folder` to the site page `path`.

    A link to a file outside the site becomes plain text with the file's path. Code in tables loses the backslashes
    that GitHub requires.
    """

    def fit(text: str) -> str:
        text = _LINK.sub(lambda link: _site_link(link, folder, path), text)
        return _ROW.sub(lambda row: _CODE.sub(lambda code: code[0].replace("\\|", "|"), row[0]), text)

    return _outside_fences(markdown, fit)


def _site_link(link: re.Match[str], folder: str, page: str) -> str:
    """Rewrite a Markdown link, which is relative to the checkout's `folder`, for the site page `page`."""
    text, path, anchor = link.groups("")
    target = posixpath.normpath(posixpath.join(folder, path))
    if target in PAGES:
        target = f"docs/{PAGES[target]}"
    if not target.startswith("docs/"):
        return f"`{target}`" if text.strip("`/") == target else f"{text} (`{target}`)"
    return f"[{text}]({posixpath.relpath(target, posixpath.join('docs', posixpath.dirname(page)))}{anchor})"


def _outside_fences(markdown: str, change: Callable[[str], str]) -> str:
    parts, done = [], 0
    for fence in _FENCE.finditer(markdown):
        parts += [change(markdown[done : fence.start()]), fence[0]]
        done = fence.end()
    return "".join([*parts, change(markdown[done:])])


def _expanded(nav: list[Any]) -> list[Any]:
    found = []
    for entry in nav:
        ((title, target),) = entry.items()
        if isinstance(target, list):
            found.append({title: _expanded(target)})
        elif target == RULES:
            found.append({title: list(_rule_pages())})
        else:
            found.append(entry)
    return found


def _listed(nav: list[Any]) -> Iterator[str]:
    for entry in nav:
        target = entry if isinstance(entry, str) else next(iter(entry.values()))
        if isinstance(target, str):
            yield target
        else:
            yield from _listed(target)


def _rule_pages() -> Iterator[Any]:
    """Yield the navigation entries of the rules: the index first, then the pages by code."""
    yield f"{RULES}index.md"
    for path in sorted((ROOT / "docs" / RULES).glob("MOM*.md")):
        heading = _TITLE.search(path.read_text(encoding="utf-8"))
        yield {heading[1] if heading else path.stem: RULES + path.name}


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("folder", nargs="?", type=Path, default=ROOT / "build" / "site")
    parser.add_argument("--source", action="store_true", help="only write the site's sources")
    asked = parser.parse_args(arguments)
    if asked.source:
        asked.folder.mkdir(parents=True)
        lay_out(asked.folder)
        return 0
    with tempfile.TemporaryDirectory() as scratch:
        lay_out(Path(scratch))
        return build(Path(scratch), asked.folder)


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))

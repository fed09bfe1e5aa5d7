"""Small repositories in common styles, each with one fault and a clean twin.

The `.txt` files in this folder use this syntax:

- `=== NAME CODE TEXT` starts a repository. Its fault has the rule CODE, and the finding points at TEXT.
- `--> PATH` starts a file. `--> PATH for A B ...` repeats it for each site of a ring, where `@A@` is the site and
  `@B@` is the next site. Repeated paths are concatenated.
- `«X¦Y»` is X in the faulty repository and Y in its twin.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Style:
    name: str
    code: str
    text: str
    body: str

    def files(self, *, faulty: bool) -> dict[str, str]:
        body = re.sub(r"«(.*?)¦(.*?)»", r"\1" if faulty else r"\2", self.body, flags=re.DOTALL)
        files: dict[str, str] = {}
        for header, text in _sections("--> ", body):
            pattern, _, ring = header.partition(" for ")
            sites = ring.split() or [""]
            for site, following in zip(sites, sites[1:] + sites[:1], strict=True):
                path, filled = (part.replace("@A@", site).replace("@B@", following) for part in (pattern, text))
                files[path] = files.get(path, "") + filled
        return files


def _sections(marker: str, text: str) -> list[tuple[str, str]]:
    parts = re.split(rf"^{marker}(.*)\n", text, flags=re.MULTILINE)
    return list(zip(parts[1::2], parts[2::2], strict=True))


STYLES = [
    Style(*header.split(" ", 2), body)
    for path in sorted(Path(__file__).parent.glob("*.txt"))
    for header, body in _sections("=== ", path.read_text(encoding="utf-8"))
]

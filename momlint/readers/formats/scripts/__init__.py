"""Reads the shell scripts and container commands that configure or start brokers.

This module recognises scripts. Start with `projects` for script files, and with `containers` for container commands.
Both use the evaluator in `shell`.

The evaluation makes these assumptions, besides those in the manual:

- A ``conf.d`` fragment is optional if one branch writes it and the other removes it. momlint checks all optional
  fragments together. A fault that needs one of them is only a warning. Two conditions on the same input are a gap.
- ``sed`` can enable the commented settings of ``eclipse-mosquitto`` 1.6 and 2.0. With other tags, such an edit is a
  gap.
- Outside Bash, ``echo`` interprets backslash escapes.

It also assumes the following. A standalone script starts in its own folder. In a container, a condition treats a
variable that the repository does not set as empty. A program that is not in the repository creates no links, unless its
arguments show one. If only one subcommand of a script creates links, it runs.
"""

from __future__ import annotations

import os
import re
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.readers.formats.known_products import Products

SUFFIXES = (".sh", ".bash", ".zsh", ".ksh")

_COMMAND = r"(?m)^[ \t]*+(?:[\w./]*/)?(?:sudo|docker|kubectl|curl|exec|%s) "
#: Names without a suffix that are build files or documents.
_OTHER_NAME = r"file$|^(?:readme|install|licen[cs]e|change(?:s|log)|history|news|todo|notes|contributing|howto)$"


def concerns_brokers(data: bytes, products: Products) -> bool:
    """Return whether shell code may set up or start a broker."""
    return any(re.search(b"%s(?:%s)" % pair, data) for pair in _keywords(products) if pair[0] in data)


def _describes_stores(data: bytes, products: Products) -> bool:
    return any(re.search(b"%s(?:%s)" % pair, data) for pair in products.stores.script_keywords if pair[0] in data)


def _runs_workload(data: bytes, products: Products) -> bool:
    """Return whether a script may start the container of a broker or a client."""
    runs = b" run" in data and re.search(rb"(?:docker|podman) +(?:container +)?run\b", data)
    return bool(runs) and products.distributions.may_concern(data.decode("latin-1"))


def writes_links(data: bytes, products: Products) -> bool:
    """Return whether a script may write a link's definition to a file."""
    text = data.decode("latin-1")
    if ">" not in text or not products.distributions.is_mentioned(text):
        return False
    from momlint.readers.formats.unread import has_link

    return has_link(text, products)


def detect(name: str, data: bytes, products: Products) -> bool:
    """Return whether a file is a shell script that may set up or start a broker."""
    name = os.path.basename(name).lower()
    if ("." in name and not name.endswith(SUFFIXES)) or b"\0" in data:
        return False
    if not any(test(data, products) for test in (concerns_brokers, _describes_stores, _runs_workload, writes_links)):
        return False
    if data.startswith(b"#!"):
        return re.match(rb"#!.*\b(?:ba|a|da|k|z)?sh\b", data) is not None
    command = (_COMMAND % products.scripts.programs).encode()
    return "." in name or (not re.search(_OTHER_NAME, name) and re.search(command, data) is not None)


@cache
def _keywords(products: Products) -> tuple[tuple[bytes, bytes], ...]:
    """Return literals with the patterns that must follow. Testing the literal first keeps unrelated scripts cheap."""
    linking = (words for entry, words in products.distributions.readable if entry.reader in products.kinds)
    image = rb"(?s:.{0,1000}?)(?:%s)" % "|".join(re.escape(word) for words in linking for word in words).encode()
    return *products.scripts.keywords, (b"service create ", image), (b" run ", rb"(?<=(?:docker|podman) run )" + image)

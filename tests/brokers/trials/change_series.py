"""Supplies the series of a trial of changes: random ones, hand-written ones, and the upgrades of earlier folders."""

from __future__ import annotations

import json
import random
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from tests.brokers.trials.change_edits import EDITS, Editor
from tests.brokers.trials.change_history import DESIGN_FILE, History
from tests.brokers.trials.change_named import named_designs, small_designs
from tests.brokers.trials.designs import is_proved, random_design
from tests.brokers.trials.promises import NotProvedError

#: The most servers of a first design. Its changes may add two.
MOST_SERVERS = {"mosquitto": 7, "nats": 7, "rabbitmq": 4, "kafka": 4}
#: The folders of releases 0.11 and 0.12. Each JSON file has the lines of their files, with their designs.
OLD_FOLDERS = {
    "starter": Path(__file__).with_name("starters_of_0_11.json"),
    "pair": Path(__file__).parents[2] / "tools" / "compose" / "folders_of_0_11.json",
    "pair-0.12": Path(__file__).parents[2] / "tools" / "compose" / "folders_of_0_12.json",
}
#: How often one, two and three designs are rendered before a start.
_RENDERINGS = {1: 6, 2: 3, 3: 1}
_GOING_BACK, _RENAMING_FILE, _RELAXING, _WITH_LINK = 0.2, 0.03, 0.4, 0.7
_ATTEMPTS, _ATTEMPTS_OF_EDIT = 200, 4


def render_series(history: History, series: str | Iterable[str], *, starts: int, most_servers: int = 0) -> None:
    """Render the texts of some designs, or the series with a name that the command of these trials takes."""
    if not isinstance(series, str):
        written_series(history, series)
        return
    kind, _, argument = series.partition(":")
    if kind == "named":
        written_series(history, named_designs(argument))
    elif kind == "small":
        written_series(history, small_designs(argument))
    elif kind in OLD_FOLDERS:
        upgrade_series(history, old_files(kind, argument))
    elif argument.isdigit():
        random_series(history, kind, int(argument), starts, most_servers)
    else:
        written_series(history, re.split(r"(?m)^---\n", Path(series).read_text()))


def random_series(history: History, product: str, seed: int, starts: int = 3, most_servers: int = 0) -> None:
    """Render a random design, and the changes for some further starts."""
    draw = random.Random(f"{product} {seed}")
    most_servers = most_servers or MOST_SERVERS[product]
    written = [_first_design(product, draw, most_servers)]
    history.render(written[0], "the first design")
    history.deploy()
    for _ in range(starts):
        for _ in range(draw.choices(list(_RENDERINGS), list(_RENDERINGS.values()))[0]):
            earlier = [document for document in written if document != written[-1]]
            file = ""
            if earlier and draw.random() < _GOING_BACK:
                document, description = draw.choice(earlier), "go back to an earlier design"
            elif draw.random() < _RENAMING_FILE:
                document, description, file = written[-1], "rename the design's file", f"estate-{len(written)}.yaml"
            else:
                document, description = changed(written[-1], draw, most_servers + 2)
            if history.render(document, description, file=file):
                written.append(document)
        history.deploy()


def changed(document: dict[str, Any], draw: random.Random, most_servers: int) -> tuple[dict[str, Any], str]:
    """Return a proved design that differs by one random edit, and the description of that edit."""
    for edit in draw.sample(EDITS, len(EDITS)):
        tried = [document]
        for _ in range(_ATTEMPTS_OF_EDIT):
            editor = Editor(document, draw)
            try:
                description = edit(editor)
            except IndexError:
                continue
            candidate = {key: value for key, value in editor.document.items() if value}
            if json.dumps(candidate) not in map(json.dumps, tried) and _is_usable(candidate, most_servers):
                return candidate, description
            tried.append(candidate)
    raise NotProvedError("no edit of the design is proved")


def written_series(history: History, designs: Iterable[str]) -> None:
    """Render and start each design in turn. A first line that is a comment describes the design.

    The line ``# not started`` postpones the start, and ``# --allow-loss`` adds that option.
    """
    for text in designs:
        lines = text.strip().splitlines()
        description = lines[0].removeprefix("# ") if lines[0].startswith("# ") else ""
        history.render(text, description, allows_loss="# --allow-loss" in lines)
        if "# not started" not in lines:
            history.deploy()


def old_files(kind: str, product: str) -> dict[str, str]:
    """Return the text of each file of a folder of an earlier release, and of its design."""
    folder = json.loads(OLD_FOLDERS[kind].read_text())[product]
    return {path: "".join(f"{line}\n" for line in lines) for path, lines in folder.items()}


def upgrade_series(history: History, files: dict[str, str]) -> None:
    """Start an earlier release's folder, and render its design again. Take a second step if ``render`` asks for one."""
    history.restore(files)
    history.deploy()
    history.render(files[DESIGN_FILE], "upgrade")
    history.deploy()
    if history.asks_for_loss:
        history.render(files[DESIGN_FILE], "the second step of the upgrade", allows_loss=True)
        history.deploy()


def _first_design(product: str, draw: random.Random, most_servers: int) -> dict[str, Any]:
    """Return a small design with a durable topic. Most have a link, which few small Kafka designs do."""
    needs_link = draw.random() < _WITH_LINK
    for _ in range(_ATTEMPTS):
        editor = Editor(random_design(product, draw), draw)
        if draw.random() < _RELAXING:
            editor.relax()
        document = {key: value for key, value in editor.document.items() if value}
        is_durable = any(entry.get("durable") for entry in document["topics"].values())
        if is_durable and ("links" in document or not needs_link) and _is_usable(document, most_servers):
            return document
    raise NotProvedError(f"none of {_ATTEMPTS} designs is proved")


def _is_usable(document: dict[str, Any], most_servers: int) -> bool:
    entries = document.get("topics", {}).values()
    has_route = any(entry.get("publishers") and entry.get("subscribers") for entry in entries)
    return has_route and _servers(document) <= most_servers and is_proved(document)


def _servers(document: dict[str, Any]) -> int:
    """Count the servers. A Kafka broker outside a cluster gets one for each replica."""
    replicas = 1
    if document["routing"]["product"] == "kafka":
        replicas = max(entry.get("replicas", 1) for entry in document["topics"].values())
    return sum(1 if "cluster" in (keys or {}) else replicas for keys in document["brokers"].values())

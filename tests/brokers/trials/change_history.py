"""Renders a series of designs into one folder, and keeps a copy of that folder for each start. It runs no broker.

history = History(folder)
history.render(first)
history.deploy()
history.render(second, "add a shop")
history.deploy()
"""

from __future__ import annotations

import logging
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from tests.brokers.trials.promises import NotProvedError, Promises
from tests.brokers.trials.trial import Fault, run_render

DESIGN_FILE = "topology.yaml"
_ALLOW_LOSS = "--allow-loss"
_REFUSED = 1
_log = logging.getLogger(__name__)


class RenderError(Exception):
    """``render`` has broken its contract. The argument is a `Fault`."""


class Change(NamedTuple):
    """A design after the first. `refusal` is the output of ``render`` if it has refused the design."""

    description: str
    refusal: str = ""
    allows_loss: bool = False


class Deployment(NamedTuple):
    """A folder that is started. `designs` were written since the previous start, and the folder has the last one."""

    folder: Path
    designs: list[Promises]
    description: str


class History:
    """The designs of one folder. Its owner adds ``--allow-loss`` whenever ``render`` asks for it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.changes: list[Change] = []
        self.deployments: list[Deployment] = []
        #: Whether the last successful ``render`` has named a step that needs ``--allow-loss``.
        self.asks_for_loss = False
        #: Whether an earlier release has written the first folder.
        self.is_upgrade = False
        self._repository = folder / "repository"
        self._written = self._repository / "deploy"
        self._repository.mkdir()
        (folder / "designs").mkdir()
        self._file = DESIGN_FILE
        self._latest: Promises | None = None
        self._undeployed: list[tuple[Promises, str]] = []

    def restore(self, files: Mapping[str, str]) -> None:
        """Begin with the files of an earlier release: ``topology.yaml``, and those below ``deploy/``."""
        for path, text in files.items():
            (self._repository / path).parent.mkdir(parents=True, exist_ok=True)
            (self._repository / path).write_text(text)
        if "secrets/" in files.get("deploy/.gitignore", ""):
            # No key is stored with the tests. The same design gives the same logins.
            status, output = run_render(self._repository / DESIGN_FILE, self.folder / "with-secrets")
            assert status == 0, output
            shutil.move(self.folder / "with-secrets" / "secrets", self._written)
        self.is_upgrade = True
        self._latest = Promises(self._keep(files[DESIGN_FILE]))
        self._undeployed.append((self._latest, "the folder of an earlier release"))

    def render(
        self, design: dict[str, Any] | str, description: str = "", *, file: str = "", allows_loss: bool = False
    ) -> bool:
        """Render a proved design, and return False if ``render`` refuses it. `file` renames the design's file.

        Raises `RenderError`, and `NotProvedError` for an unproved design or a refused first one.
        """
        text = design
        if not isinstance(text, str):
            text = yaml.safe_dump(design, sort_keys=False, default_flow_style=None, width=120)
        kept, before = self._keep(text), _contents(self._written)
        promises, description = Promises(kept), description or kept.name
        (self._repository / self._file).unlink(missing_ok=True)
        self._file = file or self._file
        (self._repository / self._file).write_text(text)
        status, output = self._run(kept, allows_loss=allows_loss)
        if status == _REFUSED and _ALLOW_LOSS in output and _contents(self._written) == before:
            allows_loss = True
            status, output = self._run(kept, allows_loss=True)
        if status == _REFUSED and self._latest is None:
            raise NotProvedError(output)
        stage = f"render of {kept.name} ({description})"
        _log.info("%s: exit code %d", stage, status)
        if status == _REFUSED and _contents(self._written) != before:
            raise RenderError(Fault(stage, "bad render", "a refusal has changed the folder"))
        if status > _REFUSED or "Not checked" in output:
            raise RenderError(Fault(stage, "bad render", output))
        if self._latest is not None:
            self.changes.append(Change(description, output if status else "", allows_loss))
        if status:
            return False
        if self._latest is not None and not allows_loss:
            _require_durable_routes(self._latest, promises, stage)
        self._require_same_files(kept, stage)
        if self._latest is not None and promises.product == "nats":
            promises.list_settings_of(self._repository / self._file)  # Only these name the streams to read.
        self._latest, self.asks_for_loss = promises, _ALLOW_LOSS in output
        self._undeployed.append((promises, description))
        return True

    def deploy(self) -> None:
        """Keep the folder for a start, unless nothing was written since the last one."""
        if not self._undeployed:
            return
        designs, descriptions = zip(*self._undeployed, strict=True)
        copy = Path(shutil.copytree(self._written, self.folder / f"start-{len(self.deployments)}"))
        self.deployments.append(Deployment(copy, list(designs), "; ".join(descriptions)))
        self._undeployed = []

    def _keep(self, text: str) -> Path:
        """Save a design under its number in the series."""
        kept = self.folder / "designs" / f"{len(list((self.folder / 'designs').glob('*.yaml')))}.yaml"
        kept.write_text(text)
        return kept

    def _run(self, kept: Path, *, allows_loss: bool) -> tuple[int, str]:
        options = [_ALLOW_LOSS] if allows_loss else []
        status, output = run_render(self._repository / self._file, self._written, *options)
        with kept.with_suffix(".log").open("a") as log:
            print("$ momlint render", *options, f"\n{output}", file=log)
        return status, output

    def _require_same_files(self, kept: Path, stage: str) -> None:
        """Render again. The next start would restart a service if that changed a file."""
        before = _contents(self._written)
        status, output = self._run(kept, allows_loss=False)
        after = _contents(self._written)
        if status or before != after:
            changed = sorted(str(path) for path in before.keys() | after.keys() if before.get(path) != after.get(path))
            raise RenderError(Fault(stage, "bad render", f"a second render changes {changed}: {output}"))


def _contents(folder: Path) -> dict[Path, bytes]:
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def _require_durable_routes(old: Promises, new: Promises, stage: str) -> None:
    """Raise `RenderError` if a durable route is gone, although ``render`` has not asked for ``--allow-loss``."""
    for flow in (flow for flow in old.flows if flow.entry.durable):
        for subscriber in old.names(flow.entry.subscribers):
            if not any(entry.durable for entry in new.entries_of(flow, subscriber)):
                route = f"{flow.topic} from {flow.publisher} to {subscriber}"
                raise RenderError(Fault(stage, "bad render", f"the durable route {route} ends without {_ALLOW_LOSS}"))

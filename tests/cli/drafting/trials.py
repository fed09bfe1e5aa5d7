"""Drafts the requirements of a random deployment, makes an edit that loses a delivery, and checks the result."""

from __future__ import annotations

import contextlib
import io
from pathlib import Path
from random import Random
from typing import NamedTuple

from tests.cli.drafting.files import files_of
from tests.cli.drafting.generator import PRODUCTS, deployment_of, edits
from tests.cli.drafting.model import Deployment, deliveries, failures
from tests.support.repositories import check, run, write


class Trial(NamedTuple):
    """The outcome of one seed."""

    product: str
    edit: str
    only_in_failure: bool
    #: Whether the draft was proved before the edit.
    is_proved: bool
    #: Whether the check fails after the edit, with the draft and without it.
    fails: bool
    fails_without_draft: bool
    #: Whether it fails with the draft and ``--strict``, which also refuses `Incomplete`.
    fails_if_strict: bool

    @property
    def is_caught(self) -> bool:
        """Return whether the edit turned a proof into a failed check."""
        return self.is_proved and self.fails


def trial(seed: int, folder: Path) -> Trial:
    """Run a seed in an empty folder. Half of the edits lose a delivery only in a failure, if there is such an edit."""
    rng, product = Random(seed), PRODUCTS[seed % len(PRODUCTS)]
    before = deployment_of(rng, product)
    kind, after, only_in_failure = _harmful_edit(rng, before)
    with contextlib.chdir(folder), contextlib.redirect_stderr(io.StringIO()):
        write(files_of(before))
        draft = {"topology.yaml": run("init", "--requirements")[1]}
        write(draft)
        is_proved = check().verdict.status == "proved"
        write(files_of(after))
        Path("topology.yaml").unlink()
        fails_without_draft = _fails()
        write(draft)
        fails = _fails()
        fails_if_strict = fails or run("check", "--engine", "graph", "--no-cache", "--strict")[0] in (1, 3)
        return Trial(product, kind, only_in_failure, is_proved, fails, fails_without_draft, fails_if_strict)


def _fails() -> bool:
    return run("check", "--engine", "graph", "--no-cache")[0] == 1


def _harmful_edit(rng: Random, deployment: Deployment) -> tuple[str, Deployment, bool]:
    candidates = [*edits(rng, deployment)]
    rng.shuffle(candidates)
    normal = deliveries(deployment)
    if rng.random() < 0.5:
        in_failures = {failed: deliveries(deployment, failed) for failed in failures(deployment)}
        for kind, edited in (candidate for candidate in candidates if in_failures and "address" in candidate[0]):
            is_lost = (not before <= deliveries(edited, failed) for failed, before in in_failures.items())
            if normal <= deliveries(edited) and any(is_lost):
                return kind, edited, True
    return next((kind, edited, False) for kind, edited in candidates if not normal <= deliveries(edited))

"""Runs `momlint.deployments.changes.connections` for ``check --base``.

A change that edits no address and no site reads nothing.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from momlint.base.old_files import old_name, plain_name
from momlint.checking import FileResult, Options
from momlint.checking.base_revision import BaseCopy, may_supply_values
from momlint.checking.results import add_problem
from momlint.deployments.changes.connections.edits import Edits
from momlint.deployments.changes.renames.check import RenameCheck
from momlint.deployments.changes.renames.files import is_address_file, is_sample, suffix_of, word_lists
from momlint.findings import Finding

if TYPE_CHECKING:
    from momlint.deployments.changes.connections.mentions import AddressMention
    from momlint.deployments.changes.connections.revisions import BrokenConnection, Change

_KEY: Final = re.compile(r"""[\s-]*["']?([\w.-]+)["']?\s*[:=]""")


class ConnectionCheck:
    """The check of the files that `renames` covers. `kinds` has the inputs of the work tree."""

    def __init__(self, renames: RenameCheck, kinds: Mapping[str, str], options: Options) -> None:
        self._renames, self._kinds, self._options = renames, kinds, options
        self._edited, self._used = renames.edited, renames.used
        self._breaks: Sequence[BrokenConnection] = ()

    @cached_property
    def edits_address(self) -> bool:
        """Return whether the change edits an address in a settings file or in code."""
        replaced = [file for file in self._files if self._edits.of(file).removed and self._edits.of(file).added]
        if not replaced:
            return False
        from momlint.deployments.changes.connections.revisions import paired_mentions

        for file in replaced:
            for host_in in (lambda _: "", lambda key: "host" * key.endswith("host")):  # A variable may supply it.
                pairs = paired_mentions(*self._mentions_in(file, host_in))
                if any(old.address.values != new.address.values for old, new, _ in pairs):
                    return True
        return False

    def check(self, base: BaseCopy | None) -> FileResult:
        """Report the broken connections. Without a `base`, the change edits no deployment."""
        return self._options.workspace().in_time(partial(self._check, base), len(self._edited.present))

    def without_repeats(self, own: Sequence[Finding], results: Sequence[FileResult]) -> list[Finding]:
        """Drop the `own` findings whose connection another rule reports. An error raises that rule's warning."""
        if not self._breaks:
            return [*own]
        from momlint.deployments.changes.connections.repeated_connections import without_repeats

        return without_repeats(self._breaks, own, results, self._options)

    def _check(self, base: BaseCopy | None) -> FileResult:
        if base is not None and not self._edits_deployment(base):
            base = None
        if base is None and not self.edits_address:
            return FileResult()
        from momlint.deployments.changes.connections.rule import broken_connections, masked_sources, problem_of

        result, found = FileResult(), broken_connections(self._change(base))
        # A site may take its values from a sample, such as `.env.example`.
        breaks = [broken for broken in found if self._is_deployed(plain_name(broken.edit.file))]
        for broken in breaks:
            add_problem(result, problem_of(broken), broken.edit.file, self._options)
        result.sources |= masked_sources(breaks, self._lines)
        self._breaks = breaks
        return result

    def _change(self, base: BaseCopy | None) -> Change:
        from momlint.deployments.changes.connections.reading import Repository, read_change
        from momlint.deployments.changes.connections.sites import Reading

        new = Reading(self._kinds, self._options.workspace(), nullcontext)
        old = Reading(base.kinds, base.workspace, base.entered) if base else None
        files = [*self._renames.scanned(self._edited.present, is_address_file)]
        repository = Repository(self._edited.present, files, self._renames.lines, self._mentions_in, self._is_deployed)
        return read_change(old, new, repository, self._edits)

    def _is_deployed(self, file: str) -> bool:
        return not (is_sample(self._renames.checked_name(file)) or self._renames.is_left_out(file))

    def _edits_deployment(self, base: BaseCopy) -> bool:
        """Return whether the change edits more than the versions and resource limits in a file that a site may read."""
        from momlint.readers.products.distributions import DISTRIBUTIONS

        for file in self._edited.paths:
            is_read = file in self._used or file in self._kinds or file in base.kinds
            has_values = suffix_of(file) == ".env" or os.path.basename(file).startswith("values")
            if not (is_read or has_values or (may_supply_values(file) and self._is_beside_kustomization(file))):
                continue
            for lines in self._edits.of(file):
                for line in lines.values():
                    key = _KEY.match(line)
                    if key and key[1].lower() in word_lists()["inert_keys"] and not DISTRIBUTIONS.is_mentioned(line):
                        continue
                    if line.strip() and not line.lstrip().startswith("#"):
                        return True
        return False

    def _is_beside_kustomization(self, file: str) -> bool:
        return os.path.join(os.path.dirname(file), "kustomization.yaml") in self._kinds

    @cached_property
    def _files(self) -> dict[str, str]:
        """Return the edited files that may have an address, each with its name at the base."""
        return self._renames.origins(is_address_file)

    @cached_property
    def _edits(self) -> Edits:
        files = {file for file in self._edited.paths if may_supply_values(file) or file in self._used}
        return Edits({*files, *self._files}, self._lines)

    def _lines(self, file: str) -> Sequence[str]:
        name = plain_name(file)
        return self._renames.lines(file if name == file else old_name(self._files.get(name, name)))

    def _mentions_in(
        self, file: str, host_in: Callable[[str], str]
    ) -> tuple[Sequence[AddressMention], Sequence[AddressMention]]:
        """Return the mentions of a file at the base and in the work tree."""
        from momlint.deployments.changes.connections.mentions import mentions_in

        new = [*mentions_in(file, self._lines(file), host_in)]
        if file in self._files:
            return [*mentions_in(file, self._lines(old_name(file)), host_in)], new
        return (new if file in self._edited.old_files else []), new

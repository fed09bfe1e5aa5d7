"""Remove duplicate links and unused suppression comments."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import partial

from momlint.findings import Finding
from momlint.model.topology.rewriting import Rewriting
from momlint.source.patching import Patches, Unpatchable
from momlint.tools.fixing.acceptance import UNUSED_SUPPRESSIONS
from momlint.tools.fixing.checker import Snapshot
from momlint.tools.fixing.trials import FixTrials
from momlint.tools.fixing.writers import kind_in

_CODES = re.compile(r"\[([^\]]*)\]")


def clean_up(trials: FixTrials, state: Snapshot) -> Snapshot:
    """Remove duplicate links, then unused suppressions."""
    for code, edit, ignored in (
        ("MOM105", _remove_link, UNUSED_SUPPRESSIONS),
        ("MOM109", partial(_without_comment, trials.codes), ()),
    ):
        for loaded in state.opened.topologies:
            # An edit moves the source locations, so stop after the first topology that changes.
            files = {source.file for source in loaded.sources}
            findings = [finding for finding in state.findings if finding.code == code and finding.file in files]
            _, after = trials.apply_improving(state, loaded, findings, edit, ignored)
            if after is not state:
                state = after
                break
    return state


def _remove_link(rewriting: Rewriting, finding: Finding) -> None:
    if kind_in(rewriting, finding.file) is not None or not rewriting.remove_double(finding.file, finding.span):
        raise Unpatchable("the two links have different settings")


def _without_comment(codes: Mapping[str, str], rewriting: Rewriting, finding: Finding) -> None:
    remove_comment(codes, rewriting.patches(finding.file), finding)


def remove_comment(codes: Mapping[str, str], patches: Patches, finding: Finding) -> None:
    """Remove the unused codes (MOM109) from an ignore comment, or the whole comment if none remain.

    `codes` maps rule names to codes. Raise `Unpatchable` if the comment cannot be edited.
    """
    unused = finding.data.get("codes")
    if not isinstance(unused, tuple):
        raise Unpatchable("the comment does not name a known rule")
    span = finding.span
    line = patches.text.line(span.start.line - 1)
    comment = line[span.start.column - 1 : span.end.column - 1]
    match = _CODES.search(comment)
    if span.start.line != span.end.line or match is None:
        raise Unpatchable("the comment is not on one line")
    written = [word.strip() for word in match[1].split(",") if word.strip()]
    kept = [
        word for word in written if codes.get(word, word.upper() if word[:3].upper() == "MOM" else word) not in unused
    ]
    if kept:
        patches.replace(span, f"{comment[: match.start()]}[{', '.join(kept)}]{comment[match.end() :]}")
    else:
        patches.remove_comment(span)

"""Checks a topology file with large tables, and keeps its classes of topics for ``view`` and the inventory.

``check`` needs only the result. These commands also show single topics, so they get the `Catalogue`, which has every
row and its class. `momlint.checking.large_tables` explains classes and anchors.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from momlint.base.table_limit import Dependent
from momlint.checking.large_tables.check import check_classes
from momlint.checking.large_tables.rows import require_plain_run, with_reason
from momlint.checking.large_tables.samples import sample_of
from momlint.checking.large_tables.slices import Catalogue, Unreadable
from momlint.checking.pipeline import ALONE, analyse_and_adjust, open_input, run_pipeline

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.opened import Opened


class CheckedTables(NamedTuple):
    """The `result` of a topology file with large tables, and a part of it that is `opened`.

    With a `catalogue`, that part has only the anchors. Without one, it is whatever the ordinary reader takes.
    """

    result: FileResult
    opened: Opened
    catalogue: Catalogue | None


def check_tables(file: str, options: Options) -> CheckedTables:
    """Check a topology file by class, or else as a whole. Raise as `open_input` does."""
    try:
        require_plain_run(options)
        catalogue = Catalogue(file, options)
        result = check_classes(catalogue, options, ALONE, analyse_and_adjust)
        return CheckedTables(result, sample_of(catalogue, ()).opened(), catalogue)
    except Unreadable as error:
        return CheckedTables(run_pipeline(file, options), error.slice.opened(), None)
    except Dependent as error:
        reason = str(error)
    opened = open_input(file, options, ALONE)
    result = with_reason(analyse_and_adjust(opened, options), reason, is_on_spark=False)
    return CheckedTables(result, opened, None)

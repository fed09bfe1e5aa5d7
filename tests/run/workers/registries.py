"""Write small registries that need several blocks, partitions and slices."""

from __future__ import annotations

from pathlib import Path

from bench.topologies.registries import write_registry
from momlint.checking import Options
from tests.run.workers.reports import rendered
from tests.support.checking import lint_files

OPTIONS = Options(engine="graph", rows_for_classes=0, units_per_slice=3)
MISTAKES = {"proved": [], "failed": ["unlisted", "leak", "stale"]}


def registry(folder: Path, status: str) -> tuple[list[str], dict[str, str]]:
    """Write a registry whose verdict has a `status`. Return its topology file, and the report of one process."""
    write_registry(folder, "kafka-prefixes", 60, sites=5, teams=4, mistakes=MISTAKES[status])
    files = [str(folder / "topology.yaml")]
    report = lint_files(files, OPTIONS)
    assert report.verdict.status == status
    assert not report.proof.without_classes
    return files, rendered(report)

"""Summarises the findings for broker configuration files, for comparison in tests."""

from __future__ import annotations

from pathlib import Path

from momlint.checking import Options
from momlint.cli.converting.importing import import_files
from momlint.findings import Finding, Severity
from momlint.readers.products.builder import BrokerBuilder
from tests.support.checking import lint_files


def codes(native: BrokerBuilder) -> list[tuple[str, int, int]]:
    return [(problem.code, problem.span.start.line, problem.span.start.column) for problem in native.problems]


def verdict(files: dict[str, str], folder: Path) -> list[tuple[str, str, int]]:
    """Write and check files. Return the code, file and line of each error and warning."""
    for name, text in files.items():
        (folder / name).write_text(text, newline="")
    findings = told(folder, list(files))
    return sorted(
        (finding.code, Path(finding.file).name, finding.span.start.line)
        for finding in findings
        if finding.severity is not Severity.NOTE
    )


def told(folder: Path, names: list[str]) -> list[Finding]:
    """Return the findings for files, and assert that their imported topology gives the same codes."""
    paths = [str(folder / name) for name in names]
    report = lint_files(paths, Options())
    assert report.failures == []
    topology = folder / "imported.mom.yaml"
    import_files(paths, None, None, str(topology), force=True)
    again = lint_files([str(topology)], Options())
    assert again.failures == []
    assert codes_of(again.findings) == codes_of(report.findings), topology.read_text()
    return report.findings


def codes_of(findings: list[Finding]) -> list[str]:
    """Return the code of each finding. Unused ignore comments are skipped, because import drops comments."""
    return sorted(finding.code for finding in findings if finding.code != "MOM109")

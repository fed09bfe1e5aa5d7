"""A linter for networks of message brokers.

`check`, `check_text` and `inventory` are the Python API (see docs/reference/python.md). Modules are imported on first
use.
"""

from momlint.version import __version__

# Importing this from `typing` would slow down `momlint --version`.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from momlint.api import check, check_text, inventory
    from momlint.base.errors import MomlintError, UsageError
    from momlint.findings import Finding, Position, Related, Report, Severity, Span, Summary, Witness
    from momlint.findings.settings import Acknowledgement, Setting, SettingScope
    from momlint.findings.verdict import (
        Assumption,
        Coverage,
        Evidence,
        Limit,
        Omission,
        Property,
        PropertyState,
        RequiredClient,
        RequirementState,
        State,
        Status,
        Verdict,
    )

__all__ = [
    "Acknowledgement",
    "Assumption",
    "Coverage",
    "Evidence",
    "Finding",
    "Limit",
    "MomlintError",
    "Omission",
    "Position",
    "Property",
    "PropertyState",
    "Related",
    "Report",
    "RequiredClient",
    "RequirementState",
    "Setting",
    "SettingScope",
    "Severity",
    "Span",
    "State",
    "Status",
    "Summary",
    "UsageError",
    "Verdict",
    "Witness",
    "__version__",
    "check",
    "check_text",
    "inventory",
]

#: The modules of the exported names that are not in `momlint.findings`.
_ELSEWHERE = {
    **dict.fromkeys(("check", "check_text", "inventory"), "api"),
    **dict.fromkeys(("MomlintError", "UsageError"), "base.errors"),
    **dict.fromkeys(
        ("Verdict", "Status", "State", "Property", "PropertyState", "RequirementState"), "findings.verdict"
    ),
    **dict.fromkeys(("Assumption", "Coverage", "Evidence", "Limit", "Omission", "RequiredClient"), "findings.verdict"),
    **dict.fromkeys(("Acknowledgement", "Setting", "SettingScope"), "findings.settings"),
}


def __getattr__(name: str) -> "Any":
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    import importlib

    return getattr(importlib.import_module(f"momlint.{_ELSEWHERE.get(name, 'findings')}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})

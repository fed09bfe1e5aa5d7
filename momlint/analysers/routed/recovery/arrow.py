"""Detect whether the optional pyarrow dependency is available for Parquet files."""

from __future__ import annotations

from typing import Final

#: The advice to show if pyarrow is missing.
INSTALL: Final = "run `pip install '.[parquet]'` in the momlint checkout"


def is_parquet(path: str) -> bool:
    """Return whether a file or folder has a Parquet extension."""
    return path.lower().endswith((".parquet", ".pq"))


def why_no_parquet() -> str | None:
    """Return the reason why Parquet support is unavailable, or None if it is available."""
    try:
        import pyarrow.parquet  # noqa: F401
    except ModuleNotFoundError as error:
        if (error.name or "").partition(".")[0] == "pyarrow":
            return "Parquet needs pyarrow, which is not installed"
        return f"Parquet needs pyarrow, which cannot be loaded: {error}"
    except ImportError as error:
        return f"Parquet needs pyarrow, which cannot be loaded: {error}"
    return None

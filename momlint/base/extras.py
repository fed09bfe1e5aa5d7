"""Builds the advice on how to install the packages of an optional feature.

The advice names the packages and never momlint, so it holds after an installation from a checkout, a wheel or Git.
"""

from __future__ import annotations

from typing import Final

#: The requirements of each extra, as in ``pyproject.toml``.
EXTRAS: Final = {
    "parquet": ("pyarrow>=15",),
    "lsp": ("pygls>=2.0",),
    "simulation": ("matplotlib>=3.8", "simpy>=4.1"),
    "spark": ("pyarrow>=15", "pyspark[connect]>=4.0", "pandas>=2.2"),
    "studio": ("starlette>=0.37", "uvicorn>=0.23"),
}


def install_advice(extra: str) -> str:
    """Return the advice to install an extra. Double quotes work in POSIX shells, PowerShell and cmd."""
    packages = " ".join(f'"{requirement}"' for requirement in EXTRAS[extra])
    return f"run `pip install {packages}` in momlint's environment"

"""Builds the wheel and the hook repository that the tests of this folder share."""

import sys
from pathlib import Path

import pytest

from tests.installation.hook_projects import checkout
from tests.installation.installing import done
from tests.support.paths import CHECKOUT


@pytest.fixture(scope="session")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build the wheel from this checkout."""
    folder = tmp_path_factory.mktemp("dist")
    done(sys.executable, "-m", "build", "--wheel", "--outdir", folder, CHECKOUT, cwd=folder)
    (built,) = folder.glob("momlint-*.whl")
    return built


@pytest.fixture(scope="session")
def hooks(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, str]:
    """Return a hook repository made from this checkout, and its commit."""
    where = tmp_path_factory.mktemp("hooks") / "momlint"
    return where, checkout(where)


@pytest.fixture(scope="module", autouse=True)
def _compile_on_demand():
    """Compile only the modules that a test imports. pip would compile every module of each dependency."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PIP_COMPILE", "0")
        patch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
        yield

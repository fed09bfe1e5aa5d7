"""Fixtures of the tests that run Helm."""

import pytest

from tests.support.renderers import require_renderers


@pytest.fixture
def installed():
    require_renderers()

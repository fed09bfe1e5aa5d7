"""Groups the broker tests for `pytest -n 2 --dist loadgroup`."""

from pathlib import Path

import pytest

#: These files start brokers on the same fixed ports.
_FIXED_PORTS = {"test_random_edits", "test_random_rabbitmq_edits"}


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Keep the tests of one file together, because they share their brokers."""
    for item in items:
        if item.path.parent == Path(__file__).parent:
            item.add_marker(
                pytest.mark.xdist_group("fixed-ports" if item.path.stem in _FIXED_PORTS else item.path.stem)
            )

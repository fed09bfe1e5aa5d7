"""Provide one browser for each module of tests."""

from collections.abc import Iterator

import pytest

from tests.tools.studio import serving
from tests.tools.view.browsers import Browser, needed, open_browser


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    needed()
    serving.needed()
    browser = open_browser(1400, 1100)
    yield browser
    browser.quit()

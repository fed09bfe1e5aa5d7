"""Start headless Chromium through selenium.

If either is missing, the tests are skipped. With ``MOMLINT_TEST_BROWSER=1``, as in CI, they fail instead.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeAlias

import pytest

from tests.support.timing import HANG_SECONDS

if TYPE_CHECKING:
    from selenium.webdriver import Chrome

    Browser: TypeAlias = Chrome
else:
    Browser = Any


def needed() -> None:
    """Skip the test, or fail it in CI, if the browser or its driver is missing."""
    missing = [name for name in ("chromium", "chromedriver") if shutil.which(name) is None]
    try:
        import selenium  # noqa: F401
    except ImportError:
        missing.append("selenium")
    if not missing:
        return
    text = f"browser tests need {' and '.join(missing)}"
    if os.environ.get("MOMLINT_TEST_BROWSER"):
        pytest.fail(text)
    pytest.skip(text)


def open_browser(width: int = 1400, height: int = 1000, *arguments: str) -> Browser:
    """Open a browser with a temporary profile and record its console log."""
    from selenium.webdriver import Chrome, ChromeOptions
    from selenium.webdriver.chrome.service import Service

    options = ChromeOptions()
    # The sandbox does not work for root, which CI containers use. The tests open only momlint's own pages.
    for argument in ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--hide-scrollbars", *arguments):
        options.add_argument(argument)
    options.add_argument(f"--window-size={width},{height + 143}")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    options.binary_location = shutil.which("chromium") or "chromium"
    browser = Chrome(options=options, service=Service(shutil.which("chromedriver")))
    browser.set_page_load_timeout(60)
    return browser


def find(browser: Browser, selector: str) -> list[Any]:
    return browser.find_elements("css selector", selector)


def text(browser: Browser, selector: str) -> str:
    return " ".join(element.text for element in find(browser, selector))


def until(condition: Callable[[], object]) -> None:
    """Wait for a condition, and retry if an element becomes stale. Raise `TimeoutError` if it never holds."""
    from selenium.common.exceptions import StaleElementReferenceException

    end = time.monotonic() + HANG_SECONDS
    while time.monotonic() < end:
        with contextlib.suppress(StaleElementReferenceException):
            if condition():
                return
        time.sleep(0.05)
    raise TimeoutError


def links(browser: Browser, kind: str) -> set[int]:
    return {int(cable.get_attribute("data-link")) for cable in find(browser, f".cable.{kind}")}


def choose(browser: Browser, select: str, words: str) -> None:
    from selenium.webdriver.support.ui import Select

    Select(find(browser, f"#{select}")[0]).select_by_visible_text(words)

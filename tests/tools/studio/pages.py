"""Operate the studio's page in a browser."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.tools.studio import serving
from tests.tools.view.browsers import Browser, find, text, until

#: Runs before the page's scripts. With `gate.holds` set, the page gets no answer until `gate.release()`.
_GATE = """
addEventListener("beforeunload", (event) => event.stopImmediatePropagation(), true);
const gate = window.gate = { holds: false, held: [], confirmed: [] };
gate.release = () => { gate.holds = false; gate.held.splice(0).forEach((resume) => resume()); };
const send = window.fetch;
window.fetch = async (path, options) => {
  const answer = await send(path, options);
  if (gate.holds && options.method) await new Promise((resume) => gate.held.push(resume));
  if (path === "/change" && answer.ok) gate.confirmed.push(options.body);
  return answer;
};
"""


@contextlib.contextmanager
def tabs(browser: Browser, file: Path, count: int = 1) -> Iterator[list[str]]:
    """Start the studio, and open it in new tabs whose answers can be held back. Yield their handles."""
    home, handles = browser.current_window_handle, []
    with serving.studio(file) as running:
        try:
            for _ in range(count):
                browser.switch_to.new_window("window")
                handles.append(browser.current_window_handle)
                browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": _GATE})
                browser.get(running.address)
                browser.execute_script("for (const id of ['adding', 'text']) document.getElementById(id).open = true")
            yield handles
        finally:
            for handle in handles:
                browser.switch_to.window(handle)
                browser.close()
            browser.switch_to.window(home)


def settle(browser: Browser) -> None:
    """Wait until the page has no request left, or waits for an answer that is held back."""
    script = "return gate.held.length > 0 || document.getElementById('bar').ariaBusy === 'false'"
    until(lambda: browser.execute_script(script))


def type_over(browser: Browser, old: str, new: str) -> None:
    """Select the first `old` in the YAML source, and type `new` in its place."""
    script = """const [old, typed] = arguments, area = document.getElementById("text-area");
        const at = area.value.indexOf(old);
        if (at < 0) throw new Error(`no ${old} in ${area.value}`);
        area.setRangeText(typed, at, at + old.length, "end");
        area.dispatchEvent(new Event("input"));"""
    browser.execute_script(script, old, new)


def save(browser: Browser) -> None:
    find(browser, "#save")[0].click()
    settle(browser)
    says(browser, "Saved ")


def click(browser: Browser, selector: str, dx: int = 0, dy: int = 0) -> None:
    """Click with the mouse at a pixel offset from the centre of an element."""
    from selenium.webdriver.common.action_chains import ActionChains

    element = find(browser, selector)[0]
    if element.tag_name == "path":
        # The centre of a curve's bounding box need not be on the curve.
        dx, dy = browser.execute_script(
            """const [path] = arguments, box = path.getBoundingClientRect();
            const { x, y } = path.getPointAtLength(path.getTotalLength() / 2).matrixTransform(path.getScreenCTM());
            return [x - box.x - box.width / 2, y - box.y - box.height / 2].map(Math.round);""",
            element,
        )
    ActionChains(browser).move_to_element_with_offset(element, dx, dy).click().perform()


def mode(browser: Browser, name: str) -> None:
    find(browser, f"#studio [name=mode][value={name}]")[0].click()


def says(browser: Browser, words: str) -> None:
    try:
        until(lambda: words in text(browser, "#says"))
    except TimeoutError:
        pytest.fail(f"it says {text(browser, '#says')!r}, and not {words!r}")


def fill(browser: Browser, form: str, **values: Any) -> None:
    adding = find(browser, "#adding")[0]
    if adding.get_attribute("open") is None:
        find(browser, "#adding summary")[0].click()
    for name, value in values.items():
        node = find(browser, f"#{form} [name={name}]")[0]
        if node.tag_name == "select":
            from selenium.webdriver.support.ui import Select

            chosen_options = value if isinstance(value, list) else [value]
            for option in chosen_options:
                Select(node).select_by_visible_text(option)
        else:
            node.send_keys(value)
    find(browser, f"#{form} button[type=submit]")[0].click()


def details(browser: Browser, words: str) -> None:
    next(button for button in find(browser, "#detail button") if button.text == words).click()


def press_first(browser: Browser, selector: str, words: str) -> None:
    """Press the first button with this label. Wait for it, because tables are filled after they open."""
    until(lambda: any(element.text == words for element in find(browser, selector)))
    next(element for element in find(browser, selector) if element.text == words).click()


def value(browser: Browser, selector: str) -> Any:
    return find(browser, selector)[0].get_property("value")


def put(browser: Browser, selector: str, words: str) -> None:
    node = find(browser, selector)[0]
    node.clear()
    node.send_keys(words)

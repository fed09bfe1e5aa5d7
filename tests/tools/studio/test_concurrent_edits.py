"""Test in a browser that the studio loses no edit to a slow answer, a reload, another tab or the disk."""

import re
import tempfile
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from tests.support.budget import SCALE
from tests.tools.studio.pages import click, details, fill, put, save, says, settle, tabs, type_over, value
from tests.tools.view.browsers import find, text, until

pytestmark = pytest.mark.slow

TEXT = """\
momlint: 1
routing: {protocol: relay}
brokers:
  a: {site: rome, tags: [a0]}
  b: {tags: [b0]}
links:
  - {from: a, to: b}
subscriptions:
  - {at: b, filter: x}
  - {at: b, filter: y}
  - {at: b, filter: z}
# end
"""
WITH_C = TEXT.replace("links:", "  c:\nlinks:")


@pytest.fixture
def file(tmp_path):
    file = tmp_path / "topology.yaml"
    file.write_text(TEXT)
    return file


def hold(browser):
    browser.execute_script("gate.holds = true")


def release(browser):
    browser.execute_script("gate.release()")
    settle(browser)


def change_broker_a(browser):
    click(browser, '[data-broker="0"] rect')
    details(browser, "Change broker")


def test_typing_while_a_form_is_checked_keeps_both_edits(browser, file):
    with tabs(browser, file):
        hold(browser)
        fill(browser, "add-broker", name="c")
        settle(browser)
        type_over(browser, "# end", "# typed")
        release(browser)
        assert value(browser, "#text-area") == WITH_C.replace("# end", "# typed")
        # The caret stays behind the typed word, although a line has been added above it.
        browser.execute_script("document.getElementById('text-area').focus()")
        browser.switch_to.active_element.send_keys(" on")
        save(browser)
    assert file.read_text() == WITH_C.replace("# end", "# typed on")


def test_an_open_form_writes_only_its_touched_fields(browser, file):
    with tabs(browser, file):
        change_broker_a(browser)
        put(browser, "#add-broker [name=address]", "a.example")
        type_over(browser, "rome", "oslo")
        settle(browser)
        assert value(browser, "#add-broker [name=site]") == "oslo"
        # The page learns of this change only when the server refuses its revision.
        file.write_text(TEXT.replace("# end", "# disk"))
        fill(browser, "add-broker")
        says(browser, "Broker a changed.")
        save(browser)
    wanted = TEXT.replace("rome, tags: [a0]", "oslo, tags: [a0], address: a.example")
    assert file.read_text() == wanted.replace("# end", "# disk")


def test_a_form_asks_before_it_replaces_a_newer_value(browser, file):
    with tabs(browser, file):
        change_broker_a(browser)
        put(browser, "#add-broker [name=site]", "bern")
        type_over(browser, "rome", "oslo")
        fill(browser, "add-broker")
        until(lambda: 'changed this to "oslo"' in text(browser, "#add-broker .refusal"))
        assert "oslo" in value(browser, "#text-area")
        fill(browser, "add-broker")
        save(browser)
    assert file.read_text() == TEXT.replace("rome", "bern")


@pytest.mark.parametrize("is_answer_slow", [True, False])
@pytest.mark.sample(1)
def test_a_double_click_removes_one_subscription(browser, file, is_answer_slow):
    """After a fast answer, the second click hits the button of the next subscription."""
    with tabs(browser, file):
        browser.execute_script("gate.holds = arguments[0]", is_answer_slow)
        script = """const button = document.querySelector("#declared .danger");
            button.scrollIntoView({block: "center"});
            const { x, y } = button.getBoundingClientRect();
            return [x + 20, y + 10];"""
        x, y = browser.execute_script(script)
        for count in (1, 2):
            for kind in ("mousePressed", "mouseReleased"):
                event = {"type": kind, "x": x, "y": y, "button": "left", "clickCount": count}
                browser.execute_cdp_cmd("Input.dispatchMouseEvent", event)
            settle(browser)
        release(browser)
        save(browser)
    assert file.read_text() == TEXT.replace("  - {at: b, filter: x}\n", "")


def test_a_reload_keeps_typed_text(browser, file):
    with tabs(browser, file):
        hold(browser)
        type_over(browser, "# end", "# sent")
        settle(browser)
        type_over(browser, "# sent", "# sent, and more")
        browser.refresh()
        settle(browser)
        assert value(browser, "#text-area") == TEXT.replace("# end", "# sent, and more")
        save(browser)
    assert file.read_text() == TEXT.replace("# end", "# sent, and more")


def test_an_edit_in_a_second_tab_keeps_typed_text(browser, file):
    with tabs(browser, file, 2) as (first, second):
        browser.switch_to.window(first)
        hold(browser)
        type_over(browser, "# end", "# one")
        settle(browser)
        type_over(browser, "# one", "# one, two")
        browser.switch_to.window(second)
        fill(browser, "add-broker", name="c")
        says(browser, "Broker c added.")
        browser.switch_to.window(first)
        release(browser)
        save(browser)
        browser.switch_to.window(second)
        until(lambda: "# one, two" in value(browser, "#text-area"))
    assert file.read_text() == WITH_C.replace("# end", "# one, two")


def test_the_page_follows_the_disk(browser, file):
    with tabs(browser, file):
        file.write_text(TEXT.replace("to: b", "to: d"))
        until(lambda: "MOM104" in text(browser, "#findings"))
        file.write_text(WITH_C)
        browser.refresh()
        assert "MOM104" not in text(browser, "#findings")
        assert value(browser, "#text-area") == WITH_C
        assert not find(browser, "#save")[0].is_enabled()


@pytest.mark.parametrize(("button", "site"), [("keep", "oslo"), ("take", "bern")])
def test_a_conflict_with_the_disk_offers_both_versions(browser, file, button, site):
    with tabs(browser, file):
        type_over(browser, "rome", "oslo")
        type_over(browser, "# end", "# typed")
        settle(browser)
        on_disk = TEXT.replace("rome", "bern").replace("filter: y", "filter: w")
        file.write_text(on_disk)
        find(browser, "#save")[0].click()
        says(browser, "choose one")
        assert re.findall("site: (\\w+)", text(browser, "#conflicts pre")) == ["oslo", "bern"]
        assert file.read_text() == on_disk
        find(browser, f"#conflicts .{button}")[0].click()
        save(browser)
    assert file.read_text() == on_disk.replace("bern", site).replace("# end", "# typed")


def marks(words):
    return set(re.findall(r"m\d+", words))


class Interleaving:
    """Two tabs and an editor. Each edit writes a mark of its own, so the saved file shows which edits it has."""

    def __init__(self, browser, file):
        self.browser, self.file = browser, file
        self.confirmed, self.dropped = set(), set()

    def run(self, script, *arguments):
        return self.browser.execute_script(script, *arguments)

    def add(self, mark, _):
        self.run(
            """const form = document.getElementById("add-interest");
            form.elements.filter.value = arguments[0];
            form.requestSubmit();""",
            mark,
        )

    def open(self, mark, broker):
        self.run(
            """const [mark, index] = arguments, { tags } = document.getElementById("add-broker").elements;
            momlint.elementNodes("broker", index)[0].click();
            tags.value += `, ${mark}`;""",
            mark,
            "ab".index(broker),
        )

    def submit(self, *_):
        self.run("document.querySelector('#add-broker.changing')?.requestSubmit()")

    def type_tag(self, mark, broker):
        type_over(self.browser, f"[{broker}0", f"[{broker}0, {mark}")
        self.confirmed.add(mark)

    def type_line(self, mark, _):
        type_over(self.browser, "# end", f"  - {{at: b, filter: {mark}}}\n# end")
        self.confirmed.add(mark)

    def edit_disk(self, mark, broker):
        old, new = ("[a0", f"[a0, {mark}") if broker == "a" else ("links:", f"# {mark}\nlinks:")
        draft = self.file.with_suffix(".tmp")
        draft.write_text(self.file.read_text().replace(old, new))
        draft.replace(self.file)
        self.confirmed.add(mark)

    def hold(self, *_):
        hold(self.browser)

    def release(self, *_):
        release(self.browser)
        self.confirmed |= marks(str(self.run("return gate.confirmed")))

    def reload(self, *_):
        self.confirmed |= marks(str(self.run("return gate.confirmed")))
        self.browser.refresh()

    def save(self, *_):
        self.run("document.getElementById('save').click()")
        settle(self.browser)

    def choose(self, _, broker):
        """Press a button of the first conflict, and record the marks that only its other side shows."""
        script = """const conflict = document.querySelector(".conflict");
            const side = (number) => [...conflict?.querySelectorAll(`.sides > :nth-child(${number})`) || []];
            conflict?.querySelector(arguments[0] ? ".take" : ".keep").click();
            return [1, 2].map((number) => side(number).map((node) => node.textContent).join(" "));"""
        takes_offered = broker == "a"
        current, offered = map(marks, self.run(script, takes_offered))
        self.dropped |= current - offered if takes_offered else offered - current


ACTIONS = ["add", "open", "submit", "type_tag", "type_line", "edit_disk", "hold", "release", "reload", "save", "choose"]
STEPS = st.tuples(st.sampled_from(ACTIONS), st.integers(0, 1), st.sampled_from("ab"))


@settings(max_examples=4 * SCALE, deadline=None, phases=[Phase.explicit, Phase.generate], database=None)
@given(st.lists(STEPS, min_size=20, max_size=30))
@example([(action, number % 2, "a") for number, action in enumerate(ACTIONS * 2)])
@pytest.mark.release
def test_each_confirmed_edit_is_saved_unless_the_user_drops_it(browser, steps):
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "topology.yaml")
        file.write_text(TEXT)
        user = Interleaving(browser, file)
        with tabs(browser, file, 2) as handles:
            for number, (action, tab, broker) in enumerate(steps):
                browser.switch_to.window(handles[tab])
                getattr(user, action)(f"m{number}", broker)
            for handle in handles:
                browser.switch_to.window(handle)
                user.release()
            browser.refresh()
            while find(browser, ".conflict"):
                user.choose("", "b")
                settle(browser)
            user.save()
        assert user.confirmed - user.dropped <= marks(file.read_text())

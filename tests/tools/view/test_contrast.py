"""Test the colour contrast of both themes against WCAG 2.2: 4.5 for text and 3 for graphics."""

from __future__ import annotations

import re

import pytest

from tests.support.paths import CHECKOUT

STYLES = (CHECKOUT / "templates" / "web" / "view.css").read_text()
TEXT = [
    *(("ink", background) for background in ("paper", "sheet", "broker", "on", "mark", "ok", "moved", "cut", "many")),
    *(("ink", background) for background in ("note-soft", "error-soft")),
    *(("faint", background) for background in ("paper", "sheet", "on", "broker", "error-soft")),
    ("error", "sheet"),
    ("error", "on"),
    ("error", "error-soft"),
    ("warning", "warning-soft"),
    ("note", "note-soft"),
    ("accent", "sheet"),
    ("white", "lost"),
    ("white", "endless"),
]
GRAPHICS = [
    *(("stroke", background) for background in ("paper", "sheet")),
    *(("edge", background) for background in ("paper", "broker")),
    *(("accent", background) for background in ("paper", "sheet", "on")),
    *(("error", background) for background in ("paper", "error-soft")),
    *(("note", background) for background in ("paper", "note-soft", "broker")),
    ("warning", "sheet"),
    ("lost", "sheet"),
]


def themes() -> list[dict[str, str]]:
    """Return the light and dark palettes. Check that both definitions of the dark palette agree."""
    blocks = re.findall(r":root[^{]*\{([^}]*)\}", STYLES)
    light, *dark = [{"white": "#ffffff", **dict(re.findall(r"--([a-z-]+): (#[0-9a-f]{6})", block))} for block in blocks]
    assert len(dark) == 2
    assert dark[0] == dark[1]
    return [light, dark[0]]


def luminance(colour: str) -> float:
    parts = [int(colour[at : at + 2], 16) / 255 for at in (1, 3, 5)]
    red, green, blue = (
        channel / 12.92 if channel <= 0.04045 else ((channel + 0.055) / 1.055) ** 2.4 for channel in parts
    )
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def contrast(foreground: str, other: str) -> float:
    dark, light = sorted((luminance(foreground), luminance(other)))
    return (light + 0.05) / (dark + 0.05)


def test_the_formula_is_that_of_the_standard() -> None:
    assert contrast("#000000", "#ffffff") == pytest.approx(21)
    # The lightest grey that is allowed on white, according to WebAIM.
    assert contrast("#767676", "#ffffff") == pytest.approx(4.54, abs=0.005)


@pytest.mark.parametrize("theme", [0, 1], ids=["light", "dark"])
def test_text_and_graphics_have_enough_contrast(theme: int) -> None:
    colours = themes()[theme]
    found = {
        (foreground, other, least): round(ratio, 2)
        for pairs, least in ((TEXT, 4.5), (GRAPHICS, 3.0))
        for foreground, other in pairs
        if (ratio := contrast(colours[foreground], colours[other])) < least
    }
    assert found == {}

"""The classified settings of every product, and broker versions."""

import runpy
import tomllib

import pytest

from momlint.base.versions import image_version
from momlint.readers.products.registry import PRODUCTS
from momlint.readers.products.support import STATUSES
from tests.support.paths import CHECKOUT


@pytest.mark.parametrize("kind", PRODUCTS)
def test_each_setting_has_one_status(kind):
    sections = tomllib.loads((CHECKOUT / f"momlint/readers/products/support/{kind}.toml").read_text(encoding="utf-8"))[
        "sections"
    ]
    for lists in sections.values():
        assert set(lists) <= set(STATUSES)
        names = [name for allow_list in lists.values() for name in allow_list]
        assert sorted(names) == sorted(set(names))


def test_the_support_page_is_current():
    script = runpy.run_path(str(CHECKOUT / "scripts/generate/write_support_page.py"))
    assert script["PAGE"].read_text(encoding="utf-8") == script["page"](), "run scripts/generate/write_support_page.py"


@pytest.mark.parametrize(
    ("image", "is_3_13", "is_4"),
    [
        ("rabbitmq:3.9.2-management", False, False),
        ("registry.example:5000/rabbitmq:3@sha256:00", True, False),
        ("rabbitmq:4.0", True, True),
        ("rabbitmq:latest", True, True),
        ("our-rabbitmq:1.0", True, True),
    ],
)
def test_versions_in_image_tags(image, is_3_13, is_4):
    version = image_version(image, "rabbitmq")
    assert (version.at_least(3, 13), version.at_least(4)) == (is_3_13, is_4)

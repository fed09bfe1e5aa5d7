"""Decides whether a framework takes a name for a key. The rest of momlint compares names without any separator."""

from __future__ import annotations

import re

from momlint.readers.products.applications.frameworks.table import Framework
from momlint.readers.products.applications.settings import ClientSetting


def spells(setting: ClientSetting, key: str, framework: Framework) -> bool:
    """Return whether a setting binds to a dotted key that has the same letters."""
    name, key, is_variable = setting.name.lower(), key.lower().removeprefix("--"), not setting.document
    if separator := framework.section_separator:
        sections = (name.replace(separator, ":") if is_variable else name).split(":")
        is_dotted = len(sections) == 1 and "." in name
        return ".".join(sections) == key.replace(":", ".") and not is_dotted
    # Hyphens and underscores inside a section do not count. In a variable, they may also separate sections.
    if re.sub("[-_ ]", "", re.sub(r"\.+", ".", name).strip(".")) == key.replace("-", ""):
        return True
    dotted = re.sub("[-_.]+", ".", name).strip(".")
    return is_variable and dotted in (key.replace("-", ""), key.replace("-", "."))

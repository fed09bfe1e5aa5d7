"""Removes the bridges, diverts and cluster connections that Artemis does not deploy because their name is taken.

Queues and diverts share one namespace, and the broker deploys the queues first.
"""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.template_variables import unknown_names


def remove_name_clashes(config: ArtemisConfig, core: XmlElement) -> None:
    """Report each element whose name is taken, and remove it from `core`."""
    declaring = (section for section in core.children if section.name in ("addresses", "queues"))
    queues = (queue.attributes.get("name") for section in declaring for queue in section.all("queue"))
    # The names in use, by section and element.
    taken: dict[tuple[str, str], dict[str, Token]] = {
        ("diverts", "divert"): {name.text: name for name in queues if name},
        ("bridges", "bridge"): {},
        ("cluster-connections", "cluster-connection"): {},
    }
    for section in core.children:
        for element in [*section.children]:
            names, name = taken.get((section.name, element.name)), element.attributes.get("name")
            # A clash is certain only for a known name in a configuration that is fully read.
            if names is None or name is None or config.partial or unknown_names(name.text):
                continue
            first = names.setdefault(name.text, name)
            if first is not name:
                section.children[:] = [child for child in section.children if child is not element]
                message = phrase("name-taken", element=element.name, name=name.text[:80])
                related = (config.broker.related(first.at, "the same name"),)
                config.broker.report("MOM805", name.at, message, "rename it", label="never used", related=related)

"""Reports misplaced elements, and the broker-wide settings that can affect routing and are not modelled."""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.extensions import is_observer
from momlint.readers.products.support import support_of
from momlint.readers.products.xml_syntax import XmlElement

#: The elements for which the support table lists every child that a release allows, by the name of their parent.
_COMPLETE: Final = {"cluster-connections": "cluster-connection", "bridges": "bridge", "diverts": "divert"}


def remove_misplaced(config: ArtemisConfig, core: XmlElement) -> None:
    """Report and remove known settings in the wrong element. `FileDeploymentManager` validates `core` at start-up."""
    support = support_of("artemis")
    if config.partial or config.context.version.numbers[:2] > parse_version(support.current, "").numbers:
        return  # Unread text may change the nesting, and a newer schema may allow more.
    known = {name for section in support.sections.values() for name in section} - {"include"}  # May be an XInclude.
    links = (child for part in core.children for child in part.children if child.name == _COMPLETE.get(part.name))
    for link in links:
        misplaced = known.difference(support.sections[link.name])
        for name, at in {child.name: child.at for child in link.children if child.name in misplaced}.items():
            message = phrase("element-not-allowed", name=name, link=link.name)
            config.broker.report("MOM813", at, message, "move or remove this element", label="not allowed here")
        link.children = [child for child in link.children if child.name not in misplaced]


def check_settings(config: ArtemisConfig, core: XmlElement) -> None:
    """Report MOM816 for each unmodelled setting that is in effect, and MOM814 for an unknown section."""
    support, broker = support_of("artemis"), config.broker
    for element in core.children:
        if (
            _in_effect(element)
            and not support.check(broker, "core", element.name, element.at)
            and _is_section(config, element)
        ):
            config.unknown_setting(element.name, element.at, "`core`")
    for section in core.all("wildcard-addresses"):
        for element in filter(_in_effect, section.children):
            support.check(broker, "wildcard-addresses", element.name, element.at)
    bridged = {name.text.text for name in core.all("queue-name") if name.text}
    for queue in core.all("queue"):
        enabled = queue.attributes.get("enabled")
        if enabled is not None and enabled.text.lower() not in config.true:
            support.check(broker, "queue", "enabled", enabled.at)
        if queue.attribute("max-consumers").text == "0" and queue.attribute("name").text in bridged:
            support.check(broker, "queue", "max-consumers", queue.attribute("max-consumers").at)


def _in_effect(element: XmlElement) -> bool:
    """Return whether a list has a member, or a switch that defaults to true is off."""
    if element.name == "security-settings":
        return False  # `refusals` reports the settings that concern a link.
    if element.text is not None:
        return element.text.text.lower() not in ArtemisConfig.true
    return not all(map(is_observer, element.children))


def _is_section(config: ArtemisConfig, element: XmlElement) -> bool:
    """Return whether an unknown element could hold links. Partly read input is already reported."""
    return bool(element.children) and not config.partial

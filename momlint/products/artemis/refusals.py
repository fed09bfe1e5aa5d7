"""Reports the permissions and routing types that can stop a link. momlint does not read users and their roles."""

from __future__ import annotations

from momlint.network.locations import Token
from momlint.network.model import Route
from momlint.products.amqp_keys import TooMany, meet, words_of
from momlint.products.artemis.config import Config
from momlint.products.artemis.ends import Brokers
from momlint.products.xml_syntax import Element


def read_permissions(config: Config, core: Element) -> None:
    """Record the security settings that withdraw `send` or `consume` from a role that has it for other addresses."""
    enabled = core.value("security-enabled")
    if enabled is not None and enabled.text.lower() in config.false:
        return
    settings = {one.attributes["match"]: one for one in core.all("security-setting") if "match" in one.attributes}
    general = next((one for match, one in settings.items() if match.text == config.wildcards.any_words), None)
    for match, setting in settings.items():
        for action in () if match.text.startswith("activemq.") else ("send", "consume"):
            if general is not None and _roles(general, action) - _roles(setting, action):
                config.server.restricted.append((action, Token(config.standard(match.text), match.at)))


def _roles(setting: Element, action: str) -> set[str]:
    given = ({key: value.text for key, value in one.attributes.items()} for one in setting.all("permission"))
    return {role.strip() for one in given if one.get("type") == action for role in one.get("roles", "").split(",")}


def report_refusals(brokers: Brokers) -> None:
    """Report MOM816 where the remote broker may refuse a link's messages. Call this before adding cluster links."""
    for native, server in brokers:
        for link in native.links:
            remote = brokers.remote(native, link)
            for action, match in brokers.server(remote).restricted if remote != native.id else ():
                if link.outward == (action == "send") and _may_carry(link, match.text):
                    brokers.network.may_block(link)
                    brokers.files[remote].incomplete(
                        match.at,
                        f"this security setting may deny `{action}` to a link of `{brokers.name(native.id)}`",
                        "make sure that the link's user has one of these roles, and then suppress this note",
                        is_filter=True,
                    )
        for link, given in server.routing_types:
            target, address = brokers.server(brokers.remote(native, link)), link.passes[0].add or link.passes[0].filter
            if given.text == "MULTICAST" and address in target.anycast:
                message = f"`{address[:80]}` is an anycast address, so its queues may not receive multicast messages"
                native.incomplete(given.at, message, "set `routing-type` to ANYCAST")


def _may_carry(link: Route, pattern: str) -> bool:
    carried = [one for one in link.passes if not one.denied]
    names = (one.add + one.filter.removeprefix(one.strip) if link.outward else one.filter for one in carried)
    try:
        return meet(map(words_of, names), [words_of(pattern)])
    except TooMany:
        return True

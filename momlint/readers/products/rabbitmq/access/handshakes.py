"""States what a RabbitMQ node demands in the AMQP handshake: a large enough frame, and a login mechanism."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.model.network.hop_facts import Feature, FeatureNeed, Prerequisite, RefusalWording
from momlint.model.network.model import Listener
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig, written_value
from momlint.source.origin import Sourced

#: The smallest ``frame_max`` in bytes that a node accepts, before 4.1 and from 4.1. A value of 0 means no limit.
_OLD_MINIMUM: Final = 4096
_MINIMUM: Final = 8192
_SMALL_FRAMES: Final = {size: f"a `frame_max` below {size}" for size in (_OLD_MINIMUM, _MINIMUM)}
_RAISE: Final = f"remove `frame_max`, or set it to at least {_MINIMUM}"


def frame_features(broker: BrokerBuilder, config: NodeConfig) -> dict[str, Feature]:
    """Return the frame sizes that a node accepts. With too small a limit of its own, it refuses all AMQP 0-9-1."""
    features = {name: Feature(_accepts(config, size - 1)) for size, name in _SMALL_FRAMES.items()}
    if _is_own_limit_usable(config) is False:
        wording = RefusalWording(phrase("own-frame-max-too-small"), f"at that broker, {_RAISE}")
        features["amqp091"] = Feature(is_offered=False, at=broker.at(config.settings["frame_max"]), wording=wording)
    return features


def frame_needs(frame_max: str) -> tuple[FeatureNeed, ...]:
    """Return what an AMQP 0-9-1 connection needs from a node, given the ``frame_max`` in its URI."""
    size = _size(frame_max)
    for minimum, name in _SMALL_FRAMES.items():
        if size and size < minimum:
            wording = RefusalWording(phrase("frame-max-too-small", size=size), f"in the URI, {_RAISE}")
            return (FeatureNeed(name, Condition.CONNECT, wording),)
    return ()


def with_mechanisms(broker: BrokerBuilder, config: NodeConfig, listener: Listener) -> Listener:
    """Return an AMQP listener with its SASL mechanisms, if they are known and lack ``PLAIN``."""
    stated = _mechanisms(config)
    if not _may_lack_plain(config) or not _are_mechanisms_known(config):
        return listener
    mechanisms = dict.fromkeys(setting.value for setting in stated)
    return listener._replace(mechanisms=mechanisms, mechanisms_at=broker.at(stated[0]))


def handshake_assumptions(broker: BrokerBuilder, config: NodeConfig) -> Iterator[Prerequisite]:
    """Yield an assumption for a frame size or a list of mechanisms that may refuse connections, but is not known to."""
    service = config.container.service
    if _is_own_limit_usable(config) is None:
        at = broker.at(config.settings.get("frame_max") or service)
        yield Prerequisite(at, "the node's `frame_max` is large enough", None, condition=Condition.CONNECT)
    if config.erlang_sets("auth_mechanisms") or (_may_lack_plain(config) and not _are_mechanisms_known(config)):
        at = broker.at(next(iter(_mechanisms(config)), service))
        yield Prerequisite(at, "the node's `auth_mechanisms` admit a password", None, condition=Condition.LOGIN)


def _size(text: str) -> int | None:
    return int(text) if re.fullmatch("[0-9]{1,12}", text) else None


def _accepts(config: NodeConfig, size: int) -> bool | None:
    """Return whether a node's release accepts frames of this size, or None if that depends on a hidden release."""
    if size == 0 or size >= _MINIMUM:
        return True
    if size < _OLD_MINIMUM:
        return False
    version = config.startup.context.version
    if not version.numbers and not (config.distribution == "official" and config.has_plain_entrypoint):
        return None
    return not version.at_least(4, 1)


def _is_own_limit_usable(config: NodeConfig) -> bool | None:
    setting = config.settings.get("frame_max")
    if config.erlang_sets(r"\bframe_max"):
        return None
    if setting is None:
        return True
    size = _size(written_value(setting) or "")
    is_usable = None if size is None else _accepts(config, size)
    return None if is_usable is False and not config.is_exhaustive else is_usable


def _mechanisms(config: NodeConfig) -> list[Sourced]:
    return [setting for key, setting in config.settings.items() if key.startswith("auth_mechanisms.")]


def _may_lack_plain(config: NodeConfig) -> bool:
    """Return whether the settings replace the default mechanisms, and do not name ``PLAIN``."""
    names = [setting.value for setting in _mechanisms(config)]
    return bool(names) and "PLAIN" not in names


def _are_mechanisms_known(config: NodeConfig) -> bool:
    are_written = all(re.fullmatch(r"[\w-]+", written_value(setting) or "") for setting in _mechanisms(config))
    return are_written and config.is_exhaustive and not config.erlang_sets("auth_mechanisms")

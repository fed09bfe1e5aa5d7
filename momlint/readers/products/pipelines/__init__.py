"""Reads the pipelines of Redpanda Connect, Benthos and Bento as links between brokers.

A terminal is one topic, queue or address of an input or output. A flow leads from one input terminal to one output
terminal. This module registers the product. Start with `model`, then `reader`, which builds the flows, and `transfers`,
which attaches them to brokers.
"""

from typing import Final

from momlint.model.network.protocols import Family
from momlint.readers.products.product import Product, has

BROKER_KEY: Final = r"(?:mqtt|nats\w*|amqp_\w+|kafka\w*|redpanda\w*)"
#: A broker protocol inside the `input` or `output` block of a pipeline. Group 1 must be the block's indentation.
BROKER_END: Final = (
    r"(?:_resources)?:(?:.*\n(?>(?:\1[ -].*| *)\n){0,200}?\1[ -]++|.{0,200}?[{,] *)"
    rf"{BROKER_KEY}: *(?:$|[{{&*])"
)


def _detect(data: bytes) -> bool:
    """Return whether a file is a pipeline that both consumes from a broker and publishes to one."""
    if b"input" not in data or b"output" not in data or not has(data, rb"(?:^|\r|\xbf)input(?:_resources)?:"):
        return False
    data = data.removeprefix(b"\xef\xbb\xbf").replace(b"\r\n", b"\n").replace(b"\r", b"\n")
    code = b"\n".join(line.partition(b"#")[0].rstrip() for line in data.split(b"\n"))
    return all(has(code, f"^(){side}{BROKER_END}".encode()) for side in ("input", "output"))


# A pipeline has no topics of its own. Kafka's syntax is the one that a topology never prefers.
_FAMILY = Family(
    "pipelines",
    "kafka",
    {},
    accepts_mqtt=False,
    is_client=True,
    transfers=f"{__name__}.transfers:transfers",
    review=f"{__name__}.unknown_topics:review",
)
REDPANDA_CONNECT = Product(
    kind="redpanda-connect",
    title="Redpanda Connect",
    family=_FAMILY,
    names=(),
    suffixes=(".yaml", ".yml"),
    detect=_detect,
    read=f"{__name__}.reader:read",
    launch=f"{__name__}.launch:launch",
    packaging=f"{__name__}.packaging:PACKAGING",
)

"""Static shovels that form a loop."""

from tests.readers.products.rabbitmq.scenarios import (
    STATIC,
)

LOOPING = STATIC.replace('<<>>}, {routing_key, <<"static">>}', '<<"amq.topic">>}')

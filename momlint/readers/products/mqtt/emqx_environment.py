"""Converts the ``EMQX_*`` variables of a container to the highest layer of EMQX's configuration."""

from __future__ import annotations

import re
from collections.abc import Mapping

from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.settings import add_text
from momlint.source.generated import TextBuilder
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

#: The variables that define links. A number in the name selects a list item, which is not supported.
SUPPORTED = r"EMQX_(?!.*__[0-9]+(?:__|$))(?:BRIDGES|CONNECTORS|ACTIONS|SOURCES|RULE_ENGINE)(?:__[\w-]+)?$"


def with_upper_case_names(container: Container) -> Container:
    """Return a container of EMQX 5 or later with one spelling for the variables of its settings.

    The prefix ``EMQX_`` must be in upper case. EMQX converts the rest to lower case, and applies the variables in the
    order of their names. A name without ``__`` stays as it is, because a start script may read it.
    """
    environment = dict(container.environment)
    for name in sorted(container.environment):
        if name.startswith("EMQX_") and "__" in name and not name.isupper():
            environment[name.upper()] = environment.pop(name)
    return container._replace(environment=environment)


def add_environment(broker: BrokerBuilder, environment: Mapping[str, Sourced]) -> int | None:
    """Add the supported variables to `broker` as HOCON. Return the text's number, or None if there are none."""
    names = (name for name in sorted(environment) if re.match(SUPPORTED, name) and not name.endswith("PASSWORD"))
    values = {name: Scalar.of(environment[name]) for name in names if environment[name].value}
    if not values:
        return None
    builder = TextBuilder(next(iter(values.values())))
    for name, value in values.items():
        builder.add(name.removeprefix("EMQX_").lower().replace("__", ".") + " = ", value)
        if value.value.lstrip().startswith(("[", "{", '"')):
            builder.add(value.value)
        else:
            builder.add_json(value._replace(plain=True))
        builder.add("\n")
    name = f"{broker.id}/environment.hocon"
    file, broker.origins[name] = builder.build(name)
    return add_text(broker, file)

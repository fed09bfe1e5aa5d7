"""Defines the question that the resolver gets, and its answer."""

from __future__ import annotations

import enum
from collections.abc import Sequence
from typing import Generic, NamedTuple, TypeVar

from momlint.model.network.addresses import Address
from momlint.model.network.peers import Resolution
from momlint.readers.inputs.addresses.endpoints import NetworkEnd

Source_co = TypeVar("Source_co", bound=NetworkEnd, covariant=True)


class Purpose(enum.Enum):
    """Why a connection is opened."""

    LINK = enum.auto()
    CLIENT = enum.auto()
    SETUP = enum.auto()


class Dial(NamedTuple, Generic[Source_co]):
    """A connection that `source` opens. Only a client states a `protocol`: a link has that of its broker."""

    source: Source_co
    address: Address
    purpose: Purpose
    protocol: str = ""
    #: Whether the address is in a broker's settings, and not in those of an application.
    is_learnt: bool = False


class Answer(NamedTuple):
    """What a dial leads to. `host` is the host name after all aliases.

    For a set-up, `ends` are the services at the address. For a client, they are brokers of one project: those at the
    address, or those that it may mean if the resolution has no targets.
    """

    resolution: Resolution
    host: str
    ends: Sequence[NetworkEnd] = ()

"""The facts from which `momlint.readers.checks.hops` decides whether a link starts, connects, logs in and is accepted.

Products and packaging formats state these facts, and check none of them. None always means that the repository does not
show the value, which makes a condition an assumption.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Related
from momlint.findings.verdict import Condition
from momlint.model.network.addresses import Address
from momlint.model.network.locations import At
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials

#: The mechanism of a connection that uses SASL but names no mechanism.
ANY_MECHANISM = "*"
#: The `Feature` of a broker that may advertise the host name of its own container.
OWN_HOST_NAME = "a host name that other containers can resolve"


class Mismatch(enum.StrEnum):
    """A way in which a connection contradicts the listener that it reaches."""

    #: The broker has no listener of its own, and its default one is bound to loopback.
    DEFAULT_LOOPBACK = enum.auto()
    OTHER_SERVICE = enum.auto()
    SERVICE_DISABLED = enum.auto()
    TLS_EXPECTED = enum.auto()
    TLS_UNEXPECTED = enum.auto()
    CERTIFICATE_REQUIRED = enum.auto()
    ANONYMOUS = enum.auto()
    NO_USERS = enum.auto()
    UNKNOWN_USER = enum.auto()
    WRONG_PASSWORD = enum.auto()
    USER_OF_OTHER_SERVICE = enum.auto()
    LOCAL_USER = enum.auto()


class RefusalWording(NamedTuple):
    """Describes a refusal in a product's own terms. `fault` is a phrase that follows the name of the refusing broker.

    With `is_message`, the phrase is the whole message. `about` is then the ``broker`` in the finding's data, if any.
    """

    fault: str
    advice: str
    is_message: bool = False
    about: str = ""


class Feature(NamedTuple):
    """Whether a broker or a listener offers something, such as a plugin or a protocol version."""

    is_offered: bool | None
    at: At | None = None
    #: Why the broker refuses the connections of a service, unless the cause is a missing plugin.
    wording: RefusalWording | None = None


class FeatureNeed(NamedTuple):
    """A `Feature` that a connection needs at its remote end. A finding is at `at`, or else at the connection."""

    name: str
    condition: Condition
    wording: RefusalWording
    at: At | None = None


class Connection(NamedTuple):
    """A connection that a broker opens for its links. Without an address, it logs in to `peer` or its own broker.

    It belongs to the routes that list its address, and to those located at `at` or at one of `links`. A finding about
    it is at `at`.
    """

    at: At
    address: Address | None
    #: What it speaks, as in `Listener.services`: ``mqtt``, ``amqp091``, ``openwire`` or ``leafnodes``.
    service: str
    uses_tls: bool | None = None
    #: Whether it starts TLS if the listener asks for that.
    follows_tls: bool = False
    has_certificate: bool | None = None
    #: The logins that it may send. One that the listener admits is enough.
    logins: tuple[Credentials, ...] = (UNKNOWN_CREDENTIALS,)
    needs: tuple[FeatureNeed, ...] = ()
    links: tuple[At, ...] = ()
    #: Replaces the general wording. Share one mapping between the connections of a product.
    wording: Mapping[Mismatch, RefusalWording] = {}
    #: Whether its service and its login are checked even if the host may be a proxy, which passes both on unchanged.
    is_end_to_end: bool = False
    #: Replaces `at` as the location of a refused login.
    login_at: At | None = None
    #: The id of a broker whose address it learns at run time. It then belongs to the routes at `at` to that broker.
    peer: str = ""
    #: The path to the `peer`, if the packaging closes it.
    path: NetworkPath | None = None
    #: Whether no setting mentions TLS. A client library then uses none, unless the application's code enables it.
    omits_tls: bool = False
    #: Whether its protocol works without SASL, and no setting shows that it uses SASL.
    omits_sasl: bool = False
    #: Its SASL mechanism in upper case, or `ANY_MECHANISM`. It is empty if a setting turns SASL off.
    mechanism: str | None = None
    mechanism_at: At | None = None
    #: The mechanisms that it tries if the listener lacks `mechanism`.
    other_mechanisms: tuple[str, ...] = ()
    #: The setting that gives the port, if that is apart from the host.
    port_at: At | None = None


class Prerequisite(NamedTuple):
    """Something that the setting at `at` needs from its own broker, such as a file or a plugin.

    `subject` states the need as a clause: "the container has `/etc/passwd`". `fault` is the message if it is not met.
    `links` locates the routes that need it. Without any, the whole broker needs it.

    A broker meets `Condition.START` only if it has a prerequisite for the whole broker. A product gives it at least
    one, for the loading of its configuration, whenever the repository shows how the broker is started.
    """

    at: At
    subject: str
    is_met: bool | None
    fault: str = ""
    advice: str = ""
    links: tuple[At, ...] = ()
    condition: Condition = Condition.START
    related: tuple[Related, ...] = ()
    #: The ``broker`` in the finding's data, if any.
    about: str = ""
    #: Why the deployment may work although it is not met, as a clause that follows "unless".
    doubt: str = ""
    #: Whether the configuration contradicts itself. The fault is then certain, even if nothing shows how it is started.
    is_contradiction: bool = False
    #: Whether the packaging needs it before it creates the container. No image or script can then supply it.
    precedes_container: bool = False


class MemberAddresses(NamedTuple):
    """The addresses through which a server joins its cluster."""

    #: Those of the cluster's servers that it dials or binds.
    dialled: tuple[Address, ...] = ()
    #: Those at which the other servers reach it.
    advertised: tuple[Address, ...] = ()
    #: Those of a service that is no broker, such as ZooKeeper.
    coordinators: tuple[Address, ...] = ()


class SizeLimit(NamedTuple):
    """The size in bytes of the largest message. `at` locates the setting, or the link whose default applies."""

    size: int
    at: At
    setting: str


class NetworkPath(NamedTuple):
    """What the packaging shows about the network between two containers, such as a NetworkPolicy.

    `reason` is a phrase. It is the message of the finding if the path is closed. `settings` locates what decides it.
    """

    is_open: bool | None
    reason: str
    advice: str = ""
    settings: tuple[Related, ...] = ()
    #: What may open a closed path, as a clause that follows "unless". It is empty if the fault is certain.
    doubt: str = ""
    #: Whether the doubt is that a client's address means a broker outside the files.
    may_be_elsewhere: bool = False


class ContainerNetworks(NamedTuple):
    """The real names of all networks of a Compose service. `setting` locates them."""

    service: str
    names: frozenset[str]
    setting: Related

    def closed_path(self, target: ContainerNetworks) -> NetworkPath | None:
        """Return the closed path to another service, or None if the two share a network."""
        if not self.names.isdisjoint(target.names):
            return None
        advice = "add a network that only these two services join, and keep their other networks"
        if not (self.names and target.names):
            advice = "replace `network_mode: none` with a network that only these two services join"
        reason = phrase("no-shared-network", source=self.service, target=target.service)
        return NetworkPath(is_open=False, reason=reason, advice=advice, settings=(self.setting, target.setting))

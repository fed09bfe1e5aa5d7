"""Builds the records of a whole Kafka cluster that an operator or a chart declares.

`entity_problems` reports the topics and users that a Strimzi cluster does not create, and the users that cannot log in.
These checks run when the cluster has its requests, because other projects may add topics and users.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.drives import nearness
from momlint.base.phrasing import listed, phrase
from momlint.findings import Problem, Related
from momlint.model.facts.settings import KAFKA_SHARE_GROUPS
from momlint.model.facts.stores import Location
from momlint.model.facts.topic_defaults import DEFAULT_KEYS
from momlint.model.network.model import Listener, Node
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.model.acls import is_unknown
from momlint.readers.products.kafka.model.declared import DeclaredCluster, DeclaredListener, EntityOperators
from momlint.readers.products.kafka.model.servers import (
    DEFAULTS,
    KafkaServer,
    ServerProcess,
    stated,
)
from momlint.readers.products.kafka.nodes.listeners import listener_for
from momlint.readers.products.kafka.nodes.setting_checks import check_settings
from momlint.source.values import Scalar, Table, text_at

_KINDS: Final = {"topicOperator": "KafkaTopic", "userOperator": "KafkaUser"}
_USER_LOGINS: Final = ("tls", "scram-sha-512")
#: A finding locates this many users.
_MAX_RELATED: Final = 5

#: The proof of a design may need these.
_OF_SHARE_GROUPS = {setting.name for setting in KAFKA_SHARE_GROUPS if setting}


def launch_declared(broker: BrokerBuilder, cluster: DeclaredCluster, requests: Sequence[ApiRequest]) -> BrokerBuilder:
    """Fill in `broker` from a cluster that an operator or chart declares, and return it.

    The login type of a port is None (unknown) if its listeners disagree.
    """

    def location(scalar: Scalar) -> Location:
        broker.at(scalar.sourced())
        return scalar.source.file, scalar.span

    broker.nodes = [Node("", broker.at(cluster.name.sourced()), cluster.hosts)]
    broker.listeners = [_listener(broker, listener) for listener in cluster.listeners]
    broker.ports_known = cluster.has_all_listeners
    logins: dict[int, str | None] = {}
    for listener in cluster.listeners:
        is_alike = logins.get(listener.port, listener.authentication) == listener.authentication
        logins[listener.port] = listener.authentication if is_alike else None
    modelled = cluster.settings.keys() if cluster.service else DEFAULTS.keys() | DEFAULT_KEYS | _OF_SHARE_GROUPS
    settings = {key: value.sourced() for key, value in cluster.settings.items() if key in modelled}
    for value in settings.values():
        broker.at(value)
    broker.settings = KafkaServer(
        location(cluster.settings_at or cluster.name),
        {key: stated(value, key) for key, value in settings.items()},
        defaults=cluster.defaults if cluster.has_all_settings else None,
        version=cluster.version,
        processes=[ServerProcess(member.name.value, location(member.name), *member[1:]) for member in cluster.members],
        has_all_replicas=cluster.is_size_known,
        is_declared=True,
        is_workload=True,
        uses_zookeeper=cluster.uses_zookeeper,
        volatile_zookeeper=cluster.volatile_zookeeper,
        zookeeper_store=cluster.zookeeper_store,
        requests=requests,
        authoriser=cluster.authoriser,
        logins=logins,
        outer_names={listener.port: listener.outer_names for listener in cluster.listeners},
        alternative_names_at={
            each.port: location(each.alternative_name) for each in cluster.listeners if each.alternative_name
        },
        authority_secrets={each.port: each.authority_secret for each in cluster.listeners if each.authority_secret},
        internal_ports=frozenset(listener.port for listener in cluster.listeners if listener.is_internal),
        has_user_resources=cluster.has_user_resources,
        secret_prefix=cluster.secret_prefix,
        possible=cluster.possible,
        racks=cluster.racks,
        service=cluster.service,
    )
    if cluster.service:  # The reader of an operator checks the settings of each resource.
        check_settings(broker, broker.settings, None)
    if cluster.entity_operators:
        broker.problems += entity_problems(cluster, cluster.entity_operators, requests)
    return broker


def _listener(broker: BrokerBuilder, declared: DeclaredListener) -> Listener:
    at = broker.at(declared.name.sourced())
    login_at = broker.at(declared.authentication_at.sourced()) if declared.authentication_at else None
    listener = listener_for(declared.port, at, declared.uses_tls, declared.authentication)
    return listener._replace(protocol_at=login_at, mechanisms_at=login_at)


def entity_problems(
    cluster: DeclaredCluster, operators: EntityOperators, requests: Sequence[ApiRequest]
) -> Iterator[Problem]:
    """Yield one problem for each cause, at the ``Kafka`` resource."""
    own_files = frozenset(operators.own_files)
    own = [
        request
        for request in requests
        if request.is_certain and (request.at.source.file in own_files or _is_nearest(cluster, operators, request))
    ]
    unserved = {operator: resources for operator in operators.missing if (resources := _of_kind(own, _KINDS[operator]))}
    if unserved:
        ignored = [request for group in unserved.values() for request in group]
        field = "entityOperator" if len(unserved) > 1 else f"entityOperator.{next(iter(unserved))}"
        message = phrase("entity-operator-missing", resources=_names(ignored), cluster=cluster.name.value, field=field)
        entries = " and ".join(f"`{operator}: {{}}`" for operator in unserved)
        advice = f"add {entries} to `spec.entityOperator`; the resources then override any manual changes"
        yield _problem(operators.at, message, advice, ignored)
    users = _of_kind(own, "KafkaUser")
    with_acls = [user for user in users if _has_acls(user)]
    if with_acls and operators.refuses_acls:
        message = phrase("acls-without-authorisation", users=_names(with_acls), cluster=cluster.name.value)
        advice = "remove the users' `authorization`, or enable simple authorisation once every client has its ACLs"
        doubt = "" if cluster.version.at_least(3) else "Strimzi is older than 0.25"
        yield _problem(cluster.name, message, advice, with_acls, doubt)
    yield from _unusable_logins(cluster, users)


def _unusable_logins(cluster: DeclaredCluster, users: Sequence[ApiRequest]) -> Iterator[Problem]:
    """Yield a problem for each type of login that no listener has. It is certain if no client can log in at all."""
    listeners = [listener for listener in cluster.listeners if listener.name != cluster.name]
    offered = {listener.authentication for listener in listeners}
    if not offered or not offered <= {"", "oauth", *_USER_LOGINS}:
        return
    logins = [text_at(user.body, "authentication").removesuffix("-external") for user in users]
    doubt = "" if offered.isdisjoint(("", "oauth", *logins)) else "no client logs in as such a user"
    listener = max(listeners, key=lambda candidate: bool(candidate.authentication))
    for login in _USER_LOGINS:
        unusable = [user for user, stated in zip(users, logins, strict=True) if stated == login]
        if unusable and login not in offered:
            message = phrase("login-fits-no-listener", cluster=cluster.name.value, login=login, users=_names(unusable))
            advice = f"give a listener the `authentication` type `{login}`, or change the type of the users"
            problem = _problem(listener.authentication_at or listener.name, message, advice, unusable, doubt)
            yield replace(problem, related=tuple(map(_login_of, unusable[:_MAX_RELATED])))
    if "tls" in offered and offered <= {"", "tls"}:
        # The operator gives such a user the ACLs of its plain name, and a certificate's principal starts with `CN=`.
        for user, login in zip(users, logins, strict=True):
            if login or not _has_acls(user) or is_unknown(user.at.value):
                continue
            message = phrase("user-without-login", name=user.at.value, cluster=cluster.name.value)
            advice = "add `authentication: {type: tls}`, or `tls-external` for a certificate of your own"
            yield graded(Problem("MOM808", user.at.span, message, advice, file=user.at.source.file), doubt)


def _has_acls(user: ApiRequest) -> bool:
    return isinstance(user.body, Table) and bool(user.body.get("acls"))


def _login_of(user: ApiRequest) -> Related:
    assert isinstance(user.body, Table)
    login = user.body.at["authentication"]
    return Related(login.source.file, login.span, "the user's type of login")


def _is_nearest(cluster: DeclaredCluster, operators: EntityOperators, request: ApiRequest) -> bool:
    """Return whether a resource is nearer to this cluster than to any other of that name."""
    file = request.at.source.file
    return all(nearness(file, other) < nearness(file, cluster.name.source.file) for other in operators.namesake_files)


def _of_kind(requests: Sequence[ApiRequest], kind: str) -> list[ApiRequest]:
    return [request for request in requests if text_at(request.body, "declared_by") == kind]


def _names(requests: Sequence[ApiRequest]) -> str:
    return listed(sorted({request.path[1].value for request in requests}))


def _problem(at: Scalar, message: str, advice: str, requests: Sequence[ApiRequest], doubt: str = "") -> Problem:
    first = requests[0].at
    related = Related(first.source.file, first.span, "declared here")
    return graded(Problem("MOM808", at.span, message, advice, (related,), file=at.source.file), doubt)

"""Translates Strimzi's ``KafkaTopic``, ``KafkaUser`` and ``KafkaAccess`` resources to requests."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, unknown
from momlint.readers.products.kafka.model.declared import SECRETS, USERS, DeclaredTopic, topic_request, unread_configs
from momlint.readers.products.kafka.packaging.strimzi_fields import annotation, paused_by, settings_in, stated
from momlint.source.values import Scalar, table_at, text_at


def topic_requests(resources: Sequence[KubernetesObject]) -> Iterator[ApiRequest]:
    """Yield the calls of the Topic Operator. Of several resources for one topic it applies only the oldest."""
    uses = Counter(_topic_name(resource).value for resource in resources if is_applied(resource))
    for resource in resources:
        spec, name = table_at(resource.body, "spec"), _topic_name(resource)
        configs, annotations = settings_in(spec), table_at(resource.body, "metadata", "annotations")
        if configs is None:
            configs = unread_configs(unknown(spec.at["config"], "config"))
        topic = DeclaredTopic(
            name,
            stated(spec, "partitions"),
            stated(spec, "replicas"),
            configs=configs,
            declared_by=name.with_value(resource.kind),
            retired_by=annotations.at["strimzi.io/managed"] if annotation(resource, "managed") == "false" else None,
            paused_by=paused_by(resource),
        )
        is_certain = resource.is_exact and is_applied(resource) and uses[name.value] == 1
        yield topic_request(topic, "PUT", is_certain=is_certain)


def user_request(user: KubernetesObject) -> ApiRequest:
    """Return the request of the User Operator. It has no password, which a ``KafkaUser`` only refers to."""
    name, spec = user.name, table_at(user.body, "spec")
    authorization = table_at(spec, "authorization")
    login = stated(table_at(spec, "authentication"), "type") or ""
    body = build(
        name,
        declared_by=user.kind,
        authentication=login,
        namespace=_namespace(user),
        acls=authorization.get("acls"),
        paused_by=paused_by(user),
    )
    is_simple = not spec.get("authorization") or text_at(authorization, "type") == "simple"
    is_certain = user.is_exact and is_simple and paused_by(user) is None
    return ApiRequest("PUT", (name.with_value(USERS), name), body, name, is_certain=is_certain)


def access_request(access: KubernetesObject) -> ApiRequest:
    """Return the request for the Secret into which the Access Operator copies the login of a user."""
    spec = table_at(access.body, "spec")
    secret = stated(spec, "secretName") or access.name
    body = build(secret, user=text_at(spec, "user", "name"), namespace=_namespace(access))
    return ApiRequest("PUT", (secret.with_value(SECRETS), secret), body, secret, is_certain=access.is_exact)


def _topic_name(resource: KubernetesObject) -> Scalar:
    return stated(table_at(resource.body, "spec"), "topicName") or resource.name


def is_applied(topic: KubernetesObject) -> bool:
    """Return whether the Topic Operator acts on a topic."""
    is_left_alone = annotation(topic, "managed") == "false" or paused_by(topic) is not None
    return bool(table_at(topic.body, "spec")) and not is_left_alone


def home_of(resource: KubernetesObject) -> str:
    """Return the namespace in which an operator must watch a resource or its user, or '' if none is specified."""
    if resource.kind == "KafkaAccess":
        return text_at(resource.body, "spec", "user", "namespace") or _namespace(resource)
    return _namespace(resource)


def _namespace(resource: KubernetesObject) -> str:
    return resource.namespace if resource.has_namespace else ""

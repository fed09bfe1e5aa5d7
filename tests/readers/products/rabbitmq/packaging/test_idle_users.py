"""Tests the report of a `User` without a `Permission`."""

import pytest

from tests.readers.inputs.packagings.common import dump, resource
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow


def declared(kind, name, **spec):
    return resource("rabbitmq.com/v1beta1", kind, name, spec={**spec, "rabbitmqClusterReference": {"name": "bus"}})


def permission(name, **user):
    return declared("Permission", name, vhost="/", permissions={"read": ".*"}, **user)


@pytest.mark.parametrize(
    ("tags", "files", "is_reported"),
    [
        ([], {}, True),
        (["monitoring"], {}, False),
        ([], {"team/rights.yaml": dump(permission("courier", userReference={"name": "courier"}))}, False),
        ([], {"rights.yaml": dump(permission("courier", user="name-in-a-secret"))}, False),
        ([], {"grant.sh": "kubectl exec bus-server-0 -- rabbitmqctl set_permissions $1 '' '' '.*'\n"}, False),
    ],
)
def test_a_user_needs_a_permission_or_a_tag(tmp_path, monkeypatch, tags, files, is_reported):
    monkeypatch.chdir(tmp_path)
    cluster = resource("rabbitmq.com/v1beta1", "RabbitmqCluster", "bus", spec={"replicas": 1})
    users = declared("User", "sorter"), declared("User", "courier", tags=tags)
    write({"bus.yaml": dump(cluster, *users, permission("sorter", userReference={"name": "sorter"})), **files})
    warnings = [finding for finding in check().findings if finding.code == "MOM830"]
    assert len(warnings) == is_reported
    assert all("`courier`" in warning.message and warning.severity == "warning" for warning in warnings)

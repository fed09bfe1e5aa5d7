"""Compose reads an environment file only as UTF-8."""

import pytest

from tests.support.evidence import compose
from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")


@pytest.mark.parametrize(("encoding", "status"), [("utf-16", "incomplete"), ("utf-8", "proved")])
@pytest.mark.parametrize("name", [".env", "bus.env"])
def test_a_file_in_utf16_prevents_a_proof(name, encoding, status):
    bus = {"image": "nats:2.11"} | ({} if name == ".env" else {"env_file": name})
    till = {"image": "acme/till", "environment": {"NATS_URL": "nats://bus:4222"}}
    write({name: "TZ=UTC\n".encode(encoding), "compose.yaml": compose(bus=bus, till=till)})
    assert check().verdict.status == status

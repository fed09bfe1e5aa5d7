"""Tests that a script which forms a cluster is an alternative to one that links the same nodes."""

import json

import pytest

from tests.support.repositories import check, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

SHOVEL = {"src-uri": "amqp://east", "src-queue": "jobs", "dest-uri": "amqp://west", "dest-queue": "jobs"}
JOIN = "docker compose exec west rabbitmqctl join_cluster rabbit@east\n"
LINK = f"""\
docker compose exec east rabbitmqadmin declare queue name=jobs
docker compose exec west rabbitmqadmin declare queue name=jobs
docker compose exec east rabbitmqctl set_parameter shovel move '{json.dumps(SHOVEL)}'
"""


@pytest.mark.parametrize(
    ("scripts", "has_loop"),
    [
        ({"cluster.sh": JOIN, "shovel.sh": LINK}, False),
        ({"1-cluster.sh": JOIN, "2-shovel.sh": LINK}, True),
        ({"setup.sh": JOIN + LINK}, True),
        ({"cluster.sh": JOIN, "shovel.sh": LINK, "all.sh": "./cluster.sh\n./shovel.sh\n"}, True),
    ],
    ids=["alternatives", "numbered", "one script", "one caller"],
)
def test_a_shovel_loops_only_if_its_ends_certainly_join(scripts, has_loop):
    write({"compose.yaml": "services:\n  east: {image: rabbitmq}\n  west: {image: rabbitmq}\n", **scripts})
    assert any(finding.code == "MOM801" for finding in check().findings) is has_loop

"""Tests the classes that only Confluent's commercial image has. See confluentinc/cp-docker-images#916."""

import pytest

from tests.readers.inputs.packagings.common import dump
from tests.readers.inputs.packagings.workloads import PRODUCTS
from tests.support.repositories import check, codes, write


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "volumes", "expected"),
    [("cp-kafka", [], ["MOM835 error"]), ("cp-server", [], []), ("cp-kafka", ["./jars:/usr/share/java/kafka"], [])],
)
def test_the_community_image_lacks_the_metrics_reporter(tmp_path, image, volumes, expected):
    environment = {
        **PRODUCTS["kafka"].broker.environment,
        "CLUSTER_ID": "q1Sh9ISiaRzwGINzRvyQ2A",
        "KAFKA_METRIC_REPORTERS": "io.confluent.metrics.reporter.ConfluentMetricsReporter",
    }
    service = {"image": f"confluentinc/{image}:7.7.1", "environment": environment, "volumes": volumes}
    write({"compose.yaml": dump({"services": {"bus": service}})}, tmp_path)
    assert codes(check(tmp_path)) == expected

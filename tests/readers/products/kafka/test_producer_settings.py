"""Kafka refuses some producers and recording levels, and a client of a SASL listener needs a security protocol."""

import pytest
import yaml

from momlint import Severity, Status
from tests.brokers.edits import kafka
from tests.brokers.edits.comparison import alarms, check_texts

WORKING = {deployment.base: deployment.files for deployment in kafka.working()}
TRANSACTIONAL = {"KAFKA_TRANSACTIONAL_ID": "sales"}


def report_on(base, service, variables):
    """Check a working deployment with other variables. None removes a variable."""
    compose = yaml.safe_load(WORKING[base]["compose.yaml"])
    environment = compose["services"][service]["environment"] | variables
    compose["services"][service]["environment"] = {key: text for key, text in environment.items() if text is not None}
    return check_texts({**WORKING[base], "compose.yaml": yaml.safe_dump(compose)})


@pytest.mark.parametrize(
    "variables",
    [
        TRANSACTIONAL | {"KAFKA_ACKS": "0"},
        TRANSACTIONAL | {"KAFKA_PRODUCER_ACKS": "1"},
        TRANSACTIONAL | {"KAFKA_ENABLE_IDEMPOTENCE": "false"},
        {"KAFKA_ENABLE_IDEMPOTENCE": "true", "KAFKA_ACKS": "1"},
    ],
)
def test_a_refused_producer_is_an_error(variables):
    report = report_on("transactions", "till", {"KAFKA_TRANSACTIONAL_ID": None} | variables)
    (finding,) = alarms(report)
    assert (finding.code, finding.severity, report.verdict.status) == ("MOM808", Severity.ERROR, Status.FAILED)
    assert all(name in finding.message for name in variables)


@pytest.mark.parametrize(
    "variables",
    [
        TRANSACTIONAL | {"KAFKA_ACKS": "all", "KAFKA_ENABLE_IDEMPOTENCE": "true"},
        TRANSACTIONAL | {"KAFKA_ACKS": "-1"},
        TRANSACTIONAL | {"AUDIT_KAFKA_ACKS": "0"},
        {"KAFKA_ENABLE_IDEMPOTENCE": "false", "KAFKA_ACKS": "0"},
    ],
)
def test_an_accepted_producer_is_proved(variables):
    report = report_on("transactions", "till", {"KAFKA_TRANSACTIONAL_ID": None} | variables)
    assert (report.verdict.status, alarms(report)) == (Status.PROVED, [])


def test_a_client_that_only_reads_may_create_no_producer():
    report = report_on("anonymous", "ledger", {"KAFKA_ENABLE_IDEMPOTENCE": "true", "KAFKA_ACKS": "1"})
    assert (report.verdict.status, alarms(report)) == (Status.PROVED, [])


@pytest.mark.parametrize(("level", "codes"), [("", ["MOM813"]), ("WARN", ["MOM813"]), ("debug", []), ("INFO", [])])
def test_the_recording_level_must_be_known(level, codes):
    report = report_on("authoriser", "kafka", {"KAFKA_METRICS_RECORDING_LEVEL": level})
    assert [finding.code for finding in alarms(report)] == codes


@pytest.mark.parametrize(
    ("base", "protocol", "is_assumed"),
    [("sasl", None, True), ("sasl", "SASL_PLAINTEXT", False), ("anonymous", None, False)],
)
def test_a_missing_security_protocol_is_assumed_at_a_sasl_listener(base, protocol, is_assumed):
    report = report_on(base, "till", {"KAFKA_SECURITY_PROTOCOL": protocol})
    assert report.verdict.status is Status.PROVED
    assert ("client-sasl" in dict(report.verdict.assumptions)) is is_assumed

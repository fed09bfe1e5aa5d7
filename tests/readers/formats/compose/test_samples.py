"""A sample such as `.env.example` stands for an absent file of variables, as a guess."""

import pytest

from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

BROKER = "services:\n  mq:\n    image: nats:2.10\n    command: [--user, till, --pass, marigold]\n"
CLIENT = BROKER + "  till:\n    image: example/till:1\n"
INTERPOLATED = CLIENT + "    environment:\n      NATS_URL: ${NATS_URL}\n"
WRONG = "NATS_URL=nats://till:marigold@mq:4300\n"


@pytest.mark.parametrize(
    ("compose", "sample", "file"),
    [
        (INTERPOLATED, ".env.example", ".env"),
        (CLIENT + "    env_file: till.env\n", "till.env.sample", "till.env"),
        (CLIENT + "    environment:\n      - NATS_URL\n", "example.env", ".env"),
    ],
)
def test_a_fault_in_a_sample_is_a_warning(compose, sample, file):
    write({"compose.yaml": compose, sample: WRONG})
    report = check()
    assert codes(report) == ["MOM808 warning"]
    assert f"`{file}` has other values than `{sample}`" in report.findings[0].help
    write({file: WRONG})
    assert codes(check()) == ["MOM808 error"]


def test_a_proof_assumes_the_sample_and_not_its_password():
    write({"compose.yaml": INTERPOLATED, ".env.example": "NATS_URL=nats://till:another@mq:4222\n"})
    report = check()
    assert report.verdict.status == "proved"
    assert "`.env` has the values of `.env.example`" in verdict(report)
    assert "client-login" in dict(report.verdict.assumptions)


@pytest.mark.parametrize(
    "files",
    [
        {".env.example": "NATS_URL=nats://<host>:4300\n"},
        {".env.example": WRONG, ".env.sample": WRONG},
        {".env.example": "NATS_URL=\n"},
        {".env.example": WRONG, "compose.yaml": INTERPOLATED.replace("_URL}", "_URL:-nats://till:marigold@mq:4222}")},
    ],
    ids=["placeholder", "two samples", "blank", "not needed"],
)
def test_other_samples_give_no_fault(files):
    write({"compose.yaml": INTERPOLATED} | files)
    assert codes(check()) == []


def test_a_fault_that_needs_no_sample_stays_an_error():
    compose = CLIENT + "    environment:\n      NATS_URL: nats://till:marigold@mq:4300\n      LEVEL: ${LEVEL}\n"
    write({"compose.yaml": compose, ".env.example": "LEVEL=debug\n"})
    assert codes(check()) == ["MOM808 error"]

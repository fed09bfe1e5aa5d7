"""Provide one shared Spark session. Tests that need it are skipped if pyspark, pandas or Java is missing."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

from momlint.base.errors import UsageError
from momlint.run.workers import ShardLimits
from momlint.run.workers.spark_session import check_requirements
from tests.support.paths import CHECKOUT

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark


ROOT = str(CHECKOUT)
#: The address of a Spark Connect server: any free port on loopback.
CONNECT_SETTINGS = {"spark.connect.grpc.binding.address": "127.0.0.1", "spark.connect.grpc.binding.port": "0"}


@pytest.fixture(scope="session")
def needs_spark() -> None:
    try:
        check_requirements()
    except UsageError as reason:
        if os.environ.get("MOMLINT_TEST_SPARK") == "1":
            pytest.fail(f"{reason}; without MOMLINT_TEST_SPARK=1 these tests are skipped")
        pytest.skip(str(reason))


@pytest.fixture(scope="session")
def spark_notes() -> list[str]:
    """Return the notes of the shared session."""
    return []


@pytest.fixture(scope="session")
def spark(needs_spark: None, spark_notes: list[str]) -> Iterator[OnSpark]:
    from momlint.run.workers.spark import OnSpark

    # Spark workers import the test modules by name.
    before = os.environ.get("PYTHONPATH")
    os.environ["PYTHONPATH"] = ROOT
    try:
        with OnSpark("local[2]", ShardLimits(memory=4 << 30), conf=CONNECT_SETTINGS, note=spark_notes.append) as runner:
            yield runner
    finally:
        if before is None:
            del os.environ["PYTHONPATH"]
        else:
            os.environ["PYTHONPATH"] = before


@pytest.fixture(scope="session")
def connect_url(spark: OnSpark) -> Iterator[str]:
    """Start a Spark Connect server in the JVM of the shared session, and return its URL."""
    context: Any = spark.session.spark.sparkContext
    service = getattr(getattr(context._jvm.org.apache.spark.sql.connect.service, "SparkConnectService$"), "MODULE$")
    service.start(context._jsc.sc())
    yield f"sc://127.0.0.1:{service.localPort()}"
    service.stop(context._jvm.scala.Option.empty(), context._jvm.scala.Option.empty())

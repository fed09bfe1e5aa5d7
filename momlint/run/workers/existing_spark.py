"""Use the Spark that the user already has: an open session, a submitted application or a Spark Connect server."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Self

from momlint.base.errors import UsageError
from momlint.base.extras import install_advice
from momlint.base.signals import raising_on_termination
from momlint.run.workers.session import (
    CONNECT,
    STOP_SECONDS,
    SessionProvider,
    SparkDriver,
    check_reachable,
    first_line,
    master_url,
    run_in_thread,
    without_parameters,
)
from momlint.run.workers.spark_jobs import is_connect

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

#: Seconds for the first answer of a Spark Connect server. The client itself retries for ten minutes.
_ANSWER_SECONDS = 120.0


def session_for(spark: str | SparkSession | None, conf: Mapping[str, str]) -> SessionProvider:
    """Return the unopened session for a master or a `SparkSession`. With None, prefer the user's Spark to a new one."""
    if spark is not None and not isinstance(spark, str):
        return BorrowedSession(spark, None, conf)
    master = spark
    if master is not None and master.startswith(CONNECT):
        return ConnectSession(master, conf)
    active = active_session()
    if active is not None:
        return BorrowedSession(active, master, conf)
    remote = os.environ.get("SPARK_REMOTE", "")
    if master is None and remote.startswith(CONNECT):
        return ConnectSession(remote, conf)
    if _has_java() or (master is None and "--master" in os.environ.get("PYSPARK_SUBMIT_ARGS", "")):
        return SubmittedSession(master, conf)
    return SparkDriver(master or "local[*]", conf)


def active_session() -> SparkSession | None:
    """Return the open session of this thread or process, if there is one."""
    from pyspark.errors import PySparkRuntimeError
    from pyspark.sql import SparkSession

    # Some Spark Connect sessions are known only to the client's own class.
    connect = sys.modules.get("pyspark.sql.connect.session")
    kinds = [SparkSession] if connect is None else [connect.SparkSession, SparkSession]
    for kind in kinds:
        with contextlib.suppress(PySparkRuntimeError):  # There is no session of this kind.
            session = kind.active()
            if not _is_stopped(session):
                return session
    context = getattr(_context_class(), "_active_spark_context", None)
    return None if context is None else SparkSession(context)


def _is_stopped(spark: Any) -> bool:
    return bool(spark.is_stopped) if is_connect(spark) else spark.sparkContext._jsc is None


def _context_class() -> Any:
    """Return `SparkContext`, or None if only the Spark Connect client is installed."""
    import pyspark

    return getattr(pyspark, "SparkContext", None)


def _has_java() -> bool:
    """Return whether this process has a JVM, from ``spark-submit`` or from a session that the caller has stopped."""
    return "PYSPARK_GATEWAY_PORT" in os.environ or getattr(_context_class(), "_gateway", None) is not None


class BorrowedSession(SessionProvider):
    """The caller's session, which stays open and keeps its settings. `master` and `conf` must agree with it."""

    def __init__(self, spark: SparkSession, master: str | None, conf: Mapping[str, str]) -> None:
        super().__init__(master="the active SparkSession", conf=conf)
        self._spark = spark
        self._wanted_master = master

    def __enter__(self) -> Self:
        from pyspark.sql import SparkSession

        if not (is_connect(self.spark) or isinstance(self.spark, SparkSession)):
            raise UsageError(f"`spark` must be a SparkSession, not {type(self.spark).__name__}")
        if _is_stopped(self.spark):
            raise UsageError("the SparkSession has been stopped; pass an open one")
        if self._wanted_master is not None and self._wanted_master != self.spark.conf.get("spark.master", None):
            raise UsageError(
                f"--spark: cannot start {self._wanted_master} beside the active SparkSession, because Spark allows one "
                "master in a process; use `--runner spark` without `--spark`, or stop the session first"
            )
        _require_settings(self.spark, self._conf)
        return self

    def __exit__(self, *_: object) -> None:
        """Leave the session open."""


def _require_settings(spark: SparkSession, conf: Mapping[str, str]) -> None:
    """Raise `UsageError` if `conf` would change a session that momlint did not start."""
    for key, value in conf.items():
        if spark.conf.get(key, None) != value:
            raise UsageError(
                f"--spark-conf: momlint does not change an existing SparkSession; set {key} where you create it"
            )


class SubmittedSession(SessionProvider):
    """A new session with the submitted master, name and settings, unless `master` and `conf` override them.

    The session ends with the block, and the JVM keeps running.
    """

    def __init__(self, master: str | None, conf: Mapping[str, str]) -> None:
        super().__init__(master="the submitted master" if master is None else master_url(master), conf=conf)
        if master is not None:
            self._conf["spark.master"] = self.master

    def __enter__(self) -> Self:
        check_reachable(self.master)
        try:
            run_in_thread(self._start)
        except Exception as error:
            raise UsageError(f"cannot start Spark at {self.master}: {first_line(error)}") from error
        return self

    def _start(self) -> None:
        from pyspark import SparkConf, SparkContext
        from pyspark.sql import SparkSession

        context = SparkContext(conf=SparkConf().setAll(list(self._conf.items())))
        context.pythonExec = context.getConf().get(
            "spark.pyspark.python", os.environ.get("PYSPARK_PYTHON", sys.executable)
        )
        self._spark = SparkSession(context)

    def __exit__(self, *_: object) -> None:
        # Java may have exited or stopped responding, which must not hide the result.
        with contextlib.suppress(Exception):
            run_in_thread(self.spark.stop, STOP_SECONDS)


class ConnectSession(SessionProvider):
    """A session on the Spark Connect server at `url`. It does not become the active session of this process."""

    def __init__(self, url: str, conf: Mapping[str, str]) -> None:
        super().__init__(without_parameters(master_url(url)), conf)
        self._url = url
        #: Whether the URL names a session that another client has started.
        self._is_joined = ";session_id=" in url
        self._open = contextlib.ExitStack()

    def __enter__(self) -> Self:
        try:
            from pyspark.sql.connect.session import SparkSession
        except ImportError as error:
            raise UsageError(f"Spark Connect needs its client packages: {install_advice('spark')}") from error

        check_reachable(self.master)
        with contextlib.ExitStack() as stack:
            stack.enter_context(raising_on_termination())
            try:
                spark: Any = SparkSession(self._url)
            except Exception:  # noqa: BLE001  the client's message repeats the URL with its token
                raise UsageError(f"--spark: the URL is invalid; write {self.master}/;name=value;name=value") from None
            self._spark = spark
            stack.callback(self._close)
            try:
                run_in_thread(self._configure, _ANSWER_SECONDS)
            except TimeoutError:
                raise UsageError(f"--spark: {self.master} does not answer; is it a Spark Connect server?") from None
            except UsageError:
                raise
            except Exception as error:
                raise UsageError(f"cannot start Spark at {self.master}: {first_line(error)}") from error
            self._open = stack.pop_all()
        return self

    def _configure(self) -> None:
        _ = self.spark.version  # The first request opens the session.
        if self._is_joined:
            _require_settings(self.spark, self._conf)
            return
        for key, value in self._conf.items():
            self.spark.conf.set(key, value)

    def __exit__(self, *_: object) -> None:
        self._open.close()

    def _close(self) -> None:
        # `stop` would also end a local server that the caller has started.
        client = self.spark.client
        steps = [client.close] if self._is_joined else [client.release_session, client.close]
        for step in steps:
            # The server may be gone. Otherwise it ends an idle session itself.
            with contextlib.suppress(Exception):
                run_in_thread(step, STOP_SECONDS)

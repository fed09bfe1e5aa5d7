"""Provides the Spark session of a run, and explains start-up errors. Start with `session_for`.

It prefers the Spark that the user already has: an open session, a submitted application or a Spark Connect server.
Otherwise `SparkDriver` starts a session, and stops it afterwards. Java prints warnings before logging can be
configured, so its output goes to a temporary log that is shown only on failure.

A session holds a lock in its temporary folder while its process lives, and `sweep` removes the folders of killed
sessions. A process id would be unreliable, because containers can share the temporary directory.
"""

from __future__ import annotations

import contextlib
import logging
import os
import re
import secrets
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from typing import IO, TYPE_CHECKING, Any, Self, TypeVar
from urllib.parse import urlsplit

from momlint.base.errors import UsageError
from momlint.base.extras import install_advice
from momlint.base.signals import Ended, raising_on_termination
from momlint.run.workers.spark_progress import is_connect

if TYPE_CHECKING:
    from pyspark.sql import SparkSession


#: Seconds for the first answer of a Spark Connect server. The client itself retries for ten minutes.
_ANSWER_SECONDS = 120.0

R = TypeVar("R")

#: The start of the URL of a Spark Connect server.
CONNECT = "sc://"
_DEFAULT_PORTS = {"spark": 7077, "sc": 15002}
#: The minimum major version of Spark.
SPARK = 4
#: The minimum Java version for Spark 4.
JAVA = 17
#: The number of attempts per task. It also applies to local Spark, which does not retry by default.
ATTEMPTS = 4
#: The timeout for connecting to a master, in seconds.
_TIMEOUT = 10.0
#: The timeout for `java -version`, in elapsed seconds.
_JAVA_SECONDS = 300.0
#: Seconds for Spark to stop, and then for Java to end.
STOP_SECONDS = 15.0
#: Seconds that an interrupted start waits for Java.
_LAUNCH_SECONDS = 45.0
_INSTALL = install_advice("spark")
_LINES_SHOWN = 12
_POLL_SECONDS = 0.1

_PREFIX = "momlint-spark-"
_NAME = re.compile(_PREFIX + "[0-9a-f]{16}")
_LOCK = "momlint.lock"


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


class SessionProvider(ABC):
    """A context manager that provides a `SparkSession`. `master` names it in messages."""

    def __init__(self, master: str, conf: Mapping[str, str] | None) -> None:
        self.master = master
        self._conf = dict(conf or {})
        self._spark: SparkSession | None = None

    @property
    def spark(self) -> SparkSession:
        """Return the open Spark session."""
        assert self._spark is not None
        return self._spark

    @abstractmethod
    def __enter__(self) -> Self:
        """Open the session. Raise `UsageError` if that fails."""

    @abstractmethod
    def __exit__(self, *_: object) -> None:
        """Stop what momlint has started."""

    def log_tail(self) -> list[str]:
        """Return the last lines of Spark's log for an error message, if momlint keeps that log."""
        return []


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


def check_requirements() -> None:
    """Raise `UsageError` if Java or a required package is missing or has an unsupported version."""
    check_packages()
    _check_java()


def check_packages() -> None:
    """Raise `UsageError` if pyspark, pandas or pyarrow is missing, or pyspark is too old."""
    versions = {package: _version_of(package) for package in ("pyspark", "pandas", "pyarrow")}
    if int(versions["pyspark"].split(".")[0]) < SPARK:
        raise UsageError(f"momlint needs Spark {SPARK} or later, but pyspark has version {versions['pyspark']}")


def _version_of(package: str) -> str:
    from importlib import import_module, metadata

    # `spark-submit` and notebooks put their own pyspark on the import path, without its metadata.
    try:
        return import_module(package).__version__ if package == "pyspark" else metadata.version(package)
    except ImportError:
        raise UsageError(f"Spark needs the package {package}: {_INSTALL}") from None


def _check_java() -> None:
    home = os.environ.get("JAVA_HOME")
    java = os.path.join(home, "bin", "java") if home else shutil.which("java")
    if java is None:
        raise UsageError(f"Spark needs Java {JAVA} or later, but `java` is not on the PATH and JAVA_HOME is not set")
    try:
        process = subprocess.run([java, "-version"], capture_output=True, text=True, check=True, timeout=_JAVA_SECONDS)
    except FileNotFoundError:
        raise UsageError(f"Spark needs Java {JAVA} or later, but {java} does not exist; check JAVA_HOME") from None
    except (OSError, subprocess.SubprocessError) as error:
        raise UsageError(f"Spark needs Java {JAVA} or later, but {java} does not run: {error}") from None
    match = re.search(r'version "(?:1\.)?(\d+)', process.stderr + process.stdout)
    if match is None:
        raise UsageError(f"Spark needs Java {JAVA} or later, but {java} does not report its version")
    if int(match[1]) < JAVA:
        raise UsageError(
            f"Spark needs Java {JAVA} or later, but {java} is Java {match[1]}; set JAVA_HOME to a newer version"
        )


def master_url(master: str) -> str:
    """Return the master URL for Spark, with retries enabled for a local master. Raise `UsageError` if it is invalid."""
    if master == "local":
        return f"local[1,{ATTEMPTS}]"
    local = re.fullmatch(r"local\[\s*(\*|\d+)\s*(?:,\s*(\d+)\s*)?\]", master)
    if local is not None:
        if local[1] == "0" or local[2] == "0":
            raise UsageError(f"--spark: {master} has no cores to work on; write local[*] or local[2]")
        cores = (os.cpu_count() or 1) if local[1] == "*" else int(local[1])
        return f"local[{cores},{local[2] or ATTEMPTS}]"
    if re.match(r"(spark://[^/:]|sc://[^/:;]|k8s://|yarn$|local-cluster\[\d+,\d+,\d+\]$)", master):
        return master
    raise UsageError(
        f"--spark: `{without_parameters(master)}` is not a Spark master: write local[*], local[2], spark://host:7077, "
        "sc://host:15002, yarn or k8s://https://host:port"
    )


def without_parameters(url: str) -> str:
    """Return a Spark Connect URL without its parameters, which may hold a token."""
    return re.split(r"/?[;?]", url)[0]


def is_local(master: str) -> bool:
    """Return whether Spark runs entirely on this machine."""
    return master.startswith("local")


def _hosts(master: str) -> list[tuple[str, int]]:
    """Return the hosts and ports of a Spark Connect server, or of a standalone master and its standbys."""
    scheme, _, addresses = master.partition("://")
    if scheme not in _DEFAULT_PORTS:
        return []
    hosts = []
    for part in addresses.split(","):
        try:
            url = urlsplit(f"//{part}")
            hosts.append((url.hostname or "", url.port or _DEFAULT_PORTS[scheme]))
        except ValueError:
            raise UsageError(f"--spark: `{part}` is not a host and port") from None
    return hosts


def check_reachable(master: str) -> None:
    """Raise `UsageError` if a standalone master or a Connect server is unreachable. Spark would wait for minutes."""
    reasons = []
    for host, port in _hosts(master):
        try:
            with socket.create_connection((host, port), _TIMEOUT):
                return
        except OSError as error:
            reasons.append(f"{host}:{port}: {error.strerror or error}")
    if reasons:
        raise UsageError(f"--spark: cannot connect to {master} ({'; '.join(reasons)}); is it running?")


def _on_loopback(master: str) -> bool:
    """Return whether Spark needs only the loopback interface."""
    if is_local(master):
        return True
    hosts = _hosts(master)
    return bool(hosts) and all(host == "localhost" or host.startswith("127.") for host, _ in hosts)


class SparkDriver(SessionProvider):
    """A context manager for a Spark session and its Java process.

    `conf` overrides the default Spark settings. Entering raises `UsageError` if Spark cannot start.
    """

    def __init__(self, master: str, conf: Mapping[str, str] | None = None) -> None:
        super().__init__(master_url(master), conf)
        self._log: IO[bytes] | None = None
        self._java: subprocess.Popen[bytes] | None = None
        self._gateway: Any = None
        self._launched = threading.Event()
        self._around = contextlib.ExitStack()
        self._scratch: str | None = None
        self._lock: int | None = None

    @property
    def scratch(self) -> str:
        """Return the temporary folder of the open session."""
        assert self._scratch is not None
        return self._scratch

    def __enter__(self) -> Self:
        check_requirements()
        check_reachable(self.master)
        # Stop Java and remove its files on a termination signal too.
        self._around.enter_context(raising_on_termination())
        try:
            self._log = tempfile.TemporaryFile()
            # Record the folder's name before creating it, so that an interrupt cannot leave it behind.
            sweep()
            self._scratch = new_name()
            self._lock = occupy(self._scratch)
            try:
                run_in_thread(self._start)
            except (KeyboardInterrupt, Ended):
                # pyspark reveals the Java process only once it responds. Wait for that, so that `_end` can stop it.
                self._launched.wait(_LAUNCH_SECONDS)
                raise
        except BaseException as error:
            # Read the error text first, because a Java exception needs the running JVM.
            reason = first_line(error) if isinstance(error, Exception) else ""
            log_lines = self.log_tail()
            self._end()
            if isinstance(error, Exception):
                raise UsageError(f"cannot start Spark at {self.master}: {reason}", *log_lines) from error
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._end()

    def _start(self) -> None:
        from pyspark import SparkConf, SparkContext, java_gateway
        from pyspark.sql import SparkSession

        conf = SparkConf(loadDefaults=False)
        for key, value in {**_settings(self.master, self.scratch), **self._conf}.items():
            conf.set(key, value)
        with _environment(self.master), _temporary_files_in(self.scratch):
            launch: Any = java_gateway.launch_gateway
            try:
                gateway = launch(conf, {"stdout": self._log, "stderr": self._log})
                self._java, self._gateway = gateway.proc, gateway
            finally:
                self._launched.set()
            context = SparkContext(conf=conf, gateway=gateway)
            # PySpark reads only PYSPARK_PYTHON. Only `spark-submit` lets this property override it.
            context.pythonExec = context.getConf().get("spark.pyspark.python", context.pythonExec)
            context.setLogLevel("WARN")
            self._spark = SparkSession(context)

    def log_tail(self) -> list[str]:
        """Return the last lines of Spark's log for an error message."""
        if self._log is None:
            return []
        self._log.seek(0)
        lines = self._log.read().decode("utf-8", "replace").strip().splitlines()
        # Omit Java stack frames, which do not help the user.
        lines = [line for line in lines if not re.match(r"\s+at |\s*\.\.\. \d+ more", line)]
        return [f"  Spark's log: {line}" for line in lines[-_LINES_SHOWN:]]

    def _end(self) -> None:
        from pyspark import SparkContext

        spark, self._spark = self._spark, None
        java, self._java = self._java, None
        # py4j logs a stack trace for each call that the shutdown interrupts. It also raises those errors.
        logging.getLogger("py4j").setLevel(logging.CRITICAL)
        logging.getLogger().addFilter(_is_not_from_py4j)  # It writes some of them to the root logger.
        try:
            if spark is not None:
                # Java may have exited or stopped responding. It is killed below.
                with contextlib.suppress(Exception):
                    run_in_thread(spark.stop, STOP_SECONDS)
        finally:
            if java is not None:
                _stop_finalising(self._gateway)
                _end_java(java, spark is not None)
                # Make the next session start a new JVM.
                SparkContext._gateway = None
                SparkContext._jvm = None
                SparkContext._active_spark_context = None
            if self._log is not None:
                self._log.close()
                self._log = None
            if self._scratch is not None:
                remove(self._scratch)
                self._scratch = None
            if self._lock is not None:
                os.close(self._lock)
                self._lock = None
            self._around.close()


def _is_not_from_py4j(record: logging.LogRecord) -> bool:
    return os.path.basename(os.path.dirname(record.pathname)) != "py4j"


def run_in_thread(action: Callable[[], R], seconds: float | None = None) -> R:
    """Run `action` in another thread and return its result. Raise `TimeoutError` after `seconds`.

    Java calls use this function. Otherwise an interrupt could abort a call and leave its reply for the next call.
    It also stops Spark from installing its own interrupt handler, which it does only in the main thread.
    """
    result: list[R] = []
    failure: list[BaseException] = []

    def act() -> None:
        try:
            result.append(action())
        except BaseException as error:  # noqa: BLE001  raised again below
            failure.append(error)

    thread = threading.Thread(target=act, daemon=True)
    thread.start()
    until = None if seconds is None else time.monotonic() + seconds
    while thread.is_alive():
        thread.join(_POLL_SECONDS)
        if until is not None and time.monotonic() > until:
            raise TimeoutError
    if failure:
        raise failure[0]
    return result[0]


def _stop_finalising(gateway: Any) -> None:
    """End py4j's thread that reports collected objects. It would dial the closed port for as long as Python runs.

    `gateway.shutdown` does that too, but waits for a JVM that may hang.
    """
    from py4j.clientserver import SHUTDOWN_FINALIZER_WORKER

    # There is no such thread if PYSPARK_PIN_THREAD is false.
    tasks = getattr(gateway._gateway_client, "finalizer_deque", None)
    if tasks is not None:
        tasks.append(SHUTDOWN_FINALIZER_WORKER)


def _end_java(process: subprocess.Popen[bytes], started: bool) -> None:
    if process.stdin is not None:
        with contextlib.suppress(OSError):
            process.stdin.close()  # Java exits when its standard input closes
    try:
        # Do not wait for a JVM that is still starting, because it does not read its input yet.
        process.wait(STOP_SECONDS if started else 0)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


@contextlib.contextmanager
def _temporary_files_in(folder: str) -> Iterator[None]:
    """Redirect temporary files to `folder`. An interrupted pyspark leaves its connection file behind."""
    before, tempfile.tempdir = tempfile.tempdir, folder
    try:
        yield
    finally:
        tempfile.tempdir = before


def _settings(master: str, scratch: str) -> dict[str, str]:
    settings = {
        "spark.master": master,
        "spark.app.name": "momlint",
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
        "spark.task.maxFailures": str(ATTEMPTS),
        "spark.driver.maxResultSize": "0",
        # The default of 15 elapsed seconds is too short for a busy machine.
        "spark.python.authenticate.socketTimeout": "120s",
        # Results come in a few columns; nothing is joined or sorted.
        "spark.sql.shuffle.partitions": "8",
        "spark.sql.execution.arrow.pyspark.enabled": "true",
        # Start Java faster by disabling the optimising compiler and the parallel garbage collector.
        "spark.driver.extraJavaOptions": f"-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.io.tmpdir={scratch}",
    }
    if re.match(r"local(\[|$)", master):  # on a cluster, this setting would also affect the executors
        settings["spark.local.dir"] = scratch
    if _on_loopback(master):
        settings["spark.driver.host"] = "127.0.0.1"
        settings["spark.driver.bindAddress"] = "127.0.0.1"
    return settings


@contextlib.contextmanager
def _environment(master: str) -> Iterator[None]:
    """Set environment defaults for Spark: this Python interpreter and, where possible, the loopback address."""
    import pyspark

    wanted = {"PYSPARK_PYTHON": sys.executable}
    if _on_loopback(master):
        wanted["SPARK_LOCAL_IP"] = "127.0.0.1"
    if master.startswith("local-cluster"):
        wanted["SPARK_HOME"] = os.path.dirname(pyspark.__file__)
    added = {name: value for name, value in wanted.items() if name not in os.environ}
    os.environ.update(added)
    try:
        yield
    finally:
        for name in added:
            del os.environ[name]


def first_line(error: Exception) -> str:
    """Return the first line of an error's message, or its type name if the message is empty."""
    lines = text_of(error).strip().splitlines()
    return lines[0] if lines else type(error).__name__


def text_of(error: Exception) -> str:
    """Return an error's message. For a Java exception, return an empty string if the JVM has exited."""
    try:
        java = getattr(error, "java_exception", None)
        if java is None:
            return str(error)
        message = str(java.getMessage() or "")
        # Add the exception type to a one-word message.
        return message if " " in message else str(java.toString())
    except Exception:  # noqa: BLE001  a lost JVM connection must not hide the original error
        return ""


def new_name() -> str:
    """Return a unique path for a new session folder."""
    return os.path.join(tempfile.gettempdir(), _PREFIX + secrets.token_hex(8))


def occupy(folder: str) -> int | None:
    """Create and lock the folder, and return the lock's descriptor.

    Return None if locks are unsupported; `sweep` then never removes the folder.
    """
    os.mkdir(folder, 0o700)
    try:
        import fcntl
    except ImportError:
        return None
    # Use a temporary name, so that `sweep` cannot find the file before it is locked.
    early = os.path.join(folder, "early.lock")
    descriptor = os.open(early, os.O_CREAT | os.O_RDWR, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.rename(early, os.path.join(folder, _LOCK))
    except OSError:
        os.close(descriptor)
        return None
    return descriptor


def sweep() -> None:
    """Remove the folders left by this user's killed sessions."""
    try:
        import fcntl
    except ImportError:
        return
    with contextlib.suppress(OSError), os.scandir(tempfile.gettempdir()) as entries:
        for entry in entries:
            if not _NAME.fullmatch(entry.name):
                continue
            # Skip folders that are locked, belong to another user or no longer exist.
            with contextlib.suppress(OSError):
                if not entry.is_dir(follow_symlinks=False):
                    continue
                if entry.stat(follow_symlinks=False).st_uid != os.geteuid():
                    continue
                descriptor = os.open(os.path.join(entry.path, _LOCK), os.O_RDWR | os.O_NOFOLLOW)
                try:
                    fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    shutil.rmtree(entry.path, ignore_errors=True)
                finally:
                    os.close(descriptor)


def remove(folder: str) -> None:
    """Remove the folder. Retry, because the thread that starts Java may still create files in it."""
    for _ in range(20):
        shutil.rmtree(folder, ignore_errors=True)
        if not os.path.exists(folder):
            return
        time.sleep(0.1)

"""Run the programs of a Kubernetes control plane in a network namespace that has only a loopback interface."""

from __future__ import annotations

import http.client
import json
import secrets
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

from tests.brokers.edits.namespaces import enter_namespace, outer_namespace
from tests.brokers.processes import program
from tests.support.timing import HANG_SECONDS

_PROGRAMS = ("etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager")
_HOST, _PORT = "127.0.0.1", 6443
_ETCD = f"http://{_HOST}:2379"
_CONTROLLERS = ("statefulset", "deployment", "replicaset", "disruption", "endpointslice")
#: No provisioner runs, so the scheduler must not wait for volumes.
_VOLUME_PLUGINS = ("VolumeBinding", "VolumeRestrictions", "VolumeZone", "NodeVolumeLimits")
#: A socket stays in the namespace that created it. This program hands one out for each byte that it receives.
_SOCKET_SOURCE = """
import socket
channel = socket.socket(fileno=0)
while channel.recv(1):
    with socket.socket() as created:
        socket.send_fds(channel, [b"."], [created.fileno()])
"""


class Answer(NamedTuple):
    """The HTTP status and the body of an answer. A body that is not JSON is under the key ``message``."""

    status: int
    body: dict[str, Any]

    @property
    def refusal(self) -> str | None:
        """Return why the request failed, or None if it succeeded."""
        return self.body["message"] if self.status >= 300 else None


class Programs:
    """etcd and the API server, and on request the scheduler and the controllers. They end when `stack` closes."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._paths = {name: program(name) for name in _PROGRAMS}
        self._folder, self._stack = folder, stack
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        self._token = secrets.token_hex()
        self._certificate = folder / "server.crt"
        self._connection = http.client.HTTPConnection(_HOST, _PORT)
        self._connection.auto_open = 0
        stack.callback(self._connection.close)
        self._last_request = 0.0
        self._create_namespace()
        self._start_api_server()

    def request(self, method: str, path: str, body: Any = None, content_type: str = "application/json") -> Answer:
        """Send a request to the API server."""
        # The server closes a connection that was idle for 90 seconds.
        if self._connection.sock is None or time.monotonic() - self._last_request > 30:
            self._connect()
        self._last_request = time.monotonic()
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": content_type}
        self._connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = self._connection.getresponse()
        text = response.read().decode()
        assert response.status != http.client.GATEWAY_TIMEOUT, text
        is_json = response.headers.get_content_type() == "application/json"
        return Answer(response.status, json.loads(text) if is_json else {"message": text})

    def wait_until(self, condition: Callable[[], object]) -> None:
        """Wait for a condition. Fail if a program ends first."""
        deadline = time.monotonic() + HANG_SECONDS
        pause = 0.02
        while not condition():
            for name, process in self._running.items():
                assert process.poll() is None, (self._folder / f"{name}.log").read_text()[-2000:]
            assert time.monotonic() < deadline, f"the control plane hangs; its logs are in {self._folder}"
            time.sleep(pause)
            pause = min(pause * 1.3, 0.5)

    def start_controllers(self) -> None:
        """Start the scheduler and the controller manager, unless they run."""
        if "kube-scheduler" in self._running:
            return
        cluster = {"server": f"https://{_HOST}:{_PORT}", "certificate-authority": str(self._certificate)}
        client = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        kubeconfig, settings = self._folder / "kubeconfig", self._folder / "scheduler.json"
        kubeconfig.write_text(json.dumps(client))
        settings.write_text(json.dumps(_packing_scheduler(kubeconfig)))
        self._start("kube-scheduler", f"--config={settings}", "--secure-port=0")
        self._start(
            "kube-controller-manager",
            f"--kubeconfig={kubeconfig}",
            f"--controllers={','.join(_CONTROLLERS)}",
            "--leader-elect=false",
            "--secure-port=0",
            "--kube-api-qps=1000",
        )

    def _create_namespace(self) -> None:
        self._channel, inner_end = socket.socketpair()
        self._stack.enter_context(self._channel)
        loopback = ["sh", "-c", '"$0" link set lo up && exec "$@"', program("ip")]
        with inner_end:
            self._spawn("namespace", [*outer_namespace(), *loopback, sys.executable, "-c", _SOCKET_SOURCE], inner_end)
        # The first answer shows that the namespace exists.
        self._socket().close()

    def _start_api_server(self) -> None:
        key, tokens = self._folder / "server.key", self._folder / "tokens.csv"
        tokens.write_text(f"{self._token},test,test,system:masters\n")
        openssl = [program("openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test"]
        openssl += ["-addext", f"subjectAltName=IP:{_HOST}", "-keyout", str(key), "-out", str(self._certificate)]
        subprocess.run(openssl, check=True, capture_output=True, timeout=HANG_SECONDS)
        self._start("etcd", "--unsafe-no-fsync", f"--listen-client-urls={_ETCD}", f"--advertise-client-urls={_ETCD}")
        self._start(
            "kube-apiserver",
            f"--etcd-servers={_ETCD}",
            f"--bind-address={_HOST}",
            f"--advertise-address={_HOST}",
            f"--secure-port={_PORT}",
            "--endpoint-reconciler-type=none",
            f"--tls-cert-file={self._certificate}",
            f"--tls-private-key-file={key}",
            f"--token-auth-file={tokens}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-account-issuer=test",
            # The server tries every address before it refuses a Service without a name.
            "--service-cluster-ip-range=10.96.0.0/26",
            "--allow-privileged",
            "--enable-priority-and-fairness=false",
            # Each of these waits for a controller that does not run.
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition,StorageObjectInUseProtection",
        )
        self.wait_until(self._listens)
        self.wait_until(lambda: self.request("GET", "/readyz").status == 200)

    def _start(self, name: str, *arguments: str) -> None:
        enter = [*enter_namespace(self._running["namespace"].pid), program("setpriv"), "--pdeathsig", "KILL"]
        self._spawn(name, [*enter, self._paths[name], *arguments], subprocess.DEVNULL)

    def _spawn(self, name: str, command: list[str], stdin: socket.socket | int) -> None:
        with (self._folder / f"{name}.log").open("wb") as log:
            process = subprocess.Popen(command, stdin=stdin, stdout=log, stderr=log, cwd=self._folder, env={})
        self._running[name] = self._stack.enter_context(process)
        self._stack.callback(process.kill)

    def _socket(self) -> socket.socket:
        self._channel.sendall(b".")
        _, descriptors, _, _ = socket.recv_fds(self._channel, 1, 1)
        assert descriptors, (self._folder / "namespace.log").read_text()
        return socket.socket(fileno=descriptors[0])

    def _listens(self) -> bool:
        with self._socket() as probe:
            return probe.connect_ex((_HOST, _PORT)) == 0

    def _connect(self) -> None:
        self._connection.close()
        plain = self._socket()
        plain.settimeout(HANG_SECONDS)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        plain.connect((_HOST, _PORT))
        context = ssl.create_default_context(cafile=self._certificate)
        self._connection.sock = context.wrap_socket(plain, server_hostname=_HOST)


def _packing_scheduler(kubeconfig: Path) -> dict[str, Any]:
    """Return the settings of a scheduler that ignores preferences and takes the fullest machine that is allowed."""
    profile = {
        "plugins": {
            "multiPoint": {"disabled": [{"name": name} for name in _VOLUME_PLUGINS]},
            "score": {"disabled": [{"name": "*"}], "enabled": [{"name": "NodeResourcesFit"}]},
        },
        "pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}],
    }
    return {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "clientConnection": {"kubeconfig": str(kubeconfig), "qps": 1000},
        "leaderElection": {"leaderElect": False},
        "profiles": [profile],
    }

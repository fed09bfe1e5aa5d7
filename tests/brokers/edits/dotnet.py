"""Edit the settings of a .NET service, and observe whether a real host still binds the broker's address.

No broker or client library runs. An address of RabbitMQ includes the login and the virtual host.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from pathlib import Path

from tests.brokers.edits.client_container import CLIENT, SERVICE, run_client
from tests.brokers.edits.client_edits import edited
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.edits.records import Delivery, Deployment, Observation
from tests.brokers.processes import program
from tests.support.timing import HANG_SECONDS

_SOURCE = Path(__file__).with_name("DotnetTill.cs")
_ADDED_VARIABLES = (
    "ASPNETCORE_ENVIRONMENT=Development",
    "DOTNET_ENVIRONMENT=Development",
    "RABBITMQ__PORT=15672",
    "KAFKA__BOOTSTRAPSERVERS=localhost:29092",
    "Kafka__BootstrapServers=kafka:9092",
    "TZ=Europe/London",
)
_SDK_VARIABLES = {
    "DOTNET_CLI_TELEMETRY_OPTOUT": "1",
    "DOTNET_EnableDiagnostics": "0",
    "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1",
}
#: Both clients have a default port. librdkafka splits its list at commas and spaces.
_BROKER_ADDRESS = re.compile(
    r"bound: RabbitMQ amqp://till:till-example@(?i:rabbitmq)(:5672)?/shop"
    r"|bound: Kafka (.*[, ])?(?i:kafka)(:9092)?([, ].*)?"
)


def deployment(seed: int) -> Deployment:
    """Return the edited deployment of a seed."""
    return edited("dotnet", seed, _ADDED_VARIABLES)


def observe(deployments: Iterable[Deployment], _patience: float = 1.0) -> Iterator[Observation]:
    """Build the host, and run it with the settings of each deployment."""
    sdk = Path(program("dotnet")).resolve().parent
    variables = {**_SDK_VARIABLES, "PATH": f"{sdk}:/usr/bin:/bin"}
    with tempfile.TemporaryDirectory() as temporary, ExitStack() as stack:
        folder = Path(temporary).resolve()
        build = folder / "build"
        _compile(sdk, build)
        # conda-forge keeps the SDK's libraries in the folder above it.
        sandbox = Sandbox([SERVICE], [sdk.parent], folder, stack)
        for current in deployments:
            shutil.copytree(build, sandbox.path(CLIENT, "/app"))
            module = [name for name in current.files if name.startswith(f"{CLIENT}/")]
            sandbox.write(CLIENT, {name.replace(CLIENT, "/app", 1): current.files[name] for name in module})
            output = run_client(sandbox, current.files, variables)
            shutil.rmtree(sandbox.path(CLIENT, "/app"))
            bound = [line for line in output if line.startswith("bound: ")]
            delivery = Delivery("orders", CLIENT, "broker", any(map(_BROKER_ADDRESS.fullmatch, bound)))
            yield Observation((delivery,), {CLIENT: bool(bound)}, log=tuple(bound or output[-6:]))


def _compile(sdk: Path, build: Path) -> None:
    """Call the compiler directly. Unlike ``dotnet build``, it restores no packages and sends no telemetry."""
    build.mkdir()
    compiler = max(sdk.glob("sdk/8.*/Roslyn/bincore/csc.dll"))
    references = [f"-reference:{library}" for library in sdk.glob("packs/*.App.Ref/8.*/ref/net8.0/*.dll")]
    command = [sdk / "dotnet", compiler, "-nologo", "-out:Till.dll", *references, _SOURCE]
    subprocess.run(command, cwd=build, env=_SDK_VARIABLES, timeout=HANG_SECONDS, check=True)
    options = {"framework": {"name": "Microsoft.AspNetCore.App", "version": "8.0.0"}}
    (build / "Till.runtimeconfig.json").write_text(json.dumps({"runtimeOptions": options}))

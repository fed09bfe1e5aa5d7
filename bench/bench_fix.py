"""Time ``momlint fix`` on a Compose project whose clients each have another wrong port.

python -m bench.bench_fix [--faults 5,50] [--before CHECKOUT]
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path

from bench.bench_folder import ROOT, cost


def project(ports: list[int]) -> str:
    """Return a Compose file with a broker, and a client for each port."""
    clients = (
        f"  app{number}:\n    image: acme/app\n    environment:\n      AMQP_URL: amqp://bus:{port}\n"
        for number, port in enumerate(ports)
    )
    return "services:\n  bus:\n    image: rabbitmq:4\n" + "".join(clients)


def main() -> None:
    """Print the CPU seconds for each number of faults. Exit if one remains."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", default="5,50")
    parser.add_argument("--before", help="another checkout of momlint")
    options = parser.parse_args()
    checkouts = {"momlint": ROOT, **({"before": options.before} if options.before else {})}
    print(f"{'':10}faults  cpu s")
    for name, checkout in checkouts.items():
        for count in map(int, options.faults.split(",")):
            with tempfile.TemporaryDirectory() as folder:
                file = Path(folder) / "compose.yaml"
                file.write_text(project([*range(6000, 6000 + count)]))
                seconds, _ = cost([sys.executable, "-m", "momlint", "fix", folder], checkout)
                if file.read_text() != project([5672] * count):
                    raise SystemExit(f"{name} did not fix all {count} faults")
            print(f"{name:10}{count:6}{seconds:7.1f}", flush=True)


if __name__ == "__main__":
    main()

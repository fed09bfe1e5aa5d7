"""Checks each folder on the command line under a memory cap, and prints the results and side effects as JSON."""

import json
import os
import resource
import sys
import time

import momlint

MEMORY = 1 << 30
FORBIDDEN = ("subprocess.", "os.system", "os.exec", "os.posix_spawn", "os.spawn", "os.fork", "socket.")


def main(outside, *folders):
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))
    resource.setrlimit(resource.RLIMIT_CPU, (120, 120))
    events = []

    def watch(event, arguments):
        if event.startswith(FORBIDDEN):
            events.append(event)
            raise PermissionError(event)
        is_read = event in ("open", "os.listdir", "os.scandir") and isinstance(arguments[0], str | os.PathLike)
        if is_read and os.path.realpath(arguments[0]).startswith(outside):
            events.append(f"{event} {arguments[0]}")

    sys.addaudithook(watch)
    for folder in folders:
        events.clear()
        start = time.process_time()
        report = momlint.check(folder, engine="graph")
        result = {
            "findings": [f"{finding.code} {finding.message}" for finding in report.findings] + report.failures,
            "complete": report.summary.complete,
            "seconds": time.process_time() - start,
            "events": events,
        }
        print(json.dumps([folder, result]))


if __name__ == "__main__":
    main(*sys.argv[1:])

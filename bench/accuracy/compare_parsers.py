"""Compare momlint with a broker's own parser, on randomly edited configurations.

The script exits with 1 if momlint refuses a file that the parser accepts, or catches under 95 % of the refused files.
"""

from __future__ import annotations

import argparse
import sys

from tests.brokers.parsers.comparison import PARSERS, disagreements, observe


def main() -> int:
    """Print each disagreement, and then the totals."""
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("parser", choices=PARSERS)
    arguments.add_argument("--first-seed", type=int, default=0)
    arguments.add_argument("--count", type=int, default=1000)
    options = arguments.parse_args()
    if options.count < 1:
        arguments.error("--count must be at least 1")
    parser = PARSERS[options.parser]
    cases = observe(parser, range(options.first_seed, options.first_seed + options.count))
    false_alarms, misses = disagreements(parser, cases)
    for label, descriptions in (("false alarm", false_alarms), ("missed", misses)):
        for description in descriptions:
            print(f"{label}: {description}")
    refused = sum(bool(case.refusal) for case in cases)
    print(f"{parser.kind} {cases[0].version}: {len({case.text for case in cases})} different files")
    print(f"accepted {len(cases) - refused}, of which momlint refuses {len(false_alarms)}")
    print(f"refused {refused}, of which momlint catches {refused - len(misses)}")
    return int(bool(false_alarms) or len(misses) > 0.05 * refused)


if __name__ == "__main__":
    sys.exit(main())

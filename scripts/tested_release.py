#!/usr/bin/env python3
"""Print the release of a program that the trials run, from the table of images. It needs no installed momlint."""

import argparse
import runpy
from pathlib import Path

TABLE = Path(__file__).parents[1] / "momlint" / "model" / "facts" / "images.py"


def main() -> None:
    """Print the release of the program that the command line names."""
    programs = runpy.run_path(str(TABLE))["PROGRAMS"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", choices=sorted(programs))
    print(programs[parser.parse_args().program].tested)


if __name__ == "__main__":
    main()

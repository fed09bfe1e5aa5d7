"""Time the checks of large backbones and fleets in one process, beside a plain search for each.

    pip install scipy
    python -m bench.topologies.bench_large [SHAPE...] [--scale 1] [--before OTHER_CHECKOUT] [--keep FOLDER]

`large_shapes` describes the shapes, and `plain_large` the searches. Each check is one run of
`momlint check --no-cache --jobs 1`, with its CPU seconds and peak memory. The benchmark fails if a check or a search
gives the wrong answer.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import NamedTuple

from bench.topologies.bench_estates import CHECKOUT, check, print_row
from bench.topologies.large_shapes import SIZES, write_shape

#: The most CPU seconds of a check.
LIMIT = 900


class PlainRun(NamedTuple):
    """A topology file, with the answer of the plain search and its CPU seconds."""

    file: Path
    is_sound: bool
    seconds: float


def _search_plainly(shape: str, folder: Path, scale: float, has_mistake: bool) -> PlainRun:
    from bench.topologies.plain_large import is_sound

    file = write_shape(shape, folder, scale, has_mistake=has_mistake)
    started = time.process_time()
    return PlainRun(file, is_sound(shape, file), time.process_time() - started)


def search_plainly(shape: str, folder: Path, scale: float, *, has_mistake: bool) -> PlainRun:
    """Write and search an estate in another process. The peak memory of this one would count for each later check."""
    with ProcessPoolExecutor(1) as process:
        return process.submit(_search_plainly, shape, folder, scale, has_mistake).result()


def time_shape(shape: str, folder: Path, options: argparse.Namespace) -> bool:
    """Print the rows of one shape. Return whether all answers are right."""
    scale = options.scale
    file, is_right, plain_seconds = search_plainly(shape, folder / shape, scale, has_mistake=False)
    sound = check(CHECKOUT, file, LIMIT)
    print_row(shape, scale, "sound", sound, f"plain search: {plain_seconds:.2f} s")
    is_right &= sound.status == "proved"
    if options.before is not None:
        before = check(options.before.resolve(), file, LIMIT)
        print_row(shape, scale, "before", before, f"now to before: {sound.seconds / before.seconds:.2f}")
    if not options.sound_only:
        plain = search_plainly(shape, folder / f"{shape}-mistake", scale, has_mistake=True)
        wrong = check(CHECKOUT, plain.file, LIMIT)
        print_row(shape, scale, "mistake", wrong, f"to sound: {wrong.seconds / sound.seconds:.2f}")
        is_right &= wrong.status == "failed" and not plain.is_sound
    return is_right


def main() -> int:
    """Print one row for each run, and return 1 if an answer is wrong."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shapes", nargs="*", metavar="SHAPE", help=f"some of {', '.join(SIZES)}")
    parser.add_argument("--scale", type=float, default=1, help="the multiple of the number of brokers")
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="another version to pair with")
    parser.add_argument("--sound-only", action="store_true", help="leave out the mistakes")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="a folder for the estates")
    options = parser.parse_args()
    if unknown := [shape for shape in options.shapes if shape not in SIZES]:
        parser.error(f"unknown shape {', '.join(unknown)}; choose from {', '.join(SIZES)}")
    print("shape    scale form             CPU s     MB  verdict")
    with tempfile.TemporaryDirectory() as temporary:
        are_right = [time_shape(shape, options.keep or Path(temporary), options) for shape in options.shapes or SIZES]
    return 0 if all(are_right) else 1


if __name__ == "__main__":
    sys.exit(main())

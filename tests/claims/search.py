"""Finds and shrinks a witness for each empty cell of the table, and adds it to ``witnesses.jsonl``.

python -m tests.claims.search [--tries COUNT] [--key KEY] [--reasons]

It prints each file about which ``check`` and the reference disagree, and leaves that cell empty. With ``--reasons``, it
searches the cells that have a reason instead. A witness there refutes the reason.
"""

import argparse
import copy
import gc
import json
import random
from collections import defaultdict
from contextlib import suppress
from functools import cache

from momlint.base.errors import UsageError
from momlint.model.topology.load import load_source
from momlint.readers.interface import link_design
from momlint.source import read_source
from tests.claims import edits
from tests.claims.answers import broken_claims, disagreements, has_key, text_of, without
from tests.claims.table import WITNESSES, Cell, Reason, empty_cells, explained, witnesses
from tests.reference.bridged_backlogs import Endless
from tests.reference.bridged_flow import TooLarge
from tests.reference.shrinking import shrunk

#: What an edit or the reference raises for a file that is too large for it, or that an edit has made invalid.
INVALID = KeyError, IndexError, TypeError, ValueError, AttributeError, StopIteration, TooLarge, Endless
STARTS = {"bridged": edits.bridged_start, "routed": edits.routed_start}
EDITS = {"bridged": edits.BRIDGED_EDITS, "routed": edits.ROUTED_EDITS}
CLAIM_EDITS = {"bridged": edits.BRIDGED_CLAIM_EDITS, "routed": edits.ROUTED_CLAIM_EDITS}
#: These claims say nothing about a lost message, so a key that only loses it is no witness.
OF_DELIVERED = {"budgets", "durable"}
#: Shrinking keeps these keys, and does not try to remove a part of their values.
KEPT = {
    "momlint",
    "id",
    "between",
    "from",
    "to",
    "filter",
    "publishers",
    "subscribers",
    "protocol",
    "group",
    "ctl",
    "ltl",
}
KEPT |= {"syntax", "split_horizon", "rules", "specs", "recovery", "among", "choice", "tags"}


@cache
def edits_with(kind, key):
    """Return the edits that can give a file a key."""
    giving = []
    for number, edit in enumerate(EDITS[kind]):
        rng = random.Random(number)
        for _ in range(6):
            document = STARTS[kind](rng)
            had_key = has_key(document, key)
            with suppress(*INVALID):
                edit(document, rng)
            if has_key(document, key) and not had_key:
                giving.append(edit)
    return giving


def candidate(cell, rng, examples, of_key):
    """Return a file with the key and the claim of a cell. Most start from a witness `of_key`, or of that claim."""
    if of_key and rng.random() < 0.7:
        document = copy.deepcopy(rng.choice(of_key))
        if cell.kind == "bridged":
            edits.restate(document, cell.claim, rng)
            if cell.key == "tolerate.restarts":
                edits.add_restarts(document, rng)  # The new claim has replaced the durable entry.
        else:
            edits.ROUTED_CLAIM_EDITS.get(cell.claim, rng.choice(edits.ROUTED_EDITS))(document, rng)
        return document
    is_new = not examples or rng.random() < 0.35
    document = STARTS[cell.kind](rng) if is_new else copy.deepcopy(rng.choice(examples))
    chosen = rng.choices(EDITS[cell.kind], k=rng.choice([0, 1, 1, 2]) + is_new)
    if giving := edits_with(cell.kind, cell.key):
        chosen.append(rng.choice(giving))
    if is_new and cell.claim in CLAIM_EDITS[cell.kind]:
        chosen.insert(rng.choice([0, len(chosen)]), CLAIM_EDITS[cell.kind][cell.claim])
    for edit in chosen:
        edit(document, rng)
    return document


def changed_claims(kind, key, document, *, is_strict):
    """Return the claims to which a key makes a difference."""
    if not has_key(document, key):
        return set()
    first, second = broken_claims(kind, document), broken_claims(kind, without(document, key))
    if is_strict and "delivery" in first | second:
        return (first ^ second) - OF_DELIVERED
    return first ^ second


def is_valid(kind, document):
    (loaded,) = load_source(read_source(text_of(kind, document).encode(), "topology.yaml"), link_design=link_design)
    return not any(problem.code.startswith("MOM1") or problem.code == "MOM206" for problem in loaded.problems)


def is_witness(cell, document, *, is_strict):
    try:
        return cell.claim in changed_claims(cell.kind, cell.key, document, is_strict=is_strict)
    except INVALID:
        return False


def is_witness_with_same_ends(cell, smaller, document, *, is_strict):
    """Whether a shrunk file is a witness. It keeps the brokers and the entries that a routed specification may name."""
    if cell.kind == "routed" and smaller.get("specs"):
        named = json.dumps(smaller["specs"])
        removed = {
            name for key in ("brokers", "topics") for name in document.get(key, ()) if name not in smaller.get(key, ())
        }
        if any(f'"{name}"' in named for name in removed):
            return False
    return is_witness(cell, smaller, is_strict=is_strict)


def are_valid(cell, document):
    return is_valid(cell.kind, document) and is_valid(cell.kind, without(document, cell.key))


def record(cell, document, *, is_strict):
    """Shrink a witness, and keep it if ``check`` agrees. Return it, or None."""
    if cell.kind == "routed" and cell.claim != "specifications":
        document = {key: value for key, value in document.items() if key != "specs"}
    if not are_valid(cell, document):
        return None
    # Loading takes longer than the reference, so only the result of shrinking is validated.
    small = shrunk(
        document, lambda smaller: is_witness_with_same_ends(cell, smaller, document, is_strict=is_strict), kept=KEPT
    )
    if not are_valid(cell, small):
        small = document
    for variant in (small, without(small, cell.key)):
        try:
            lines = disagreements(cell.kind, variant)
        except UsageError:
            return None  # Shrinking has left an invalid custom rule.
        if lines:
            print(f"{cell}: {lines}\n{json.dumps(variant)}", flush=True)
            return None
    with WITNESSES.open("a", encoding="utf-8") as file:
        print(json.dumps(cell._asdict() | {"file": small}), file=file)
    return small


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tries", type=int, default=200, help="the files to try for each cell")
    parser.add_argument("--key", action="append", help="fill only the row of this key")
    parser.add_argument("--kind", choices=STARTS, help="fill only the rows of these files")
    parser.add_argument("--reasons", action="store_true", help="try to refute the reasons")
    parser.add_argument("--seed", default="0")
    arguments = parser.parse_args()
    gc.set_threshold(100_000)  # The collector would spend a tenth of the time on the caches.
    rng = random.Random(arguments.seed)
    empty = empty_cells()
    if arguments.reasons:
        empty = [cell for cell, content in explained().items() if isinstance(content, Reason)]
    empty = [cell for cell in empty if not arguments.key or cell.key in arguments.key]
    empty = [cell for cell in empty if arguments.kind in (None, cell.kind)]
    examples = defaultdict(list)
    for cell, document in witnesses().items():
        examples[cell.kind, cell.claim] += [document, without(document, cell.key)]
        examples[cell.kind, cell.key].append(document)
    for turn in range(arguments.tries):
        is_strict = turn < arguments.tries * 3 / 4
        for cell in [*empty]:
            if cell not in empty:
                continue
            try:
                document = candidate(cell, rng, examples[cell.kind, cell.claim], examples[cell.kind, cell.key])
                changed = changed_claims(cell.kind, cell.key, document, is_strict=is_strict)
            except INVALID:
                continue
            for other in (Cell(cell.kind, cell.key, claim) for claim in sorted(changed)):
                small = record(other, document, is_strict=is_strict) if other in empty else None
                if small is not None:
                    empty.remove(other)
                    examples[other.kind, other.claim] += [document, without(document, other.key)]
                    examples[other.kind, other.key].append(small)
    print(f"{len(empty)} cells have no witness")


if __name__ == "__main__":
    main()

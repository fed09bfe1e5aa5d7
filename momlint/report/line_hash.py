"""Compute `primaryLocationLineHash`, GitHub's fingerprint for the line of a SARIF result.

The hash is a polynomial modulo 2^64 over 100 characters from the start of the line, without tabs and spaces. A number
after a colon distinguishes lines with the same hash. GitHub's upload action computes the same value, except within the
last 100 characters of a file that has no final line end.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

#: The hash covers this many characters, and so at most this many lines.
BLOCK = 100
_MODULUS = 37
_MASK = (1 << 64) - 1
#: Marks the end of the file.
_END = "\uffff"


def line_hashes(lines: Sequence[str], wanted: Iterable[int]) -> dict[int, str]:
    """Return the hash of each existing line in `wanted` (1-based). `lines` have no line ends."""
    numbers = {number for number in wanted if 1 <= number <= len(lines)}
    if not numbers:
        return {}
    bare = [line.replace(" ", "").replace("\t", "") for line in lines]
    blocks: dict[str, int] = {}
    result = {}
    for number in range(1, max(numbers) + 1):
        block = _block(bare, number - 1)
        blocks[block] = blocks.get(block, 0) + 1
        if number in numbers:
            result[number] = f"{_hash(block):x}:{blocks[block]}"
    return result


def _block(bare: Sequence[str], start: int) -> str:
    """Return up to 100 characters, starting at the line with index `start`."""
    block = ""
    for line in bare[start : start + BLOCK]:
        block += line + "\n"
        if len(block) >= BLOCK:
            return block[:BLOCK]
    return block + _END


def _hash(block: str) -> int:
    # GitHub's JavaScript code counts UTF-16 units and pads the block with zeros.
    data = block.encode("utf-16-le", "surrogatepass")[: 2 * BLOCK].ljust(2 * BLOCK, b"\0")
    value = 0
    for offset in range(0, len(data), 2):
        value = (value * _MODULUS + int.from_bytes(data[offset : offset + 2], "little")) & _MASK
    return value

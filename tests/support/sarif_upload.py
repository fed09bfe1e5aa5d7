"""Models what GitHub's action ``upload-sarif`` does with fingerprints. It imports nothing of momlint.

The facts come from ``src/fingerprints.ts`` of github/codeql-action v4.31.9.
"""

import copy
import re
from collections import Counter
from pathlib import Path
from urllib.parse import unquote

KEY = "primaryLocationLineHash"
SECRETS = ("Zx4heron", "Kq9walrus77")
#: The first faulty topic is just before the password, and the second is the last line.
BRIDGE = "connection up\naddress hub:1883\ntopic a/#/b out 1\nremote_password {}\ntopic c/#/d out 1\n"


def hashes_of(text):
    """Return the hash of each line: a polynomial over the 100 UTF-16 units from its start, without spaces and tabs."""
    data = re.sub(r"[ \t]", "", re.sub(r"\r\n?", "\n", text)).encode("utf-16-le")
    units = [*memoryview(data).cast("H"), 0xFFFF]
    starts = [0, *(offset + 1 for offset, unit in enumerate(units) if unit == ord("\n"))]
    seen, hashes = Counter(), []
    for start in starts:
        value = sum(unit * 37 ** (99 - offset) for offset, unit in enumerate(units[start : start + 100])) % 2**64
        seen[value] += 1
        hashes.append(f"{value:x}:{seen[value]}")
    return hashes


def upload(log, checkout):
    """Return the fingerprints that GitHub gets for each result, and the hashes that the action logs."""
    uploaded, logged = [], []
    for result in copy.deepcopy(log["runs"][0]["results"]):
        location, fingerprints = result["locations"][0]["physicalLocation"], result["partialFingerprints"]
        file = Path(checkout, unquote(location["artifactLocation"]["uri"]))
        if file.is_file():
            computed = hashes_of(file.read_bytes().decode())[location["region"]["startLine"] - 1]
            if fingerprints.setdefault(KEY, computed) != computed:
                logged.append(computed)
        uploaded.append(fingerprints)
    return uploaded, logged

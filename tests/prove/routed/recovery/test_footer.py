"""Test the Parquet footer reader, including footers that are inconsistent or crash pyarrow."""

from __future__ import annotations

import io
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from momlint.checking import Options, lint_unit
from momlint.model.recovery.parquet import NoFooterError, group_sizes
from tests.support.commands import without_progress
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

pa = pytest.importorskip("pyarrow")
pq = pytest.importorskip("pyarrow.parquet")

HEAD = "momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\n"
TOPOLOGY = HEAD + "failures: {colours: {1: [], 2: [1--2]}, recovery: {file: t.parquet}}\n"


def table(rows: int) -> object:
    return pa.table(
        {
            "broker": ["1", "2"] * rows,
            "to": ["2", "1"] * rows,
            "via": ["2", "1"] * rows,
            "colours": [["1"], ["1", "2", None]] * rows,
            "other": list(range(2 * rows)),
        }
    )


OPTIONS = [
    {},
    {"use_dictionary": False, "compression": "none"},
    {"row_group_size": 7},
    {"data_page_version": "2.0", "compression": "zstd"},
    {"write_page_index": True, "write_statistics": False},
    {"store_schema": False, "version": "1.0"},
]


@pytest.mark.parametrize("options", OPTIONS, ids=str)
@pytest.mark.parametrize("rows", [0, 1, 40, 3000])
@pytest.mark.sample(11)
def test_sizes_agree_with_pyarrow(options: dict[str, object], rows: int, tmp_path: Path) -> None:
    path = tmp_path / "t.parquet"
    pq.write_table(table(rows), path, **options)
    declared = pq.read_metadata(path)
    with open(path, "rb") as stream:
        found = group_sizes(stream)
    assert [group.rows for group in found] == [
        declared.row_group(index).num_rows for index in range(declared.num_row_groups)
    ]
    assert [list(group.values) for group in found] == [
        [
            (column.path_in_schema.partition(".")[0], column.num_values)
            for column in (declared.row_group(index).column(number) for number in range(declared.num_columns))
        ]
        for index in range(declared.num_row_groups)
    ]


@pytest.mark.parametrize(
    "data",
    [b"", b"PAR1", b"\0" * 30, b"PAR1\xff\xff\xff\x7fPAR1", b"PAR1" + b"\x1c" * 40 + b"\x28\0\0\0PAR1",
     b"PAR1" + b"\x19" * 9 + b"\x09\0\0\0PAR1", b"PAR1\x19\xfc\xff\xff\xff\xff\x0f\x07\0\0\0PAR1"],
    ids=range(7),
)  # fmt: skip
def test_no_footer(data: bytes) -> None:
    with pytest.raises(NoFooterError):
        group_sizes(io.BufferedReader(io.BytesIO(data)))  # type: ignore[arg-type]


@pytest.mark.slow
def test_a_footer_that_crashes_pyarrow(tmp_path: Path) -> None:
    """This footer makes pyarrow 26 call `terminate` when it reads the first column's value count."""
    shutil.copy(Path(__file__).parent / "data" / "ends-pyarrow.parquet", tmp_path / "t.parquet")
    (tmp_path / "x.mom.yaml").write_text(TOPOLOGY)
    ran = subprocess.run(
        [sys.executable, "-m", "momlint", "check", "x.mom.yaml", "--format", "json"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        check=False,
    )
    assert (ran.returncode, without_progress(ran.stderr)) == (1, "")
    messages = [finding["message"] for finding in json.loads(ran.stdout)["findings"] if finding["code"] == "MOM102"]
    assert len(messages) == 1
    assert "is not valid Parquet" in messages[0]


def varint(number: int) -> bytes:
    zigzag, found = number << 1, bytearray()
    while zigzag > 0x7F:
        found.append(zigzag & 0x7F | 0x80)
        zigzag >>= 7
    return bytes([*found, zigzag])


def row_count_messages(tmp_path: Path, declared: int) -> list[str]:
    """Return the MOM102 messages for a file with 80 rows whose footer declares `declared` rows."""
    pq.write_table(table(40), tmp_path / "t.parquet", compression="none", write_statistics=False)
    data = (tmp_path / "t.parquet").read_bytes()
    length = int.from_bytes(data[-8:-4], "little")
    footer = data[-8 - length : -8]
    # The file's row count is field 3. It follows the stop byte that ends the schema in field 2.
    at = footer.index(b"\x00\x16" + varint(80)) + 1
    footer = footer[: at + 1] + varint(declared) + footer[at + 1 + len(varint(80)) :]
    (tmp_path / "t.parquet").write_bytes(data[: -8 - length] + footer + len(footer).to_bytes(4, "little") + b"PAR1")
    (tmp_path / "x.mom.yaml").write_text(TOPOLOGY)
    result = lint_unit(str(tmp_path / "x.mom.yaml"), Options(engine="graph"))
    assert result.failure is None
    return [finding.message for finding in result.findings if finding.code == "MOM102"]


@pytest.mark.parametrize("declared", [0, 1, 79, 81, 10**15])
def test_a_wrong_row_count_is_reported(declared: int, tmp_path: Path) -> None:
    (message,) = row_count_messages(tmp_path, declared)
    assert f"declares {declared:,} rows but its row groups have 80" in message


@pytest.mark.slow
def test_a_correct_row_count_is_accepted(tmp_path: Path) -> None:
    assert not [message for message in row_count_messages(tmp_path, 80) if "says that" in message]


def past_its_dictionary(path: Path, column: str, version: str) -> None:
    """Write rows whose indices in `column` all point past its dictionary: 3 where it has three entries."""
    names = ["1", "2", "3", "1", "2", "3", "1", "2"]
    colours = [["1"], ["2"], ["3"], ["1"], ["2"], ["3"], ["1"], ["2"]]
    pq.write_table(
        pa.table({"broker": names, "to": names, "via": names, "colours": colours}),
        path,
        compression="none",
        data_page_version=version,
    )
    group = pq.read_metadata(path).row_group(0)
    (chunk,) = [
        group.column(index)
        for index in range(group.num_columns)
        if group.column(index).path_in_schema.split(".")[0] == column
    ]
    # Eight indices of two bits each end the chunk's only data page.
    end = chunk.dictionary_page_offset + chunk.total_compressed_size
    data = bytearray(path.read_bytes())
    assert data[end - 2 : end] == bytes([0b00_10_01_00, 0b01_00_10_01])
    data[end - 2 : end] = b"\xff\xff"
    path.write_bytes(data)


@pytest.mark.slow
@pytest.mark.parametrize(("column", "version"), [("broker", "1.0"), ("to", "2.0"), ("via", "1.0"), ("colours", "2.0")])
@pytest.mark.sample(2)
def test_indices_past_their_dictionary(column: str, version: str, tmp_path: Path) -> None:
    """Expect a finding instead of a crash. The check runs in a subprocess because pyarrow might abort."""
    past_its_dictionary(tmp_path / "t.parquet", column, version)
    (tmp_path / "x.mom.yaml").write_text(TOPOLOGY)
    ran = subprocess.run(
        [sys.executable, "-m", "momlint", "check", "x.mom.yaml", "--format", "json"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        check=False,
    )
    assert (ran.returncode, without_progress(ran.stderr)) == (1, "")
    declared = [finding for finding in json.loads(ran.stdout)["findings"] if "t.parquet" in finding["message"]]
    assert [finding["code"] for finding in declared] == ["MOM102"]
    assert "is not valid Parquet: " in declared[0]["message"]

"""A folder has the parts that Spark reads. `tests/run/workers/test_given_tables.py` compares these with Spark."""

import os
from decimal import Decimal
from pathlib import Path

import pytest

from momlint.base.access import Access, Refused
from momlint.source.parquet_table import InvalidParquet, ParquetReader
from tests.source.parquet_folders import FOLDERS, write_parts

pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
pytestmark = pytest.mark.usefixtures("empty_folder")


def rows_of(path, wanted=("name",)):
    return ParquetReader(path, wanted, Access(os.curdir)).table().rows


@pytest.mark.every_case
@pytest.mark.parametrize(("files", "read"), FOLDERS.values(), ids=FOLDERS)
def test_a_folder_has_the_parts_that_spark_reads(files, read):
    write_parts("export [2027]/topics", files)
    Path("export [2027]/topics/marker_$folder$").touch()
    assert rows_of("export [2027]/topics/") == [[file] for file in read]


def test_a_partition_keeps_the_text_of_its_folder():
    write_parts("topics", ["id=007/site=a%2Fb/a", "id=__HIVE_DEFAULT_PARTITION__/site=x/a"])
    assert rows_of("topics/", ["id", "site"]) == [["007", "a/b"], ["", "x"]]


def test_a_linked_partition_counts_within_the_root(tmp_path_factory):
    write_parts(".", ["topics/day=1/a", "later/a"])
    Path("topics/day=2").symlink_to("../later")
    assert rows_of("topics/") == [["topics/day=1/a"], ["later/a"]]
    Path("topics/day=3").symlink_to(tmp_path_factory.mktemp("outside"))
    with pytest.raises(Refused):
        rows_of("topics/")


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("log", "part", "named", "noun"),
    [
        ("_delta_log/0.json", "a.parquet", "", "a Delta table"),
        ("_delta_log/0.json", "day=1/a.parquet", "day=1/", "a Delta table"),
        ("_delta_log/0.json", "day=1/a.parquet", "day=1/a.parquet", "a Delta table"),
        (".hoodie/hoodie.properties", "a.parquet", "", "a Hudi table"),
        ("metadata/v1.metadata.json", "data/a.parquet", "", "an Iceberg table"),
        ("metadata/v1.metadata.json", "data/a.parquet", "data/", "an Iceberg table"),
        ("_spark_metadata/0", "a.parquet", "", "a streaming query"),
    ],
)
def test_a_table_with_a_log_is_never_read_as_plain_parquet(log, part, named, noun):
    write_parts("topics", [log, part])
    with pytest.raises(InvalidParquet, match=noun) as refusal:
        rows_of(f"topics/{named}")
    assert "--table" in refusal.value.help


def test_a_folder_called_metadata_is_no_log():
    write_parts(".", ["metadata/notes.json", "data/a.parquet"])
    assert rows_of("data/") == [["data/a.parquet"]]


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("files", "message"),
    [
        (["a.parquet", "old/a.parquet"], "`topics/old/a.parquet` lies in a subfolder"),
        (["a.parquet", "day=1/a.parquet"], "`topics/day=1/a.parquet` has other partition columns"),
        (["_SUCCESS"], "has no Parquet files"),
    ],
)
def test_a_folder_of_which_spark_would_omit_a_part_is_refused(files, message):
    write_parts("topics", files)
    with pytest.raises(InvalidParquet, match=message):
        rows_of("topics/")


@pytest.mark.parametrize(("file", "content"), [("README.md", "Topics"), ("b.parquet", "")])
def test_another_file_is_named(file, content):
    write_parts("topics", ["a.parquet"])
    Path("topics", file).write_text(content)
    with pytest.raises(InvalidParquet, match=f"`topics/{file}` is not a valid Parquet file"):
        rows_of("topics/")


@pytest.mark.parametrize(("lacking", "other"), ["ab", "ba"])
def test_a_part_without_a_used_column_is_named(lacking, other):
    write_parts("topics", [lacking])
    parquet.write_table(pyarrow.table({"name": ["t"], "never": ["b"]}), f"topics/{other}")
    with pytest.raises(InvalidParquet, match=f"`topics/{lacking}` lacks the column `never`"):
        rows_of("topics/", ["name", "never"])


def test_only_a_used_column_must_be_unique():
    parquet.write_table(pyarrow.table([["t"], ["x"], ["y"]], names=["name", "note", "note"]), "t.parquet")
    assert rows_of("t.parquet") == [["t"]]
    with pytest.raises(InvalidParquet, match="two columns `note`"):
        rows_of("t.parquet", ["name", "note"])


def test_values_are_read_as_a_csv_file_would_have_them():
    columns = {
        "decimal": [Decimal("30.00"), None, Decimal("0.50")],
        "single": pyarrow.array([0.1, None, 3], pyarrow.float32()),
        "label": pyarrow.array([" eu ", None, None]).dictionary_encode(),
        "flag": [True, None, False],
    }
    parquet.write_table(pyarrow.table(columns), "t.parquet")
    table = ParquetReader("t.parquet", columns, Access(None)).table()
    assert table.rows == [["30", "0.1", "eu", "true"], ["0.5", "3", "", "false"]]
    assert table.line_of(1) == ("t.parquet", 3)

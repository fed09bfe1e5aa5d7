"""Runs the shuffle stages for Spark in this process, with a few rows in each block and partition."""

import pickle
from pathlib import Path
from unittest.mock import patch
from urllib.parse import quote

from momlint.rules.interface import FleetServices
from momlint.run.workers import spark_large_tables
from momlint.run.workers.pool import unpacked
from momlint.run.workers.spark_shuffles import ANSWER, CHUNK, STOP, Record, RunStage, ShuffleResult, SparkRows


class LocalExecutors:
    """Stands in for Spark. `files` has the files at each URL, by Spark's name for them."""

    def __init__(self, files=None):
        self.files = files or {}
        self.cached = []
        self.stages = []
        self.notes = []

    def services(self):
        return FleetServices(catalogue=self._catalogue)

    def _catalogue(self, file, options):
        with patch.multiple(spark_large_tables, _BLOCK_ROWS_PER_UNIT=5, _PARTITION_ROWS_PER_UNIT=10):
            return spark_large_tables.SpreadCatalogue(file, options, executors=self, includes_local_tables=True)

    def workers_for(self, seconds):
        return 3

    def note(self, text):
        self.notes.append(text)

    def run_shuffle_job(self, job):
        records, answers = self._source(job.source), {}
        for stage in job.stages:
            self.stages.append(stage.name)
            sent, answers = [record for record in records if record.key == STOP], {}
            # Spark promises no order.
            for key in sorted({record.key for record in records} - {STOP}, reverse=True):
                assert key >= 0
                of_key = [record for record in records if record.key == key]
                first, *others = self.run_stage(RunStage(stage, key, of_key))
                if first.key == ANSWER:
                    answers[key] = first.data
                    sent += others
                else:
                    sent.append(first)
            records = sent
        self.cached.append(records)
        return ShuffleResult(
            answers, [unpacked(record.data) for record in records if record.key == STOP], len(self.cached) - 1
        )

    def run_stage(self, work):
        return work.run(0)

    def _source(self, source):
        if isinstance(source, int):
            return self.cached[source]
        records = []
        for key, address in enumerate(source):
            if isinstance(address, SparkRows):
                for number, chunk in enumerate(self.chunks(address)):
                    records.append(Record(number * len(source) + key, CHUNK, pickle.dumps(chunk)))
                continue
            records.append(Record(key, "", b""))
            records += (Record(key, name, data) for name, data in self.files.get(address, {}).items())
        return records

    def chunks(self, rows):
        """Return the rows of the Parquet files at a path, seven at a time, with the last file first."""
        import pyarrow
        from pyarrow import parquet

        path, tables = Path(rows.location.removeprefix("file://")), []
        for file in sorted(filter(Path.is_file, (path, *path.rglob("*"))), reverse=True):
            cells = parquet.ParquetFile(file).read(rows.columns)
            part = quote("/".join(file.parts[-rows.depth :]))
            columns = [range(len(cells)), [part] * len(cells), *(cells[name] for name in rows.columns)]
            tables.append(pyarrow.table(columns, names=["position", "part", *rows.columns]))
        whole = pyarrow.concat_tables(tables)
        return [whole[start : start + 7] for start in range(0, len(whole), 7)]

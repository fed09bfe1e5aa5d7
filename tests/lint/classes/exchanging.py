"""Runs the steps for Spark in this process, with a few rows in each block and partition."""

from unittest.mock import patch

from momlint.analysers.interface import FleetServices
from momlint.run.workers import spread_catalogue
from momlint.run.workers.exchanges import ANSWER, STOP, Exchanged, Piece, RunGroup
from momlint.run.workers.frames import unpacked


class LocalExecutors:
    """Stands in for Spark. `files` has the files at each URL, by Spark's name for them."""

    def __init__(self, files=None):
        self.files = files or {}
        self.kept = []
        self.steps = []
        self.notes = []

    def services(self):
        return FleetServices(catalogue=self._catalogue)

    def _catalogue(self, file, options):
        with patch.multiple(spread_catalogue, _BLOCK_ROWS_PER_UNIT=5, _PARTITION_ROWS_PER_UNIT=10):
            return spread_catalogue.SpreadCatalogue(file, options, executors=self, takes_paths=True)

    def workers_for(self, seconds):
        return 3

    def note(self, text):
        self.notes.append(text)

    def exchange(self, request):
        pieces, answers = self._source(request.source), {}
        for step in request.steps:
            self.steps.append(step.name)
            sent, answers = [piece for piece in pieces if piece.group == STOP], {}
            # Spark promises no order.
            for group in sorted({piece.group for piece in pieces} - {STOP}, reverse=True):
                assert 0 <= group < step.groups
                of_group = [piece for piece in pieces if piece.group == group]
                first, *others = self.run_group(RunGroup(step, group, of_group))
                if first.group == ANSWER:
                    answers[group] = first.data
                    sent += others
                else:
                    sent.append(first)
            pieces = sent
        self.kept.append(pieces)
        return Exchanged(answers, [unpacked(piece.data) for piece in pieces if piece.group == STOP], len(self.kept) - 1)

    def run_group(self, work):
        return work.run(0)

    def _source(self, source):
        if isinstance(source, int):
            return self.kept[source]
        pieces = []
        for group, address in enumerate(source):
            pieces.append(Piece(group, "", b""))
            pieces += (Piece(group, name, data) for name, data in self.files.get(address, {}).items())
        return pieces

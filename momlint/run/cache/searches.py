"""Keeps the files that the searches of a run have ruled out, so that the next run need not open them."""

from __future__ import annotations

from typing import Any

from momlint.base.recording import Recording


def searches_of(recording: Recording) -> dict[str, Any]:
    """Return the files of each question, and their stamps. A file without a reliable stamp is left out.

    A stamp was taken before its file was read. If the file changed in between, it never has that stamp again.
    """
    questions = {
        question: [file for file in files if recording.files.get(file)]
        for question, files in recording.ruled_out.items()
    }
    stamps = {file: recording.files[file] for files in questions.values() for file in files}
    return {"questions": questions, "stamps": stamps}


def recall_searches(recording: Recording, stored: dict[str, Any]) -> None:
    """Give a new recording the result of `searches_of`."""
    recording.earlier_ruled_out = {question: set(files) for question, files in stored["questions"].items()}
    recording.earlier_stamps = {file: tuple(stamp) for file, stamp in stored["stamps"].items()}

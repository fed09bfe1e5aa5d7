"""Test the notes about Spark's work, without starting Spark."""

from __future__ import annotations

from momlint.run.workers.spark_progress import INTERVAL, ShardRun, SparkProgress


def test_progress_needs_both_time_and_a_finished_shard() -> None:
    notes: list[str] = []
    progress = SparkProgress(notes.append)
    progress.update(1, INTERVAL)
    progress.begin("topic", 3, now=0.0)
    progress.update(1, INTERVAL / 2)
    assert notes == ["Spark stage 1: 3 shards by topic"]
    progress.update(1, INTERVAL)
    progress.update(1, 3 * INTERVAL)
    assert notes[1:] == ["Spark stage 1: 1 of 3 shards done"]


def test_stages_of_one_job_report_their_progress_in_turn() -> None:
    notes: list[str] = []
    progress = SparkProgress(notes.append)
    progress.begin("block of rows", 4, now=0.0, tasks_before=2)
    progress.begin("stem", 3, now=0.0, tasks_before=6, follows=True)
    for step, tasks in enumerate((2, 5, 7), 1):
        progress.update(tasks, step * INTERVAL)
    assert notes[2:] == ["Spark stage 1: 3 of 4 shards done", "Spark stage 2: 1 of 3 shards done"]


def test_the_summary_counts_a_repeated_shard_once() -> None:
    notes: list[str] = []
    progress = SparkProgress(notes.append)
    topics, colours = progress.begin("topic", 2, now=0.0), progress.begin("colour", 1, now=0.0)
    progress.summarise(
        [
            ShardRun(topics, 0, "lost", 7, 9.0),
            ShardRun(topics, 0, "north", 7, 1.0),
            ShardRun(topics, 1, "south", 7, 2.0),
            ShardRun(colours, 0, "north", 8, 0.5),
        ]
    )
    assert notes[2:] == [
        "Spark ran 3 shards: 2 by topic, 1 by colour",
        "2 workers on north ran 2 shards in 1.5 s of task time",
        "1 worker on south ran 1 shard in 2.0 s of task time",
    ]


def test_an_idle_session_says_so() -> None:
    notes: list[str] = []
    SparkProgress(notes.append).summarise([])
    assert notes[0].startswith("Spark ran no shards")

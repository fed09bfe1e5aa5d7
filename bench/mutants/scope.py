"""Lists the modules that get mutants, and the tests that run on them."""

from typing import NamedTuple


class Scope(NamedTuple):
    """Some `modules`, and some of their `tests`. CI runs those and others, so it catches at least as many."""

    modules: list[str]
    tests: list[str]


_BRIDGED = [
    "affected_topics",
    "deliveries/confirming",
    "failure_search/ahead",
    "failure_search/listing",
    "failure_search/queries",
    "failure_search/screening",
    "failure_search/suspects",
    "failure_search/twin_failures",
    "fault_tolerance/bases",
    "fault_tolerance/branches",
    "fault_tolerance/outages",
    "fault_tolerance/receivers",
    "fault_tolerance/sampling",
    "fault_tolerance/screened_colours",
    "fault_tolerance/screened_levels",
    "fault_tolerance/single_failures",
    "fault_tolerance/violation_search",
    "model/leaves",
    "model/meshes",
    "model/ports",
    "model/traits",
    "model/twin_edges",
    "propagation/last_hop",
    "propagation/signatures",
    "propagation/probing",
    "propagation/pruning",
    "propagation/reduction",
    "propagation/region_search",
    "requirement_keys",
    "specifications/spare_twins",
    "specifications/stand_ins",
]
_ROUTED = [
    "checks/find_cut_beyond_uplink",
    "levels",
    "listed_failures",
    "overlay/dead_ends",
    "overlay/entries_used",
    "specs/twin_destinations",
]

_REDUCTIONS = [
    *(f"momlint/analysers/bridged/{name}.py" for name in _BRIDGED),
    *(f"momlint/analysers/routed/{name}.py" for name in _ROUTED),
    "momlint/checking/advice/trials.py",
]

_TESTS_OF_REDUCTIONS = [
    "tests/prove/bridged/requirements/test_screening.py",
    "tests/prove/bridged/requirements/test_skipped_work.py",
    "tests/prove/bridged/requirements/test_tolerance_query.py",
    "tests/prove/bridged/test_address_choices.py",
    "tests/prove/bridged/test_bases.py",
    "tests/prove/bridged/test_outages.py",
    "tests/prove/bridged/test_signatures.py",
    "tests/prove/bridged/test_pruning.py",
    "tests/prove/bridged/test_reduction_conditions.py",
    "tests/prove/bridged/test_reductions.py",
    "tests/prove/bridged/test_repairs.py",
    "tests/prove/bridged/test_second_opinion.py",
    "tests/prove/bridged/test_time_limits.py",
    "tests/prove/routed/test_solved_static_routes.py",
    "tests/prove/test_credit.py",
    "tests/prove/test_many_scenarios.py",
    "tests/prove/test_odd_leaves.py",
    "tests/prove/test_service_levels.py",
    "tests/prove/unprotected/test_core_cuts.py",
    "tests/comparison/test_affected_topics.py",
    "tests/reference/test_bridged_twins.py",
    "tests/reference/test_reduction_series.py",
    "tests/reference/test_routed_twins.py",
]

_CLASSES = (
    "anchors blocks catalogue check combining conditions index members partition proofs rows samples signatures slices "
    "table_files tallies units versions"
)
_BACKLOG_SUMS = "answers/backlog_sums storage/loads storage/overflows storage/queues storage/subscriber_backlogs"
_TESTS_OF_TABLES = [
    "tests/prove/bridged/backlogs/test_commands.py",
    "tests/prove/bridged/backlogs/test_files.py",
    "tests/prove/bridged/backlogs/test_separate_queues.py",
    "tests/prove/bridged/backlogs/test_standbys.py",
    "tests/prove/bridged/backlogs/test_subscribers.py",
    "tests/prove/bridged/backlogs/test_sums.py",
    "tests/checking/large_tables/test_merged_claims.py",
    "tests/checking/large_tables/test_samples.py",
    "tests/checking/large_tables/test_traps.py",
    "tests/model/topology/test_row_accounts.py",
    "tests/run/workers/test_spread_catalogue.py",
]

SCOPES = {
    "reductions": Scope(_REDUCTIONS, _TESTS_OF_REDUCTIONS),
    "tables": Scope(
        [
            *(f"momlint/lint/classes/{name}.py" for name in _CLASSES.split()),
            *(f"momlint/analysers/bridged/{name}.py" for name in _BACKLOG_SUMS.split()),
        ],
        _TESTS_OF_TABLES,
    ),
}

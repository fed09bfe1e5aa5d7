"""Reads the files in ``rules/`` and their traits. `momlint.findings.catalogue` builds the rules from those files.

Shared code asks for a trait, as in ``traits_of(finding.code).is_syntax_error``, and lists no codes. A plain check
without findings reads no rule file, so test a cheaper condition first on that path.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, Literal, NamedTuple

from momlint.base import resources
from momlint.base.errors import InternalError


class RuleTraits(NamedTuple):
    """The ``traits`` section of a rule file. It is internal: no output shows it, and a custom rule has the defaults."""

    # Input

    #: After its finding, a file's content or a part of it is missing from the topology.
    leaves_input_unread: bool = False
    #: After its finding, a file was read, but a value, setting or link in it was not understood.
    leaves_setting_unread: bool = False
    #: Its message can quote any text near the error, so masking treats that text as a possible secret.
    is_syntax_error: bool = False
    #: It may name a key that momlint or the broker does not know. The value of such a key may be a secret.
    may_name_unknown_key: bool = False
    #: It reports a name that nothing declares, so the search for its cause tries other spellings.
    reports_undeclared_name: bool = False
    #: In a link of a topology file, it shows that the product cannot run the link at all. A cycle does not: it has the
    #: same effect as in configuration files.
    prevents_link: bool = False

    # Analysis

    #: It is about delivery or budgets after a failure, so it runs for each service level. Other routed rules run once.
    runs_per_service_level: bool = False
    #: It also searches the whole topology for loops, because no message may circle in the failure of any level.
    finds_loops_across_levels: bool = False
    #: Its routed findings name every topic that violates it.
    names_all_violating_topics: bool = False
    #: The budgets that it reads. If it runs out of time, the topics without such a budget stay decided.
    budget_measures: tuple[Literal["latency", "hops"], ...] = ()
    #: It reports a loop of a bridged topology. If the user accepts that loop, the search goes on after it.
    reports_bridged_loop: bool = False
    #: Its finding shows a lost message, so it violates a custom rule of the kind ``survives``.
    violates_survives: bool = False
    #: The help of that violation. A custom rule is not in the file, so `tolerate` and `unprotected` cannot satisfy it.
    survives_help: str = ""
    #: The fault that it reports from the bounded model checking of a site's failover.
    failover_fault: Literal["number", "lost", "twice", "order"] | None = None
    #: It also reports a loss or a reused number whose only cause is the lack of one of these safeguards.
    failover_safeguards: tuple[str, ...] = ()
    #: It reports that no topic needs something. In a large table, that holds only if it holds in every slice.
    must_hold_in_every_slice: bool = False

    # Causes and trials

    #: What is wrong with the messages, if an entry of ``brokers`` or ``links`` can cause its finding. A rule about
    #: routing tables has none, because its finding is already at the row.
    symptoms: tuple[Literal["loss", "excess", "delay"], ...] = ()
    #: Its findings are notes that no trial reads, so a replay skips the rule.
    is_skipped_in_replays: bool = False
    #: Its own help also says how to accept the cut.
    explains_accepting_cut: bool = False
    #: An edit that adds its finding breaks or hides the input, so that edit is no correction.
    invalidates_correction: bool = False
    #: It is about the use of filters. In a trial of some topics, a filter may look unused because only others pass it.
    judges_filter_use: bool = False
    #: Its finding hides no fault of a topic that holds. A loop is different: it hides the others over its connections.
    hides_no_other_topic: bool = False

    # Comparisons

    #: It compares a design with its deployment. Differences that one mistake explains become one finding.
    compares_with_design: bool = False
    #: In a comparison of revisions, its finding says that one side of a connection or a name has changed alone.
    reports_one_sided_change: bool = False
    #: It may report the same connection as the rule about broken connections.
    may_repeat_broken_connection: bool = False
    #: A requirement violates it if a message is lost, in normal operation or after a failure.
    marks_requirement_lost: bool = False
    #: If brokers compute their paths, it only reports that no path is left. Another link cannot cause that.
    reports_only_cuts: bool = False

    # Fixes

    #: A change of routes can fix it.
    has_route_fix: bool = False
    #: Its routes deliver, but not on a shortest path.
    reports_detour: bool = False
    #: ``momlint fix`` has candidates for it in bridged topologies.
    has_bridged_fix: bool = False
    #: Editors offer a fix for each of its findings, even without a root cause. The two kinds of fix above imply this.
    has_editor_fix: bool = False

    # Output

    #: Its notes limit the verdict, so the brief report ranks them before other notes.
    note_limits_verdict: bool = False
    #: It reports unnecessary text, which editors show faded.
    marks_unnecessary_text: bool = False
    #: It reports what one colour cuts off, which says nothing about the other colours in a diagram.
    is_about_one_colour: bool = False
    #: The status in a diagram of a route that violates it.
    route_status: Literal["lost", "leaks", "late", "open"] = "open"
    #: The key of its finding's data that names a harmed broker, if no route in a diagram shows that harm.
    harmed_broker_key: str = ""


@cache
def rule_paths() -> Mapping[str, str]:
    """Return the path of each built-in rule below ``rules/`` by its code, in the order of the codes."""
    paths = {path.rpartition("/")[2].partition("-")[0]: path for path in resources.names("rules", ".yaml")}
    return dict(sorted(paths.items()))


def codes_in(category: str) -> frozenset[str]:
    """Return the codes of the rules in one folder of ``rules/``. This reads no file."""
    return frozenset(code for code, path in rule_paths().items() if path.startswith(f"{category}/"))


@cache
def read_rule(code: str) -> Mapping[str, Any]:
    """Return the content of a built-in rule's file."""
    import yaml

    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    content: dict[str, Any] = yaml.load(resources.read_text("rules", rule_paths()[code]), Loader=loader)
    return content


@cache
def traits_of(code: str) -> RuleTraits:
    """Return the traits of a built-in or custom rule. Raises `InternalError` if its file has an unknown trait."""
    declared: dict[str, Any] = {}
    if code in rule_paths():
        for trait, value in read_rule(code).get("traits", {}).items():
            if trait not in RuleTraits._fields:
                raise InternalError(f"rules/{rule_paths()[code]} has the unknown trait `{trait}`")
            declared[trait] = tuple(value) if isinstance(value, list) else value
    return RuleTraits(**declared)


@cache
def codes_with(trait: str) -> tuple[str, ...]:
    """Return the sorted codes of the rules that declare a trait. This opens every rule file, so prefer `traits_of`."""
    default = RuleTraits._field_defaults[trait]
    # Parsing is slow, so skip the files that do not mention the trait.
    mentioning = (code for code, path in rule_paths().items() if trait in resources.read_text("rules", path))
    return tuple(code for code in mentioning if getattr(traits_of(code), trait) != default)

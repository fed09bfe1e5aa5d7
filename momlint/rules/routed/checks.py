"""Lists the function that finds the violations of each rule about a routed topology.

A module is imported when one of its rules runs, so a file without recovery tables loads none of their rules.
"""

from __future__ import annotations

from typing import Final

#: Each function takes a `CheckContext`. `momlint.base.loading.load` imports it.
CHECKS: Final = {
    "MOM301": "momlint.rules.routed.deliveries:find_unreachable_subscriber",
    "MOM302": "momlint.rules.routed.deliveries:find_forwarding_loop",
    "MOM303": "momlint.rules.routed.deliveries:find_black_hole",
    "MOM304": "momlint.rules.routed.deliveries:find_next_hop_not_neighbour",
    "MOM305": "momlint.rules.routed.routes:find_detour",
    "MOM306": "momlint.rules.routed.routes:find_latent_fault",
    "MOM307": "momlint.rules.routed.routes:find_tie_loses_message",
    "MOM308": "momlint.rules.routed.routes:find_unsafe_uplink",
    "MOM309": "momlint.rules.routed.deliveries:find_competing_subscribers",
    "MOM401": "momlint.rules.routed.recovery:find_scenario_clash",
    "MOM402": "momlint.rules.routed.recovery:find_failure_without_scenario",
    "MOM403": "momlint.rules.routed.recovery:find_route_uses_failed_element",
    "MOM404": "momlint.rules.routed.recovery:find_ambiguous_entry",
    "MOM405": "momlint.rules.routed.recovery:find_missing_entry",
    "MOM406": "momlint.rules.routed.recovery:find_not_shortest_after_failure",
    "MOM407": "momlint.rules.routed.recovery:find_mixed_scenario_loop",
    "MOM408": "momlint.rules.routed.recovery:find_redundant_entry",
    "MOM409": "momlint.rules.routed.failover:find_bad_takeover",
    "MOM410": "momlint.rules.routed.recovery:find_protocol_does_not_settle",
    "MOM411": "momlint.rules.routed.recovery:find_outdated_tables",
    "MOM501": "momlint.rules.routed.failures:find_single_point_of_failure",
    "MOM502": "momlint.rules.routed.failures:find_failure_not_tolerated",
    "MOM503": "momlint.rules.routed.failures:find_empty_scenario",
    "MOM506": "momlint.rules.routed.failures:find_scenario_cuts_off_broker",
    "MOM510": "momlint.rules.routed.failures:find_cut_beyond_uplink",
    "MOM511": "momlint.rules.routed.missing_settings:find_relay_without_location",
    "MOM601": "momlint.rules.routed.budgets:find_latency_budget_exceeded",
    "MOM602": "momlint.rules.routed.budgets:find_hop_budget_exceeded",
    "MOM603": "momlint.rules.routed.missing_settings:find_budget_without_latencies",
    "MOM604": "momlint.rules.routed.budgets:find_tie_exceeds_budget",
    "MOM701": "momlint.rules.routed.specifications:find_spec_false",
}

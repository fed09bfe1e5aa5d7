"""The reference for the selectors of custom rules.

The key ``rules`` of a generated document is no part of the topology. It maps a check to its parameters.
"""


def selects(selector, name, item):
    """Return whether a selector chooses a broker or an entry of ``topics``."""
    if "names" in selector and name not in selector["names"]:
        return False
    return "tags" not in selector or not {*selector["tags"]}.isdisjoint(item.get("tags", ()))


def selected_keys(rule, entries):
    """Return the keys of the entries of ``topics`` that a rule is about."""
    return [key for key, entry in entries.items() if selects(rule.get("topics", {}), key, entry)]


def outside_brokers(rule, brokers):
    """Return the brokers that a ``stays-within`` rule does not allow."""
    return {name for name, broker in brokers.items() if not selects(rule["brokers"], name, broker)}


def is_measured(rule, brokers, source, destination):
    """Return whether a ``hops-within`` rule is about two brokers. A broker without a site is a site of its own."""
    sites = {brokers[name].get("site", name) for name in (source, destination)}
    return rule.get("between") != "sites" or len(sites) == 2

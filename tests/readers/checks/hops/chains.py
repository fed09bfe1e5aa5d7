"""Reads the conditions of links from `momlint inspect`."""

from tests.support.repositories import inspect


def conditions(source, target, *arguments):
    """Return the JSON record of each condition of the first link from `source` to `target`, by its name."""
    links = [link for deployment in inspect(*arguments) for link in deployment["links"]]
    link = next(link for link in links if (link["from"], link["to"]) == (source, target))
    return {entry["condition"]: entry for entry in link["conditions"]}


def standings(source, target, *arguments):
    """Return `met`, `broken` or `assumed` for each condition of a link, such as `{"start": "met", ...}`."""
    return {name: entry["state"] for name, entry in conditions(source, target, *arguments).items()}

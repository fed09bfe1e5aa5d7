"""Shrinks a document for as long as it keeps a property."""

import copy


def _paths(value, path=()):
    """Yield the path of each key and item, the outer ones first."""
    if isinstance(value, dict | list):
        keys = [*value] if isinstance(value, dict) else range(len(value))
        yield from ((*path, key) for key in keys)
        for key in keys:
            yield from _paths(value[key], (*path, key))


def _without(document, path):
    smaller = copy.deepcopy(document)
    owner = smaller
    for key in path[:-1]:
        owner = owner[key]
    del owner[path[-1]]
    return smaller


def shrunk(document, keeps_property):
    """Remove keys and items one at a time, until each removal would lose the property."""
    position, is_smaller = 0, False
    while True:
        paths = [*_paths(document)]
        if position >= len(paths):
            if not is_smaller:
                return document
            position, is_smaller = 0, False
        elif keeps_property(smaller := _without(document, paths[position])):
            document, is_smaller = smaller, True
        else:
            position += 1

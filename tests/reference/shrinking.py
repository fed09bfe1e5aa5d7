"""Shrinks a document for as long as it keeps a property."""

import copy


def _paths(value, kept, path=()):
    """Yield the path of each key and item, the outer ones first. Skip the keys that are `kept`."""
    if isinstance(value, dict | list):
        keys = [key for key in value if key not in kept] if isinstance(value, dict) else range(len(value))
        yield from ((*path, key) for key in keys)
        for key in keys:
            yield from _paths(value[key], kept, (*path, key))


def _without(document, path):
    smaller = copy.deepcopy(document)
    owner = smaller
    for key in path[:-1]:
        owner = owner[key]
    del owner[path[-1]]
    return smaller


def shrunk(document, keeps_property, kept=()):
    """Remove keys and items one at a time, until each removal would lose the property. The `kept` keys stay."""
    position, is_smaller = 0, False
    while True:
        paths = [*_paths(document, kept)]
        if position >= len(paths):
            if not is_smaller:
                return document
            position, is_smaller = 0, False
        elif keeps_property(smaller := _without(document, paths[position])):
            document, is_smaller = smaller, True
        else:
            position += 1

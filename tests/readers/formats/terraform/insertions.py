"""Inserts unlisted constructs into Terraform modules."""

from random import Random

from tests.readers.formats.unlisted import unlisted_name


def inserted(files, marker, seed, forms):
    """Return a file in which one marker became an unlisted construct. Consecutive seeds select consecutive markers."""
    random = Random(seed)
    places = [(name, at) for name, text in files.items() for at in range(len(text)) if text.startswith(marker, at)]
    name, at = places[seed % len(places)]
    return {name: files[name][:at] + random.choice(forms) % unlisted_name(random) + files[name][at + len(marker) :]}

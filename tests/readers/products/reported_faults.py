"""Checks small Compose projects, and names the findings of a refused link."""

import json

from tests.support.repositories import check, codes, write

REFUSED = ["MOM808 warning"]
#: Stock containers show both sides of the fault.
CERTAINLY_REFUSED = ["MOM808 error"]


def found(files):
    write(files)
    return codes(check())


def compose(image, path, configs, **more):
    services = {name: {"image": image, "volumes": [f"./{name}.cfg:{path}"], **more} for name in configs}
    files = {f"{name}.cfg": text for name, text in configs.items()}
    return {"compose.yaml": f"services: {json.dumps(services, indent=1)}\n", **files}

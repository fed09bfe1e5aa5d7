"""Manifests of two sites, and the commands that deploy them."""

ENVSUBST = "SITE={0} PEER={1} envsubst < b.yaml | kubectl apply -n x -f -\n"


def both(command, back="edge"):
    return command.format("edge", "hub") + command.format("hub", back)

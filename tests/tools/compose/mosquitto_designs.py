"""Builds small Mosquitto designs, and reads their written files."""

from tests.tools.compose.designs import contents

SALES = '"sales/#": {publishers: [shop], subscribers: [hub], durable: true}'
UPLINK = 'from: shop, to: hub, topics: ["sales/#"], durable: true'


def through(relay, uplink=UPLINK):
    """Return a design in which `hub` and `spare` both lead to `office`."""
    onward = [f'from: {hub}, to: office, topics: ["sales/#"], durable: true' for hub in ("hub", "spare")]
    topics = SALES.replace("hub", "office")
    return design(uplink.replace("hub", relay), *onward, topics=topics, brokers="[shop, hub, spare, office]")


def downlink(*filters, durable="true", **keys):
    topics = ", ".join(f'"{each}"' for each in filters)
    down = f"connection: wan, from: hub, to: shop, durable: {durable}, topics: [{topics}]"
    return design(f"connection: wan, {UPLINK}", down, **keys)


def design(*links, topics="", brokers="[shop, hub, spare]"):
    entries = "".join(f"  - {{{link}}}\n" for link in links)
    requirements = f"topics:\n  {topics}\n" if topics else ""
    return f"momlint: 1\nrouting: {{product: mosquitto}}\nbrokers: {brokers}\nlinks:\n{entries}{requirements}"


def lines(path, *keys):
    return [line for line in contents()[path].decode().splitlines() if line.startswith(keys)]


def grants(broker, user):
    """Return the lines of a user in an access list, without the one for the state of its bridge."""
    section = contents()[f"{broker}/acl"].decode().partition(f"\nuser {user}\n")[2].partition("\n\n")[0]
    return [line for line in section.splitlines() if not line.endswith("/state")]

"""A shop whose connector leads to a master and its slave."""

from tests.brokers.activemq import broker

PAIR = "tcp://main:61616,tcp://spare:61616"
#: Whether a connector with each URI forwards after a failover.
FOLLOWS_FAILOVER = {
    f"static:(failover:({PAIR})?randomize=false)": False,
    f"static:(failover:({PAIR})?randomize=false&amp;maxReconnectAttempts=0)": True,
    f"static:(failover:({PAIR})?randomize=false)?maxReconnectAttempts=0": False,
    f"static:(failover:({PAIR})?randomize=false)?discovered.maxReconnectAttempts=0": True,
    f"static:failover:({PAIR})?randomize=false": False,
    f"static:failover:({PAIR})?randomize=false&amp;maxReconnectAttempts=0": True,
    f"masterslave:({PAIR})": True,
}


def files(uri, store="/mnt/shared", failures="colours: {main-lost: [main]}"):
    kahadb = f'<kahaDB directory="{store}" journalMaxFileLength="1mb" preallocationScope="none"/>'
    adapter = f"<persistenceAdapter>{kahadb}</persistenceAdapter>"
    pair = {f"{name}.xml": broker(name, more=adapter).replace(' persistent="false"', "") for name in ("main", "spare")}
    topics = "topics: {sales: {publishers: [shop], subscribers: [main]}}"
    return pair | {
        "shop.xml": broker("shop", f'<networkConnector name="up" uri="{uri}"/>'),
        "topology.yaml": f"momlint: 1\ndeployment: .\n{topics}\n{failures}\n",
    }

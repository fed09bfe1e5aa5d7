"""Draws a random estate with rows and exceptions, and writes out its long form with plain loops."""

import csv
import io
from random import Random

#: A small sound estate. Shop 3 has one uplink.
SHOPS = "id,city,hub,ms,backup,backup_ms\n1,Leeds,north,4,south,11\n2,Bath,south,3.5,north,12\n3,,north,38,,\n"
TOPOLOGY = """momlint: 1
brokers:
  "hub-{hub}": {for_each: {hub: [north, south]}}
  "shop-{id}": {for_each: shops.csv, site: "{city}"}
links:
  - {between: [hub-north, hub-south], latency_ms: 8}
  - {for_each: shops.csv, between: ["shop-{id}", "hub-{hub}"], latency_ms: "{ms}"}
  - {for_each: shops.csv, between: ["shop-{id}", "hub-{backup}"], latency_ms: "{backup_ms}"}
topics:
  "sales/{id}": {for_each: shops.csv, publishers: ["shop-{id}"], subscribers: ["hub-{hub}"], max_latency_ms: 50}
"""

REGIONS = ["eu", "eu-west", "us", "são paulo"]
CITIES = ["Leeds", "a, b", 'the "old" town', "x;y", "{id}", "*", "1..3", "007", "true", "two\nlines", "=1+1", ""]


def random_shops(random: Random) -> list[dict[str, str]]:
    shops = []
    for id_ in random.sample(["1", "01", "10", "a", "a-b", "győr", "no", "1.0", "x y"], random.randint(3, 7)):
        hub, backup = random.sample(REGIONS, 2)
        has_backup = random.random() < 0.7
        shop = {"id": id_, "city": random.choice(CITIES), "r": hub, "ms": str(random.randint(1, 400) / 4)}
        shop["backup"] = backup if has_backup else ""
        shop["backup_ms"] = str(random.randint(0, 90)) if has_backup else ""
        shop["relays"] = random.choice(["true", "false"])
        shop["hops"] = str(random.randint(2, 9))
        shops.append(shop)
    return shops


def saved_sheet(random: Random, shops: list[dict[str, str]]) -> bytes:
    """Return the shops as some spreadsheet would save them."""
    columns = random.sample([*shops[0], "note"], len(shops[0]) + 1)
    text = io.StringIO()
    writer = csv.writer(
        text,
        delimiter=random.choice(",;\t|"),
        lineterminator=random.choice(["\n", "\r\n"]),
        quoting=random.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL]),
    )
    if random.random() < 0.3:
        writer.writerow(["Shops, by region"])
    writer.writerow(random.choice([name, name.upper(), f" {name} ", name.replace("_", " ")]) for name in columns)
    mark = random.choice(".,")
    for shop in [*shops, *random.sample(shops, random.randint(0, 1))]:
        cells = shop | {"ms": shop["ms"].replace(".", mark), "relays": shop["relays"].upper()}
        writer.writerow(cells.get(name, random.choice(CITIES)) for name in columns)
        if random.random() < 0.1:
            writer.writerow([""] * random.choice([0, len(columns)]))
    return text.getvalue().encode(random.choice(["utf-8", "utf-8-sig", "utf-16"]))


def estate(random: Random) -> tuple[dict, bytes, dict]:
    """Return a topology with rows, its `shops.csv`, and the same topology in the long form."""
    shops = random_shops(random)
    table = "shops.csv"
    if random.random() < 0.3:
        shops = [shop | {"city": shop["city"].replace("..", "")} for shop in shops]
        table = [{key: cell for key, cell in shop.items() if cell or shop is shops[0]} for shop in shops]
    closed = random.sample(shops, random.randint(0, 1))
    working = [shop for shop in shops if shop not in closed]
    short = {
        "brokers": {
            "hub-{r}-{i}": {"for_each": {"r": REGIONS, "i": ["1..2", "9"]}, "site": "{r}", "tags": ["t{i}"]},
            "shop-{id}": {"for_each": table, "site": "{city}", "transit": "{relays}"},
        },
        "links": [],
        "topics": {},
    }
    long = {"brokers": {}, "links": [], "topics": {}}
    for region in REGIONS:
        for number in "129":
            long["brokers"][f"hub-{region}-{number}"] = {"site": region, "tags": [f"t{number}"]}
    for shop in closed:
        short["brokers"]["shop-{id}"]["except"] = [f"shop-{shop['id']}"]
    for shop in working:
        long["brokers"][f"shop-{shop['id']}"] = {"site": shop["city"] or None, "transit": shop["relays"] == "true"}
    for add in (add_uplinks, add_tills, add_topics):
        add(random, short, long, table, working)
    random.shuffle(short["links"])
    cut = working[0]["r"]
    short["groups"] = {"cut": [{"between": [{"site": cut}, "shop-*"]}]}
    ends = [link["between"] for link in long["links"] if "between" in link]
    long["groups"] = {"cut": [f"{shop}--{hub}" for shop, hub in ends if long["brokers"][hub]["site"] == cut]}
    return {"momlint": 1, **short}, saved_sheet(random, shops), {"momlint": 1, **long}


def add_uplinks(random, short, long, table, shops):
    hubs, numbers = random.choice(
        [
            ("hub-{r}-1", "1"),
            ("hub-{r}-*", "129"),
            (["hub-{r}-1", "hub-{r}-9"], "19"),
            ({"site": "{r}", "tag": "t2"}, "2"),
            ({"name": "hub-{r}-*", "except": [{"tag": "t1"}]}, "29"),
        ]
    )
    short["links"].append({"for_each": table, "between": ["shop-{id}", hubs], "latency_ms": "{ms}", "cost": 2})
    short["links"].append({"for_each": table, "between": ["hub-{backup}-1", "shop-{id}"], "latency_ms": "{backup_ms}"})
    for shop in shops:
        name = f"shop-{shop['id']}"
        for number in numbers:
            ends = [name, f"hub-{shop['r']}-{number}"]
            long["links"].append({"between": ends, "latency_ms": float(shop["ms"]), "cost": 2})
        if shop["backup"]:
            long["links"].append({"between": [name, f"hub-{shop['backup']}-1"], "latency_ms": int(shop["backup_ms"])})
    if random.random() < 0.5:
        slow = random.choice(long["links"])
        slow["latency_ms"] = 600
        short["links"].append({"between": slow["between"], "latency_ms": 600})


def add_tills(random, short, long, table, shops):
    rows = []
    for shop in random.sample(shops, 2):
        last = random.randint(8, 11)
        rows.append({"id": shop["id"], "n": [f"08..{last}", "x"], "ms": last})
        for number in [*(f"{number:02}" for number in range(8, last + 1)), "x"]:
            till = f"till-{shop['id']}-{number}"
            long["brokers"][till] = {}
            long["links"].append({"from": till, "to": f"shop-{shop['id']}", "latency_ms": last})
    short["brokers"]["till-{id}-{n}"] = {"for_each": rows}
    tills = random.choice(["till-{id}-{n}", "till-{id}-*"])
    short["links"].append({"for_each": rows, "from": tills, "to": "shop-{id}", "latency_ms": "{ms}"})


def add_topics(random, short, long, table, shops):
    is_for_peers = random.random() < 0.5
    short["topics"]["sales/{id}"] = {
        "for_each": table,
        "publishers": ["shop-{id}"],
        "subscribers": [{"name": "shop-*", "except": ["shop-{id}"]} if is_for_peers else "hub-{r}-*"],
        "max_hops": "{hops}",
        "max_latency_ms": {"normal": "{ms}", "failure": 900},
    }
    for shop in shops:
        peers = [f"shop-{other['id']}" for other in shops if other is not shop]
        long["topics"][f"sales/{shop['id']}"] = {
            "publishers": [f"shop-{shop['id']}"],
            "subscribers": peers if is_for_peers else [f"hub-{shop['r']}-{number}" for number in "129"],
            "max_hops": int(shop["hops"]),
            "max_latency_ms": {"normal": float(shop["ms"]), "failure": 900},
        }

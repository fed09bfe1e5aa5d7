"""Two proved designs: one whose verdict has settings, and one whose verdict has exemptions."""

from tests.support.paths import CHECKOUT

KAFKA = (CHECKOUT / "examples" / "designs" / "kafka-zones.yaml").read_text(encoding="utf-8")
FLEET = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  hq:
  hub-a:
  hub-b:
  "shop-{n}": {for_each: {n: 1..6}}
  kiosk:
links:
  - {between: [hq, "hub-*"], topics: ["prices/#", "sales/#"]}
  - {from: hub-a, to: "shop-*", alternatives: {hub-a: [hub-b]}, topics: ["prices/#"]}
  - {from: "shop-*", to: hub-a, alternatives: {hub-a: [hub-b]}, topics: ["sales/#"]}
  - {from: hub-a, to: kiosk, topics: ["prices/#"]}
  - {from: kiosk, to: hub-a, topics: ["sales/#"]}
topics:
  "sales/{n}": {for_each: "shop-{n}", publishers: ["shop-{n}"], subscribers: [hq], never: ["shop-*"]}
  sales/kiosk: {publishers: [kiosk], subscribers: [hq]}
  "prices/#": {publishers: [hq], subscribers: ["shop-*", kiosk]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
  unprotected: [kiosk]
"""

momlint: 1
brokers: [hub-a, hub-b, shop]
links: [[hub-a, hub-b], [shop, "hub-*"]]
topics:
  prices: {publishers: [hub-a], subscribers: [shop]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
  takeover: {"hub-{i}": ["hub-{i}"]}
# expect: MOM205 8:14-8:23

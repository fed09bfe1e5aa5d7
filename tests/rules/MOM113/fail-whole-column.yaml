momlint: 1
brokers:
  hq:
  depot: {site: eu}
  "shop-{id}":
    site: "{region}"
    for_each:
      - {id: 1, region: EU}
      - {id: 2, region: EU}
links:
  - ["*", "*"]
topics:
  prices: {publishers: [hq], subscribers: [{site: eu}]}
# expect: MOM113 8:25-8:27

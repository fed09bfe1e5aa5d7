momlint: 1
brokers:
  hq:
  "shop-{id}":
    site: "{region}"
    for_each:
      - {id: 1, region: eu}
      - {id: 2, region: EU}
links:
  - [hq, "shop-*"]
  - [shop-1, shop-2]
topics:
  prices: {publishers: [hq], subscribers: [{site: eu, except: [{site: EU}]}]}

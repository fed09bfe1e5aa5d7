# An earlier release wrote hubs.cert for this file. Do not change either.
momlint: 1
routing: {uplinks: one, after_failure: keep}
brokers: {north: , south: , "shop-{n}": {for_each: {n: 1..100}, transit: false}}
links: [[north, south], ["shop-*", north], ["shop-*", south]]
topics: {prices: {publishers: [north], subscribers: ["shop-*"]}}

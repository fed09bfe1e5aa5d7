momlint: 1
brokers:
  hq:
  "hub-{i}": {for_each: {i: [a, b]}}
  "store-{n}": {for_each: {n: 1..3}, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {between: ["store-*", "hub-*"], latency_ms: 10}
topics:
  prices: {publishers: [hq], subscribers: ["store-*"], max_latency_ms: 20}
  sales: {publishers: ["store-*"], subscribers: [hq]}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]
  colours:
    1: []
    2: [hq--hub-a]
    3: [hq--hub-b]
    4: [store-1--hub-a]
    5: [store-1--hub-b]
    6: [store-2--hub-a]
    7: [store-2--hub-b]
    8: [store-3--hub-a]
    9: [store-3--hub-b]
    10: [hub-a]
    11: [hub-b]
  recovery:
    hq:
      - {to: hub-a, via: hub-a, except: [2, 10]}
      - {to: hub-b, via: hub-b, except: [3, 11]}
      - {to: store-1, via: hub-a, except: [2, 4, 10]}
      - {to: store-2, via: hub-a, except: [2, 6, 10]}
      - {to: store-3, via: hub-a, except: [2, 8, 10]}
      - {to: store-1, via: hub-b, colours: [2, 4, 10]}
      - {to: store-2, via: hub-b, colours: [2, 6, 10]}
      - {to: store-3, via: hub-b, colours: [2, 8, 10]}
    hub-a:
      - {to: hq, via: hq, except: [2, 10]}
      - {to: hub-b, via: hq, except: [2, 3, 10, 11]}
      - {to: store-1, via: store-1, except: [4, 10]}
      - {to: store-2, via: store-2, except: [6, 10]}
      - {to: store-3, via: store-3, except: [8, 10]}
      - {to: store-1, via: hq, colours: [4]}
      - {to: store-2, via: hq, colours: [6]}
      - {to: store-3, via: hq, colours: [8]}
    hub-b:
      - {to: hq, via: hq, except: [3, 11]}
      - {to: hub-a, via: hq, except: [2, 3, 10, 11]}
      - {to: store-1, via: store-1, except: [5, 11]}
      - {to: store-2, via: store-2, except: [7, 11]}
      - {to: store-3, via: store-3, except: [9, 11]}
      - {to: store-1, via: hq, colours: [5]}
      - {to: store-2, via: hq, colours: [7]}
      - {to: store-3, via: hq, colours: [9]}
    store-1:
      - {to: hq, via: hub-a, except: [2, 4, 10]}
      - {to: hub-a, via: hub-a, except: [4, 10]}
      - {to: hub-b, via: hub-b, except: [5, 11]}
      - {to: store-2, via: hub-a, except: [4, 6, 10]}
      - {to: store-3, via: hub-a, except: [4, 8, 10]}
      - {to: hq, via: hub-b, colours: [2, 4, 10]}
      - {to: hub-a, via: hub-b, colours: [4]}
      - {to: store-2, via: hub-b, colours: [4, 6, 10]}
      - {to: store-3, via: hub-b, colours: [4, 8, 10]}
      - {to: hub-b, via: hub-a, colours: [5]}
    store-2:
      - {to: hq, via: hub-a, except: [2, 6, 10]}
      - {to: hub-a, via: hub-a, except: [6, 10]}
      - {to: hub-b, via: hub-b, except: [7, 11]}
      - {to: store-1, via: hub-a, except: [4, 6, 10]}
      - {to: store-3, via: hub-a, except: [6, 8, 10]}
      - {to: hq, via: hub-b, colours: [2, 6, 10]}
      - {to: store-1, via: hub-b, colours: [4, 6, 10]}
      - {to: hub-a, via: hub-b, colours: [6]}
      - {to: store-3, via: hub-b, colours: [6, 8, 10]}
      - {to: hub-b, via: hub-a, colours: [7]}
    store-3:
      - {to: hq, via: hub-a, except: [2, 8, 10]}
      - {to: hub-a, via: hub-a, except: [8, 10]}
      - {to: hub-b, via: hub-b, except: [9, 11]}
      - {to: store-1, via: hub-a, except: [4, 8, 10]}
      - {to: store-2, via: hub-a, except: [6, 8, 10]}
      - {to: hq, via: hub-b, colours: [2, 8, 10]}
      - {to: store-1, via: hub-b, colours: [4, 8, 10]}
      - {to: store-2, via: hub-b, colours: [6, 8, 10]}
      - {to: hub-a, via: hub-b, colours: [8]}
      - {to: hub-b, via: hub-a, colours: [9]}
  planned:
    network: "e13fe40bf6e1"
    added: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]

momlint: 1
brokers:
  hq:
  "hub-{i}": {for_each: {i: [a, b]}}
  "store-{store}": {for_each: stores.csv, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {for_each: stores.csv, between: ["store-{store}", "hub-*"], latency_ms: "{line_ms}"}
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
    10: [store-4--hub-a]
    11: [store-4--hub-b]
    12: [store-5--hub-a]
    13: [store-5--hub-b]
    14: [store-6--hub-a]
    15: [store-6--hub-b]
    16: [store-7--hub-a]
    17: [store-7--hub-b]
    18: [store-8--hub-a]
    19: [store-8--hub-b]
    20: [store-9--hub-a]
    21: [store-9--hub-b]
    22: [store-10--hub-a]
    23: [store-10--hub-b]
    24: [store-11--hub-a]
    25: [store-11--hub-b]
    26: [store-12--hub-a]
    27: [store-12--hub-b]
    28: [hub-a]
    29: [hub-b]
  recovery:
    "store-*":
      - {to: hq, via: hub-b, colours: [2]}
      - {to: store-2, via: hub-b, colours: [6]}
      - {to: store-3, via: hub-b, colours: [8]}
      - {to: store-4, via: hub-b, colours: [10]}
      - {to: store-5, via: hub-b, colours: [12]}
      - {to: store-6, via: hub-b, colours: [14]}
      - {to: store-7, via: hub-b, colours: [16]}
      - {to: store-8, via: hub-b, colours: [18]}
      - {to: store-9, via: hub-b, colours: [20]}
      - {to: store-10, via: hub-b, colours: [22]}
      - {to: store-11, via: hub-b, colours: [24]}
      - {to: store-12, via: hub-b, colours: [26]}
      - {to: store-1, via: hub-b, colours: [4]}
    hq:
      - {to: "store-*", via: hub-a, except: [2, 28]}
      - {to: "store-*", via: hub-b, colours: [2, 28]}
      - {to: store-1, via: hub-b, colours: [4]}
      - {to: store-2, via: hub-b, colours: [6]}
      - {to: store-3, via: hub-b, colours: [8]}
      - {to: store-4, via: hub-b, colours: [10]}
      - {to: store-5, via: hub-b, colours: [12]}
      - {to: store-6, via: hub-b, colours: [14]}
      - {to: store-7, via: hub-b, colours: [16]}
      - {to: store-8, via: hub-b, colours: [18]}
      - {to: store-9, via: hub-b, colours: [20]}
      - {to: store-10, via: hub-b, colours: [22]}
      - {to: store-11, via: hub-b, colours: [24]}
      - {to: store-12, via: hub-b, colours: [26]}
      - {to: hub-a, via: hub-a, except: [2, 28]}
      - {to: hub-b, via: hub-b, except: [3, 29]}
    hub-a:
      - {to: "store-*", via: "store-*", except: [28]}
      - {to: store-1, via: hq, colours: [4]}
      - {to: store-2, via: hq, colours: [6]}
      - {to: store-3, via: hq, colours: [8]}
      - {to: store-4, via: hq, colours: [10]}
      - {to: store-5, via: hq, colours: [12]}
      - {to: store-6, via: hq, colours: [14]}
      - {to: store-7, via: hq, colours: [16]}
      - {to: store-8, via: hq, colours: [18]}
      - {to: store-9, via: hq, colours: [20]}
      - {to: store-10, via: hq, colours: [22]}
      - {to: store-11, via: hq, colours: [24]}
      - {to: store-12, via: hq, colours: [26]}
      - {to: hq, via: hq, except: [2, 28]}
      - {to: hub-b, via: hq, except: [2, 3, 28, 29]}
    hub-b:
      - {to: "store-*", via: "store-*", except: [29]}
      - {to: store-1, via: hq, colours: [5]}
      - {to: store-2, via: hq, colours: [7]}
      - {to: store-3, via: hq, colours: [9]}
      - {to: store-4, via: hq, colours: [11]}
      - {to: store-5, via: hq, colours: [13]}
      - {to: store-6, via: hq, colours: [15]}
      - {to: store-7, via: hq, colours: [17]}
      - {to: store-8, via: hq, colours: [19]}
      - {to: store-9, via: hq, colours: [21]}
      - {to: store-10, via: hq, colours: [23]}
      - {to: store-11, via: hq, colours: [25]}
      - {to: store-12, via: hq, colours: [27]}
      - {to: hq, via: hq, except: [3, 29]}
      - {to: hub-a, via: hq, except: [2, 3, 28, 29]}
    store-1:
      - {to: "*", via: hub-a, except: [4, 28]}
      - {to: "*", via: hub-b, colours: [4, 28]}
      - {to: hub-b, via: hub-b, except: [5, 29]}
    store-2:
      - {to: "*", via: hub-a, except: [6, 28]}
      - {to: "*", via: hub-b, colours: [6, 28]}
      - {to: hub-b, via: hub-b, except: [7, 29]}
    store-3:
      - {to: "*", via: hub-a, except: [8, 28]}
      - {to: "*", via: hub-b, colours: [8, 28]}
      - {to: hub-b, via: hub-b, except: [9, 29]}
    store-4:
      - {to: "*", via: hub-a, except: [10, 28]}
      - {to: "*", via: hub-b, colours: [10, 28]}
      - {to: hub-b, via: hub-b, except: [11, 29]}
    store-5:
      - {to: "*", via: hub-a, except: [12, 28]}
      - {to: "*", via: hub-b, colours: [12, 28]}
      - {to: hub-b, via: hub-b, except: [13, 29]}
    store-6:
      - {to: "*", via: hub-a, except: [14, 28]}
      - {to: "*", via: hub-b, colours: [14, 28]}
      - {to: hub-b, via: hub-b, except: [15, 29]}
    store-7:
      - {to: "*", via: hub-a, except: [16, 28]}
      - {to: "*", via: hub-b, colours: [16, 28]}
      - {to: hub-b, via: hub-b, except: [17, 29]}
    store-8:
      - {to: "*", via: hub-a, except: [18, 28]}
      - {to: "*", via: hub-b, colours: [18, 28]}
      - {to: hub-b, via: hub-b, except: [19, 29]}
    store-9:
      - {to: "*", via: hub-a, except: [20, 28]}
      - {to: "*", via: hub-b, colours: [20, 28]}
      - {to: hub-b, via: hub-b, except: [21, 29]}
    store-10:
      - {to: "*", via: hub-a, except: [22, 28]}
      - {to: "*", via: hub-b, colours: [22, 28]}
      - {to: hub-b, via: hub-b, except: [23, 29]}
    store-11:
      - {to: "*", via: hub-a, except: [24, 28]}
      - {to: "*", via: hub-b, colours: [24, 28]}
      - {to: hub-b, via: hub-b, except: [25, 29]}
    store-12:
      - {to: "*", via: hub-a, except: [26, 28]}
      - {to: "*", via: hub-b, colours: [26, 28]}
      - {to: hub-b, via: hub-b, except: [27, 29]}
  planned:
    network: "d15e5af3e19e"
    added: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29]

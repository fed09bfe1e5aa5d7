momlint: 1
routing:
  "product": "kafka"
brokers:
  "hub-a": {}
  "hub-b": {}
  "dc00": {}
  "dc01": {}
  "dc02": {}
  "dc03": {}
links:
  - {"from": "dc00", "to": "hub-a", "topics": ["dc00.gold.billing.t0", "dc00.std.search.t3", "dc00.gold.orders.t5"]}
  - {"from": "dc00", "to": "hub-b", "topics": ["dc00.gold.billing.t0", "dc00.gold.orders.t5"]}
  - {"from": "dc01", "to": "hub-a", "topics": ["dc01.std.orders.t4"]}
  - {"from": "dc03", "to": "hub-a", "topics": ["dc03.std.fraud.t1", "dc03.std.audit.t2"]}
  - {"from": "hub-a", "to": "dc00", "topics": ["dc03.dc03.std.audit.t2", "dc01.dc01.std.orders.t4"]}
  - {"from": "hub-a", "to": "dc01", "topics": ["dc00.dc00.gold.billing.t0", "dc03.dc03.std.fraud.t1", "dc00.dc00.std.search.t3"]}
  - {"from": "hub-a", "to": "dc02", "topics": ["dc03.dc03.std.fraud.t1", "dc00.dc00.std.search.t3", "dc01.dc01.std.orders.t4", "dc00.dc00.gold.orders.t5"]}
  - {"from": "hub-a", "to": "dc03", "topics": ["dc01.dc01.std.orders.t4"]}
  - {"from": "hub-b", "to": "dc01", "topics": ["dc00.dc00.gold.billing.t0"]}
  - {"from": "hub-b", "to": "dc02", "topics": ["dc00.dc00.gold.orders.t5"]}
topics:
  "dc00.gold.billing.t0": {"publishers": ["dc00"], "subscribers": ["dc01"], "tolerate": {"brokers": 1, "among": ["hub-a", "hub-b"]}, "duplicates": "allow", "arrives_as": "hub-?.dc00.dc00.gold.billing.t0"}
  "dc03.std.fraud.t1": {"publishers": ["dc03"], "subscribers": ["dc01", "dc02"], "arrives_as": "hub-a.dc03.dc03.std.fraud.t1"}
  "dc03.std.audit.t2": {"publishers": ["dc03"], "subscribers": ["dc00"], "arrives_as": "hub-a.dc03.dc03.std.audit.t2"}
  "dc00.std.search.t3": {"publishers": ["dc00"], "subscribers": ["dc02", "dc01"], "arrives_as": "hub-a.dc00.dc00.std.search.t3"}
  "dc01.std.orders.t4": {"publishers": ["dc01"], "subscribers": ["dc02", "dc00", "dc03"], "arrives_as": "hub-a.dc01.dc01.std.orders.t4"}
  "dc00.gold.orders.t5": {"publishers": ["dc00"], "subscribers": ["dc02"], "tolerate": {"brokers": 1, "among": ["hub-a", "hub-b"]}, "duplicates": "allow", "arrives_as": "hub-?.dc00.dc00.gold.orders.t5"}

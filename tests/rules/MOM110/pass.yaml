momlint: 1
brokers:
  "gate-{t}-1": {for_each: {t: [new-york, new-haven]}}
  "till-{t}-1": {for_each: {t: [new-york, new-haven]}}
links:
  - ["gate-*", "gate-*"]
  - ["till-{t}-*", "gate-{t}-*"]

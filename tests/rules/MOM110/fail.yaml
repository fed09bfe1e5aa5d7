momlint: 1
brokers: [gate-new-york-1, gate-new-haven-1, till-new-york-1, till-new-haven-1]
links:
  - ["gate-*", "gate-*"]
  - ["till-{t}-*", "gate-{t}-*"]
# expect: MOM110 5:6-5:18

momlint: 1
deployment: .
topics:
  "prices.>": {publishers: [east], subscribers: [hub, west]}
  "audit.>": {publishers: [east], never: [west]}

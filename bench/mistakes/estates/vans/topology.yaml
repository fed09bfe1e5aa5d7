momlint: 1
deployment: deploy
topics:
  "brake.>": {publishers: [van], subscribers: [hub-2]}
  "route.>": {publishers: [hub-2], subscribers: [van]}
  "cab.>": {publishers: [van], never: ["hub-*"]}
failures:
  tolerate: {brokers: 1, among: [hub-1, hub-3]}

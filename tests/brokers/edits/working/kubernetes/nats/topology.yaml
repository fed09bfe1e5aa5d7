momlint: 1
deployment: deploy
topics:
  fares: {publishers: [till], subscribers: [{broker: bus-0, queue: FARES}]}
failures:
  tolerate: {machines: 1, zones: 1, drains: 1}
  domains: {machines: 6, zones: 3}

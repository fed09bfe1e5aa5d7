momlint: 1
brokers:
  core-0:
  core-1:
  core-2:
  core-3:
  core-4:
  core-5:
  hub-0000:
  hub-0001:
  hub-0002:
  hub-0003:
  hub-0004:
  leaf-0000: {transit: false}
  leaf-0001: {transit: false}
  leaf-0002: {transit: false}
  leaf-0003: {transit: false}
  leaf-0004: {transit: false}
  leaf-0005: {transit: false}
  leaf-0006: {transit: false}
  leaf-0007: {transit: false}
  leaf-0008: {transit: false}
  leaf-0009: {transit: false}
  leaf-0010: {transit: false}
  leaf-0011: {transit: false}
  leaf-0012: {transit: false}
  leaf-0013: {transit: false}
  leaf-0014: {transit: false}
  leaf-0015: {transit: false}
  leaf-0016: {transit: false}
  leaf-0017: {transit: false}
  leaf-0018: {transit: false}
links:
  - {between: [core-0, core-1], latency_ms: 16.7}
  - {between: [core-0, core-2], latency_ms: 12.7}
  - {between: [core-0, core-3], latency_ms: 26.2}
  - {between: [core-0, core-4], latency_ms: 20.4}
  - {between: [core-0, core-5], latency_ms: 19.5}
  - {between: [core-1, core-2], latency_ms: 21.2}
  - {between: [core-1, core-3], latency_ms: 9.2}
  - {between: [core-1, core-4], latency_ms: 10.7}
  - {between: [core-1, core-5], latency_ms: 5.3}
  - {between: [core-2, core-3], latency_ms: 10.0}
  - {between: [core-2, core-4], latency_ms: 28.0}
  - {between: [core-2, core-5], latency_ms: 18.7}
  - {between: [core-3, core-4], latency_ms: 15.1}
  - {between: [core-3, core-5], latency_ms: 13.6}
  - {between: [core-4, core-5], latency_ms: 26.2}
  - {between: [hub-0000, hub-0001], latency_ms: 18.4}
  - {between: [hub-0000, core-2], latency_ms: 13.9}
  - {between: [hub-0000, core-3], latency_ms: 13.0}
  - {between: [hub-0001, hub-0002], latency_ms: 8.9}
  - {between: [hub-0001, core-5], latency_ms: 17.4}
  - {between: [hub-0001, core-0], latency_ms: 19.2}
  - {between: [hub-0002, hub-0003], latency_ms: 16.6}
  - {between: [hub-0002, core-5], latency_ms: 11.3}
  - {between: [hub-0002, core-4], latency_ms: 12.1}
  - {between: [hub-0003, hub-0004], latency_ms: 10.7}
  - {between: [hub-0003, core-3], latency_ms: 8.6}
  - {between: [hub-0003, core-0], latency_ms: 12.0}
  - {between: [hub-0004, hub-0000], latency_ms: 10.7}
  - {between: [hub-0004, core-4], latency_ms: 8.4}
  - {between: [hub-0004, core-3], latency_ms: 8.2}
  - {between: [leaf-0000, hub-0002], latency_ms: 13.9}
  - {between: [leaf-0000, hub-0001], latency_ms: 26.8}
  - {between: [leaf-0001, hub-0004], latency_ms: 15.7}
  - {between: [leaf-0001, hub-0000], latency_ms: 21.0}
  - {between: [leaf-0002, hub-0004], latency_ms: 1.7}
  - {between: [leaf-0002, hub-0001], latency_ms: 13.0}
  - {between: [leaf-0003, hub-0004], latency_ms: 5.3}
  - {between: [leaf-0003, hub-0001], latency_ms: 25.5}
  - {between: [leaf-0004, hub-0001], latency_ms: 21.7}
  - {between: [leaf-0004, hub-0004], latency_ms: 32.9}
  - {between: [leaf-0005, hub-0003], latency_ms: 20.1}
  - {between: [leaf-0005, hub-0001], latency_ms: 33.6}
  - {between: [leaf-0006, hub-0000], latency_ms: 7.1}
  - {between: [leaf-0006, hub-0003], latency_ms: 34.5}
  - {between: [leaf-0007, hub-0002], latency_ms: 17.2}
  - {between: [leaf-0007, hub-0003], latency_ms: 7.9}
  - {between: [leaf-0008, hub-0003], latency_ms: 1.4}
  - {between: [leaf-0008, hub-0001], latency_ms: 5.5}
  - {between: [leaf-0009, hub-0001], latency_ms: 19.1}
  - {between: [leaf-0009, hub-0000], latency_ms: 13.7}
  - {between: [leaf-0010, hub-0000], latency_ms: 3.6}
  - {between: [leaf-0010, hub-0001], latency_ms: 26.9}
  - {between: [leaf-0011, hub-0001], latency_ms: 9.3}
  - {between: [leaf-0011, hub-0000], latency_ms: 7.4}
  - {between: [leaf-0012, hub-0002], latency_ms: 4.8}
  - {between: [leaf-0012, hub-0004], latency_ms: 23.5}
  - {between: [leaf-0013, hub-0004], latency_ms: 5.0}
  - {between: [leaf-0013, hub-0001], latency_ms: 14.6}
  - {between: [leaf-0014, hub-0004], latency_ms: 18.1}
  - {between: [leaf-0014, hub-0000], latency_ms: 20.9}
  - {between: [leaf-0015, hub-0001], latency_ms: 8.7}
  - {between: [leaf-0015, hub-0004], latency_ms: 21.6}
  - {between: [leaf-0016, hub-0002], latency_ms: 1.6}
  - {between: [leaf-0016, hub-0003], latency_ms: 18.5}
  - {between: [leaf-0017, hub-0000], latency_ms: 11.1}
  - {between: [leaf-0017, hub-0004], latency_ms: 11.6}
  - {between: [leaf-0018, hub-0000], latency_ms: 3.6}
  - {between: [leaf-0018, hub-0002], latency_ms: 36.5}
topics:
  readings: {publishers: ["leaf-*"], subscribers: ["core-0"], max_latency_ms: 465}
  settings: {publishers: ["core-0"], subscribers: ["leaf-*"], max_latency_ms: 426}
routing: {metric: latency}
failures: {tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]}

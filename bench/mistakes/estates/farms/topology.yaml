momlint: 1
deployment: .
topics:
  "telemetry/#":
    for_each: "{site}"
    except: [hub, hub-standby]
    publishers: ["{site}"]
    subscribers: [hub]
    arrives_as: "farms/{site}/telemetry/#"
    min_matches: 3
  "farms/{site}/cmd/#":
    for_each: "{site}"
    except: [hub, hub-standby]
    publishers: [hub]
    subscribers: ["{site}"]
    arrives_as: "cmd/#"
    durable: true
    min_matches: 3
  "farms/+/telemetry/#": {publishers: [hub], subscribers: [{client: ingest}]}
failures:
  tolerate: {brokers: 1, restarts: 1}
  scenarios:
    hub-down: [hub]
  takeover:
    hub: [hub-standby]

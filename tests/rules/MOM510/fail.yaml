momlint: 1
brokers: [office, east, west, kiosk]
links: [[office, east], [east, west], [kiosk, east]]
topics:
  sales: {publishers: [kiosk], subscribers: [office]}
failures:
  tolerate: single-link
  unprotected: [kiosk]
# expect: MOM510 3:9-3:23

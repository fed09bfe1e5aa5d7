# These flows work today. Remove those that you do not need.
momlint: 1
deployment: {path: ., name: repo}
# Not protected: The client `billing` (a name that is not shown). The files do not show the value of its setting.
topics:
  invoices.paid: {publishers: [rabbitmq], subscribers: [{client: mailer, queue: mailer.receipts}], durable: true}
  "rides.ride.*": {publishers: [api], subscribers: [{client: search, queue: search.rides}], durable: true}
  rides.ride.finished:
    publishers: [api]
    subscribers: [{client: billing, queue: billing.rides}, {client: search, queue: search.rides}]
    durable: true
failures:
  tolerate: {restarts: 1}
---
momlint: 1
deployment: {path: ., name: deploy}
# Not protected: The client `billing`. Its settings name no topic or queue. Add it to the entries that its code uses.
topics:
  invoices.paid: {publishers: [rabbitmq], subscribers: [{client: mailer, queue: mailer.receipts}], durable: true}
  "rides.ride.*": {publishers: [api], subscribers: [{client: search, queue: search.rides}], durable: true}
  rides.ride.finished: {publishers: [rabbitmq], subscribers: [{broker: rabbitmq, queue: billing.rides}], durable: true}
failures:
  tolerate: {restarts: 1}

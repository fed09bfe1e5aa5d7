momlint: 1
deployment: .
topics:
  invoices.paid: {publishers: [rabbitmq], subscribers: [{client: mailer, queue: mailer.receipts}], durable: true}
  "rides.ride.*": {publishers: [api], subscribers: [{client: search, queue: search.rides}], durable: true}
  rides.ride.finished: {publishers: [rabbitmq], subscribers: [{broker: rabbitmq, queue: billing.rides}], durable: true}
failures:
  tolerate: {restarts: 1}

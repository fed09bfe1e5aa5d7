terraform {
  required_providers {
    rabbitmq = { source = "cyrilgdn/rabbitmq" }
  }
}

variable "peer" { type = string }
variable "keys" { type = set(string) }

resource "rabbitmq_exchange" "events" {
  name = "events"
  settings {
    type    = "topic"
    durable = true
  }
}

resource "rabbitmq_shovel" "copy" {
  for_each = var.keys
  name     = "copy ${each.key}"
  vhost    = rabbitmq_exchange.events.vhost
  info {
    source_uri           = "amqp://"
    source_exchange      = rabbitmq_exchange.events.name
    source_exchange_key  = each.key
    destination_uri      = "amqps://${var.peer}"
    destination_exchange = rabbitmq_exchange.events.name
  }
}

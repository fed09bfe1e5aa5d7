#!/bin/sh
set -eu

shovel() {
  ssh "$1" sudo rabbitmqctl await_startup
  curl -fsS -u "admin:$PASSWORD" -H content-type:application/json \
    -X PUT "http://$1:15672/api/parameters/shovel/%2F/to-$2" -d @- <<END
{"value": {
  "src-uri": "amqp://", "src-exchange": "amq.topic", "src-exchange-key": "$3",
  "dest-uri": "amqp://$2", "dest-exchange": "amq.topic"
}}
END
}

shovel depot store 'stock.#'
shovel store depot '*.returned'

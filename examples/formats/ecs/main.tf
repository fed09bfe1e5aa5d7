variable "uplinks" {
  type    = map(string)
  default = { east = "west", west = "east" }
}

resource "aws_service_discovery_private_dns_namespace" "bus" {
  name = "bus.internal"
  vpc  = "vpc-0123456789abcdef0"
}

resource "aws_service_discovery_service" "broker" {
  for_each = var.uplinks
  name     = each.key
  dns_config {
    namespace_id = aws_service_discovery_private_dns_namespace.bus.id
    dns_records {
      type = "A"
      ttl  = 10
    }
  }
}

resource "aws_ecs_task_definition" "broker" {
  for_each     = var.uplinks
  family       = "broker-${each.key}"
  network_mode = "awsvpc"
  container_definitions = jsonencode([{
    name       = "mosquitto"
    image      = "eclipse-mosquitto:2"
    memory     = 256
    entryPoint = ["sh", "-c"]
    command    = ["echo \"$CONFIG\" > /tmp/mosquitto.conf && exec mosquitto -c /tmp/mosquitto.conf"]
    environment = [{
      name  = "CONFIG"
      value = <<-EOT
        listener 1883
        allow_anonymous true
        connection uplink
        address ${each.value}.bus.internal:1883
        topic orders/# out
      EOT
    }]
  }])
}

resource "aws_ecs_service" "broker" {
  for_each        = var.uplinks
  name            = each.key
  task_definition = aws_ecs_task_definition.broker[each.key].arn
  desired_count   = 1
  network_configuration {
    subnets = ["subnet-0123456789abcdef0"]
  }
  service_registries {
    registry_arn = aws_service_discovery_service.broker[each.key].arn
  }
}

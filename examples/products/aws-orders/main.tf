resource "aws_sns_topic" "orders" {
  name = "orders"
}

module "subscriber" {
  source = "./modules/subscriber"
  for_each = {
    billing  = ["order.created", "order.cancelled"]
    shipping = ["order.paid", "order.cancelled"]
  }
  name        = each.key
  topic_arn   = aws_sns_topic.orders.arn
  event_types = each.value
}

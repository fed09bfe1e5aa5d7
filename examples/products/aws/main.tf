# Large orders go from a bus through a topic to a queue. The queue's policy leaves out the second topic.

resource "aws_cloudwatch_event_bus" "shop" {
  name = "shop"
}

resource "aws_cloudwatch_event_rule" "orders" {
  name           = "orders"
  event_bus_name = aws_cloudwatch_event_bus.shop.name
  event_pattern  = jsonencode({ source = ["shop.till"], detail-type = ["Order"] })
}

resource "aws_cloudwatch_event_target" "orders" {
  rule           = aws_cloudwatch_event_rule.orders.name
  event_bus_name = aws_cloudwatch_event_bus.shop.name
  arn            = aws_sns_topic.orders.arn
}

resource "aws_sns_topic" "orders" {
  name = "orders"
}

resource "aws_sns_topic_policy" "orders" {
  arn = aws_sns_topic.orders.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "events.amazonaws.com" }
      Action    = "sns:Publish"
      Resource  = aws_sns_topic.orders.arn
    }]
  })
}

resource "aws_sns_topic" "refunds" {
  name = "refunds"
}

resource "aws_sqs_queue" "review" {
  name = "review"
}

resource "aws_sns_topic_subscription" "large_orders" {
  topic_arn           = aws_sns_topic.orders.arn
  protocol            = "sqs"
  endpoint            = aws_sqs_queue.review.arn
  filter_policy_scope = "MessageBody"
  filter_policy       = jsonencode({ detail = { total = [{ numeric = [">=", 1000] }] } })
}

resource "aws_sns_topic_subscription" "refunds" {
  topic_arn = aws_sns_topic.refunds.arn
  protocol  = "sqs"
  endpoint  = aws_sqs_queue.review.arn
}

resource "aws_sqs_queue_policy" "review" {
  queue_url = aws_sqs_queue.review.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "sns.amazonaws.com" }
      Action    = "sqs:SendMessage"
      Resource  = aws_sqs_queue.review.arn
      Condition = { ArnEquals = { "aws:SourceArn" = aws_sns_topic.orders.arn } }
    }]
  })
}

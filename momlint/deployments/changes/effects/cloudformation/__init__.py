"""Compares the queues and brokers of CloudFormation stacks, including those of the Serverless Framework."""

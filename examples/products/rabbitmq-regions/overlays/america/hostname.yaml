apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: rabbit
spec:
  service:
    annotations:
      external-dns.alpha.kubernetes.io/hostname: rabbit.america.example.com

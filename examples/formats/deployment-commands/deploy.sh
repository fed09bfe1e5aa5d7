#!/bin/sh
SITE=edge PEER=hub envsubst < broker.yaml | kubectl apply -n plant -f -
SITE=hub PEER=edge envsubst < broker.yaml | kubectl apply -n plant -f -

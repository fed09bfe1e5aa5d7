"""Reports the messages that do not arrive, arrive too late or reach a forbidden broker. Start with `stage`."""

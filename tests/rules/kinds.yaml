# The names of kinds are stable: users' settings and comments hold them.
MOM803:
  - broken-required-link
  - denied-client
  - diverted-messages
  - exceeded-hop-limit
  - filtered-topic
  - missing-route
  - misspelt-client-topic
  - refused-sender
  - remapped-topic
  - stopped-client
  - unbound-queue
MOM805:
  - idle-link
  - impossible-grant
  - ineffective-setting
  - overridden-setting
  - shadowed-filter
  - unloaded-file
  - unmatched-filter
  - unmatched-grant
MOM808:
  - blocked-connection
  - broken-stream-source
  - incompatible-connection
  - invalid-client-setting
  - missing-link-file
  - missing-plugin
  - refused-access
  - refused-login
  - tls-mismatch
  - undeclared-object
  - undeployable-link
  - unknown-host
  - unmanaged-resource
  - wrong-advertised-address
  - wrong-port
MOM816:
  - absent-input
  - run-time-discovery
  - unchecked-requirement
  - unevaluated-command
  - unknown-access
  - unknown-value
  - unmodelled-feature
  - unread-broker
  - unreadable-input
  - unrendered-input

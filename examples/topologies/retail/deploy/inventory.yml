interior:
  hosts:
    hq: {peers: []}
    hub-eu-west-a: {peers: [hq]}
    hub-eu-west-b: {peers: [hq, hub-eu-west-a]}
    hub-eu-north-a: {peers: [hq]}
    hub-eu-north-b: {peers: [hq, hub-eu-north-a]}
    hub-us-east-a: {peers: [hq]}
    hub-us-east-b: {peers: [hq, hub-us-east-a, hub-eu-west-b], costs: {hub-eu-west-b: 10}}
edge:
  vars:
    peers: ["hub-{{ region }}-a", "hub-{{ region }}-b"]
  hosts:
    store-leeds: {region: eu-west}
    store-cork: {region: eu-west}
    store-lyon: {region: eu-west}
    store-oslo: {region: eu-north}
    store-turku: {region: eu-north}
    store-tromso: {region: eu-north}
    store-boston: {region: us-east}
    store-tampa: {region: us-east}
    store-new-york: {region: us-east}

momlint: 1
brokers: [office, hub-0000, hub-0001, hub-0002, leaf-0000, leaf-0001, leaf-0002, leaf-0003, leaf-0004, leaf-0005, leaf-0006, leaf-0007, leaf-0008, leaf-0009, leaf-0010, leaf-0011, leaf-0012, leaf-0013, leaf-0014, leaf-0015, leaf-0016, leaf-0017, leaf-0018, leaf-0019, leaf-0020, leaf-0021, leaf-0022, leaf-0023, leaf-0024, leaf-0025]
routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}
links:
  - {from: hub-0000, to: office, connection: trunk-hub-0000, topics: [{filter: "up/#"}]}
  - {from: office, to: hub-0000, connection: trunk-hub-0000, topics: [{filter: "down/#"}]}
  - {from: hub-0001, to: office, connection: trunk-hub-0001, topics: [{filter: "up/#"}]}
  - {from: office, to: hub-0001, connection: trunk-hub-0001, topics: [{filter: "down/#"}]}
  - {from: hub-0002, to: office, connection: trunk-hub-0002, topics: [{filter: "up/#"}]}
  - {from: office, to: hub-0002, connection: trunk-hub-0002, topics: [{filter: "down/#"}]}
  - {from: leaf-0000, to: hub-0000, connection: line-leaf-0000, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0000/stock/#"}, {filter: "up/leaf-0000/doors/#"}]}
  - {from: hub-0000, to: leaf-0000, connection: line-leaf-0000, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/music/#"}, {filter: "down/rotas/#"}]}
  - {from: leaf-0001, to: hub-0000, connection: line-leaf-0001, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0001/sales/#"}, {filter: "up/leaf-0001/staff/#"}]}
  - {from: hub-0000, to: leaf-0001, connection: line-leaf-0001, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/music/#"}, {filter: "down/firmware/#"}]}
  - {from: leaf-0002, to: hub-0000, connection: line-leaf-0002, alternatives: {hub-0000: [hub-0001]}, topics: [{filter: "up/leaf-0002/doors/#"}, {filter: "up/leaf-0002/cooling/#"}]}
  - {from: hub-0000, to: leaf-0002, connection: line-leaf-0002, alternatives: {hub-0000: [hub-0001]}, topics: [{filter: "down/menus/#"}]}
  - {from: leaf-0003, to: hub-0000, connection: line-leaf-0003, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0003/sales/#"}]}
  - {from: hub-0000, to: leaf-0003, connection: line-leaf-0003, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/rotas/#"}, {filter: "down/offers/#"}]}
  - {from: leaf-0004, to: hub-0001, connection: line-leaf-0004, alternatives: {hub-0001: [hub-0000]}, topics: [{filter: "up/leaf-0004/doors/#"}, {filter: "up/leaf-0004/staff/#"}, {filter: "up/leaf-0004/video/#"}]}
  - {from: hub-0001, to: leaf-0004, connection: line-leaf-0004, alternatives: {hub-0001: [hub-0000]}, topics: [{filter: "down/firmware/#"}, {filter: "down/offers/#"}]}
  - {from: leaf-0005, to: hub-0001, connection: line-leaf-0005, alternatives: {hub-0001: [hub-0000]}, topics: [{filter: "up/leaf-0005/doors/#"}, {filter: "up/leaf-0005/staff/#"}, {filter: "up/leaf-0005/video/#"}]}
  - {from: hub-0001, to: leaf-0005, connection: line-leaf-0005, alternatives: {hub-0001: [hub-0000]}, topics: [{filter: "down/prices/#"}, {filter: "down/music/#"}]}
  - {from: leaf-0006, to: hub-0002, connection: line-leaf-0006, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "up/leaf-0006/cooling/#"}]}
  - {from: hub-0002, to: leaf-0006, connection: line-leaf-0006, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "down/rotas/#"}]}
  - {from: leaf-0007, to: hub-0001, connection: line-leaf-0007, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "up/leaf-0007/doors/#"}, {filter: "up/leaf-0007/power/#"}, {filter: "up/leaf-0007/staff/#"}]}
  - {from: hub-0001, to: leaf-0007, connection: line-leaf-0007, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "down/music/#"}, {filter: "down/firmware/#"}, {filter: "down/rotas/#"}]}
  - {from: leaf-0008, to: hub-0002, connection: line-leaf-0008, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "up/leaf-0008/doors/#"}, {filter: "up/leaf-0008/alarms/#"}]}
  - {from: hub-0002, to: leaf-0008, connection: line-leaf-0008, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "down/music/#"}, {filter: "down/offers/#"}]}
  - {from: leaf-0009, to: hub-0001, connection: line-leaf-0009, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "up/leaf-0009/video/#"}]}
  - {from: hub-0001, to: leaf-0009, connection: line-leaf-0009, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "down/firmware/#"}, {filter: "down/prices/#"}, {filter: "down/offers/#"}]}
  - {from: leaf-0010, to: hub-0002, connection: line-leaf-0010, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "up/leaf-0010/video/#"}, {filter: "up/leaf-0010/alarms/#"}]}
  - {from: hub-0002, to: leaf-0010, connection: line-leaf-0010, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "down/music/#"}]}
  - {from: leaf-0011, to: hub-0000, connection: line-leaf-0011, alternatives: {hub-0000: [hub-0001]}, topics: [{filter: "up/leaf-0011/staff/#"}, {filter: "up/leaf-0011/alarms/#"}, {filter: "up/leaf-0011/stock/#"}]}
  - {from: hub-0000, to: leaf-0011, connection: line-leaf-0011, alternatives: {hub-0000: [hub-0001]}, topics: [{filter: "down/firmware/#"}]}
  - {from: leaf-0012, to: hub-0000, connection: line-leaf-0012, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0012/doors/#"}]}
  - {from: hub-0000, to: leaf-0012, connection: line-leaf-0012, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/firmware/#"}, {filter: "down/menus/#"}]}
  - {from: leaf-0013, to: hub-0002, connection: line-leaf-0013, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "up/leaf-0013/cooling/#"}, {filter: "up/leaf-0013/alarms/#"}]}
  - {from: hub-0002, to: leaf-0013, connection: line-leaf-0013, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "down/firmware/#"}, {filter: "down/prices/#"}, {filter: "down/music/#"}]}
  - {from: leaf-0014, to: hub-0002, connection: line-leaf-0014, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "up/leaf-0014/doors/#"}, {filter: "up/leaf-0014/video/#"}, {filter: "up/leaf-0014/sales/#"}]}
  - {from: hub-0002, to: leaf-0014, connection: line-leaf-0014, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "down/menus/#"}, {filter: "down/firmware/#"}]}
  - {from: leaf-0015, to: hub-0002, connection: line-leaf-0015, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "up/leaf-0015/staff/#"}, {filter: "up/leaf-0015/doors/#"}, {filter: "up/leaf-0015/power/#"}]}
  - {from: hub-0002, to: leaf-0015, connection: line-leaf-0015, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "down/menus/#"}, {filter: "down/prices/#"}]}
  - {from: leaf-0016, to: hub-0002, connection: line-leaf-0016, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "up/leaf-0016/sales/#"}, {filter: "up/leaf-0016/staff/#"}]}
  - {from: hub-0002, to: leaf-0016, connection: line-leaf-0016, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "down/rotas/#"}]}
  - {from: leaf-0017, to: hub-0000, connection: line-leaf-0017, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0017/cooling/#"}]}
  - {from: hub-0000, to: leaf-0017, connection: line-leaf-0017, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/rotas/#"}]}
  - {from: leaf-0018, to: hub-0000, connection: line-leaf-0018, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0018/video/#"}]}
  - {from: hub-0000, to: leaf-0018, connection: line-leaf-0018, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/menus/#"}]}
  - {from: leaf-0019, to: hub-0000, connection: line-leaf-0019, alternatives: {hub-0000: [hub-0001]}, topics: [{filter: "up/leaf-0019/power/#"}]}
  - {from: hub-0000, to: leaf-0019, connection: line-leaf-0019, alternatives: {hub-0000: [hub-0001]}, topics: [{filter: "down/menus/#"}, {filter: "down/prices/#"}]}
  - {from: leaf-0020, to: hub-0000, connection: line-leaf-0020, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "up/leaf-0020/power/#"}, {filter: "up/leaf-0020/alarms/#"}]}
  - {from: hub-0000, to: leaf-0020, connection: line-leaf-0020, alternatives: {hub-0000: [hub-0002]}, topics: [{filter: "down/rotas/#"}, {filter: "down/menus/#"}]}
  - {from: leaf-0021, to: hub-0001, connection: line-leaf-0021, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "up/leaf-0021/video/#"}, {filter: "up/leaf-0021/sales/#"}]}
  - {from: hub-0001, to: leaf-0021, connection: line-leaf-0021, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "down/menus/#"}]}
  - {from: leaf-0022, to: hub-0001, connection: line-leaf-0022, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "up/leaf-0022/doors/#"}, {filter: "up/leaf-0022/power/#"}]}
  - {from: hub-0001, to: leaf-0022, connection: line-leaf-0022, alternatives: {hub-0001: [hub-0002]}, topics: [{filter: "down/menus/#"}]}
  - {from: leaf-0023, to: hub-0002, connection: line-leaf-0023, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "up/leaf-0023/staff/#"}, {filter: "up/leaf-0023/video/#"}, {filter: "up/leaf-0023/sales/#"}]}
  - {from: hub-0002, to: leaf-0023, connection: line-leaf-0023, alternatives: {hub-0002: [hub-0000]}, topics: [{filter: "down/prices/#"}]}
  - {from: leaf-0024, to: hub-0001, connection: line-leaf-0024, alternatives: {hub-0001: [hub-0000]}, topics: [{filter: "up/leaf-0024/power/#"}]}
  - {from: hub-0001, to: leaf-0024, connection: line-leaf-0024, alternatives: {hub-0001: [hub-0000]}, topics: [{filter: "down/rotas/#"}, {filter: "down/firmware/#"}]}
  - {from: leaf-0025, to: hub-0002, connection: line-leaf-0025, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "up/leaf-0025/doors/#"}, {filter: "up/leaf-0025/alarms/#"}, {filter: "up/leaf-0025/staff/#"}]}
  - {from: hub-0002, to: leaf-0025, connection: line-leaf-0025, alternatives: {hub-0002: [hub-0001]}, topics: [{filter: "down/music/#"}, {filter: "down/offers/#"}, {filter: "down/prices/#"}]}
topics:
  "up/leaf-0000/stock/#": {publishers: [leaf-0000], subscribers: [office]}
  "up/leaf-0000/doors/#": {publishers: [leaf-0000], subscribers: [office]}
  "up/leaf-0001/sales/#": {publishers: [leaf-0001], subscribers: [office]}
  "up/leaf-0001/staff/#": {publishers: [leaf-0001], subscribers: [office]}
  "up/leaf-0002/doors/#": {publishers: [leaf-0002], subscribers: [office]}
  "up/leaf-0002/cooling/#": {publishers: [leaf-0002], subscribers: [office]}
  "up/leaf-0003/sales/#": {publishers: [leaf-0003], subscribers: [office]}
  "up/leaf-0004/doors/#": {publishers: [leaf-0004], subscribers: [office]}
  "up/leaf-0004/staff/#": {publishers: [leaf-0004], subscribers: [office]}
  "up/leaf-0004/video/#": {publishers: [leaf-0004], subscribers: [office]}
  "up/leaf-0005/doors/#": {publishers: [leaf-0005], subscribers: [office]}
  "up/leaf-0005/staff/#": {publishers: [leaf-0005], subscribers: [office]}
  "up/leaf-0005/video/#": {publishers: [leaf-0005], subscribers: [office]}
  "up/leaf-0006/cooling/#": {publishers: [leaf-0006], subscribers: [office]}
  "up/leaf-0007/doors/#": {publishers: [leaf-0007], subscribers: [office]}
  "up/leaf-0007/power/#": {publishers: [leaf-0007], subscribers: [office]}
  "up/leaf-0007/staff/#": {publishers: [leaf-0007], subscribers: [office]}
  "up/leaf-0008/doors/#": {publishers: [leaf-0008], subscribers: [office]}
  "up/leaf-0008/alarms/#": {publishers: [leaf-0008], subscribers: [office]}
  "up/leaf-0009/video/#": {publishers: [leaf-0009], subscribers: [office]}
  "up/leaf-0010/video/#": {publishers: [leaf-0010], subscribers: [office]}
  "up/leaf-0010/alarms/#": {publishers: [leaf-0010], subscribers: [office]}
  "up/leaf-0011/staff/#": {publishers: [leaf-0011], subscribers: [office]}
  "up/leaf-0011/alarms/#": {publishers: [leaf-0011], subscribers: [office]}
  "up/leaf-0011/stock/#": {publishers: [leaf-0011], subscribers: [office]}
  "up/leaf-0012/doors/#": {publishers: [leaf-0012], subscribers: [office]}
  "up/leaf-0013/cooling/#": {publishers: [leaf-0013], subscribers: [office]}
  "up/leaf-0013/alarms/#": {publishers: [leaf-0013], subscribers: [office]}
  "up/leaf-0014/doors/#": {publishers: [leaf-0014], subscribers: [office]}
  "up/leaf-0014/video/#": {publishers: [leaf-0014], subscribers: [office]}
  "up/leaf-0014/sales/#": {publishers: [leaf-0014], subscribers: [office]}
  "up/leaf-0015/staff/#": {publishers: [leaf-0015], subscribers: [office]}
  "up/leaf-0015/doors/#": {publishers: [leaf-0015], subscribers: [office]}
  "up/leaf-0015/power/#": {publishers: [leaf-0015], subscribers: [office]}
  "up/leaf-0016/sales/#": {publishers: [leaf-0016], subscribers: [office]}
  "up/leaf-0016/staff/#": {publishers: [leaf-0016], subscribers: [office]}
  "up/leaf-0017/cooling/#": {publishers: [leaf-0017], subscribers: [office]}
  "up/leaf-0018/video/#": {publishers: [leaf-0018], subscribers: [office]}
  "up/leaf-0019/power/#": {publishers: [leaf-0019], subscribers: [office]}
  "up/leaf-0020/power/#": {publishers: [leaf-0020], subscribers: [office]}
  "up/leaf-0020/alarms/#": {publishers: [leaf-0020], subscribers: [office]}
  "up/leaf-0021/video/#": {publishers: [leaf-0021], subscribers: [office]}
  "up/leaf-0021/sales/#": {publishers: [leaf-0021], subscribers: [office]}
  "up/leaf-0022/doors/#": {publishers: [leaf-0022], subscribers: [office]}
  "up/leaf-0022/power/#": {publishers: [leaf-0022], subscribers: [office]}
  "up/leaf-0023/staff/#": {publishers: [leaf-0023], subscribers: [office]}
  "up/leaf-0023/video/#": {publishers: [leaf-0023], subscribers: [office]}
  "up/leaf-0023/sales/#": {publishers: [leaf-0023], subscribers: [office]}
  "up/leaf-0024/power/#": {publishers: [leaf-0024], subscribers: [office]}
  "up/leaf-0025/doors/#": {publishers: [leaf-0025], subscribers: [office]}
  "up/leaf-0025/alarms/#": {publishers: [leaf-0025], subscribers: [office]}
  "up/leaf-0025/staff/#": {publishers: [leaf-0025], subscribers: [office]}
  "down/music/#": {publishers: [office], subscribers: [leaf-0000, leaf-0001, leaf-0005, leaf-0007, leaf-0008, leaf-0010, leaf-0013, leaf-0025]}
  "down/rotas/#": {publishers: [office], subscribers: [leaf-0000, leaf-0003, leaf-0006, leaf-0007, leaf-0016, leaf-0017, leaf-0020, leaf-0024]}
  "down/firmware/#": {publishers: [office], subscribers: [leaf-0001, leaf-0004, leaf-0007, leaf-0009, leaf-0011, leaf-0012, leaf-0013, leaf-0014, leaf-0024]}
  "down/menus/#": {publishers: [office], subscribers: [leaf-0002, leaf-0012, leaf-0014, leaf-0015, leaf-0018, leaf-0019, leaf-0020, leaf-0021, leaf-0022]}
  "down/offers/#": {publishers: [office], subscribers: [leaf-0003, leaf-0004, leaf-0008, leaf-0009, leaf-0025]}
  "down/prices/#": {publishers: [office], subscribers: [leaf-0005, leaf-0009, leaf-0013, leaf-0015, leaf-0019, leaf-0023, leaf-0025]}
failures: {tolerate: {brokers: 1, among: ["hub-*"]}}

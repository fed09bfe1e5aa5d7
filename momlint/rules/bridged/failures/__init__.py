"""Reports what the colours and the tolerated failures break in a bridged topology.

Read `stage` first. `scenarios` runs the searches of `momlint.prove.bridged.failures`, and `survival`, `lost_routes`
and `failover` word their results.
"""

"""The input stage: finds files, groups them into deployments and opens them for checking.

Start with `units`, which turns files into units, and `opening`, which opens one. `model` defines the shared records.

- A *unit* is what is checked on its own: a topology file or a deployment.
- A *deployment* is a set of brokers that run together. `grouping` finds them.
- A *project* is what a packaging file starts, such as a Compose project. A *loose* (standalone) file belongs to none.
- A *manifest* is a topology file that names the configuration file of each broker.

In the order of a run, the subpackages are `discovery`, `reading`, `provisioning`, `addresses`, `groups`, `paths`,
`clients` and `topology_files`.
"""

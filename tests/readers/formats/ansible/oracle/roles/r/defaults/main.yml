{v0: defaults, v1: defaults}

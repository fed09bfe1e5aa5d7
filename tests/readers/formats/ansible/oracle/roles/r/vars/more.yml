{v16: include_vars, v17: include_vars}

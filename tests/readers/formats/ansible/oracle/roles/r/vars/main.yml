{v13: role_vars, v14: role_vars}

{v12: vars_file, v13: vars_file}

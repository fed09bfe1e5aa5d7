{v9: inventory_host, v10: inventory_host}

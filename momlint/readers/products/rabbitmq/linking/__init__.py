"""Resolves federation links and shovels, and computes what they carry. Start with `peers`, then `forwarding`."""

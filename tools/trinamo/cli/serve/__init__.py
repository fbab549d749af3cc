"""The commands that start servers: `trinamo dev` and `trinamo node`.

Of its sibling packages it may import `common`.
"""

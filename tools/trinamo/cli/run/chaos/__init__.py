"""`trinamo run --chaos`: finds bugs in a program of any language from its requests (docs/design/finding-bugs.md).

    options         the flags
    search          executes the command again and again, as `server.layers.chaos.reruns` asks
    handover        lets pytest examine its calls itself
    recorder        the layer that sorts requests by test
    summary         what was examined, and what was not

Of its sibling packages it may import none.
"""

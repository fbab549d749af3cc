"""Finds out which line of a project has sent a request.

    lines               tells test code, code under test and libraries apart
    wrappers            recognizes test code that only passes on a request
    stacks, locations   read the stack, and turn its lines into the locations of findings
    context             the context variables that the sensors of side effects read
    causes              follows work into threads, pools and asyncio tasks
    senders             tells a layer of the cluster the sender of each request

Of its sibling packages it may import `patches` and `routing`.
"""

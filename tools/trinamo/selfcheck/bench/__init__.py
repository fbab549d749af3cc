"""Benchmarks of Trinamo, compared with other servers and with other checkouts of its source.

`payload` renders requests. `wrk` sends them, or `generator` if wrk is not installed, each from a process of its own. `calls`
sends the others, which are not measured. `systems` starts and stops servers, `rounds` measures them in turn and takes
medians, `lifecycle` measures starts and idle clusters, `latency` measures at fixed rates, and `stages` divides the CPU time of
a request. `report` prints the results, `plots` draws them, and `cli` is the command.

It may import every package.
"""

"""`simulate`: users' concurrent code in the deterministic simulator (docs/design/simulate.md).

    decorator, options, sim   the public interface: the decorator, its arguments, and what a test sees
    session, runner           one call of a test; what it needs from pytest or another runner
    runs, fixtures/           the state with which each run starts
    plans, records            what a run is to do, with its replay token; what it has done
    driver, timers, cluster   one run: gives turns to the world's threads and the nodes, and moves the time
    exploration/              which runs a test gets
    injection/                which faults a request gets
    requests/                 the path of a request: out of the SDK, past its faults, into the nodes
    verdicts/                 how each caller has ended, and what else fails a run
    reports/                  the timeline, the summary and the progress
    streams/                  `sim.trigger`
    virtual/                  threads, clocks and random numbers for unedited code

Of its sibling packages it may import `callers`, `clusters`, `embedded`, `moto`, `patches`, `routing`, `shared` and `side_effects`.
"""

"""`simulate`: users' concurrent code in the deterministic simulator (docs/design/simulate.md).

    decorator, options, sim     the public interface: the decorator, its arguments, and what a test sees
    session, runner             one call of a test; what it needs from pytest or another runner
    runs, fixtures              the state with which each run starts
    search                      the order of the runs, and the check for determinism
    sweep, choices, shrinking   one fault at each request; planned and random faults; the fewest faults
    plans, records              what a run is to do, with its replay token; what it has done
    driver, timers              one run: gives turns to the world's threads, and moves the time
    routing, delivery, cluster  the path of a request: out of the SDK, past its faults, into the nodes
    frameworks                  a current request for each caller, in Flask, Powertools and Chalice
    expected, untested          the errors that a test expects; what a pass could not test
    assertions                  the failed assertions that callers have caught
    unread_errors, empty_pass   what else fails a run: an error that nobody reads; only rejected requests
    endings, giving_up          the kinds of errors; the callers that are not `confirmed`
    pages                       which short pages can fail a test
    streams, other_clusters     `sim.trigger`; the messages for a cluster outside the simulation
    report, changes             the timeline and the summary; the attributes that it shows first
    write_order                 the order in which the writes of one instant have taken effect
    virtual                     threads, clocks and random numbers for unedited code

Of its sibling packages it may import `callers`, `clusters`, `embedded`, `moto`, `patches`, `routing`, `shared` and `side_effects`.
"""

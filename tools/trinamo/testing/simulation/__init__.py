"""`simulate`: runs a user's concurrent code many times in virtual time, with faults (docs/design/simulate.md).

    @simulate(tables=[POLLS])
    def test_votes(sim):
        callers = sim.together(vote, vote)  # each sends an UpdateItem that adds 1
        assert len(callers.confirmed) <= votes() <= 2

Each function of `sim.together` is a *caller*, named A, B and so on. It stands for a process, and owns the threads that it
starts. One call of the test function is a *run*. A run has a new cluster and a new *world*, in which only one thread runs
at a time. The *driver* gives each thread its *turn*, takes the requests to the cluster, and moves the clock. Each request
that an SDK sends is an *attempt*, and a retry is another one. The *search* chooses the runs:

1. The *undisturbed run* has no faults. It is made twice, to check that the test is deterministic.
2. The *sweep* tries each fault at each attempt of that run, and random runs follow. A run's *plan* lists its faults, the
   callers that start late, and a seed. Its *record* says what has happened.
3. In one run, the response to A's first attempt is lost. boto3 retries, so there are three votes, and the assertion fails.
4. The search *shrinks* the plan to the fewest faults that still fail. The report shows the *timeline* of that run, and
   the plan as a *token* that replays it: `A1:lost_answer`.

A caller is *confirmed* if it was not killed, has raised nothing, and its SDK has never given up on a request.
A *notice* is a line of the report that changes no result, such as a hint that something was not tested.

    decorator, options, sim   the public interface: the decorator, its arguments, and what a test sees
    session, runner           all runs of one test; what they need from pytest or another runner
    runs, fixtures/           the state with which each run starts
    older_threads             the threads that run outside the simulation
    plans, records            what a run is to do, with its replay token; what it has done
    driver, timers            one run: gives turns to the world's threads and the nodes, and moves the time
    cluster                   the nodes of one run
    stream_order              how a seed reorders stream records
    exploration/              which runs a test gets
    injection/                which faults a request gets
    requests/                 the path of a request: out of the SDK, past its faults, into the nodes
    verdicts/                 how each caller has ended, and what else fails a run
    reports/                  the timeline, the summary and the progress
    streams/                  `sim.trigger`
    virtual/                  the world: threads, clocks and random numbers for unedited code

Of its sibling packages it may import `callers`, `clusters`, `embedded`, `moto`, `patches`, `routing`, `shared` and `side_effects`.
"""

"""Repeats a call or a whole test, as the engine orders.

In the hidden run of the parent's example, `test_deposit` reaches the entry of `deposit`:

1. `examination` pauses the test there, and saves the function with its arguments and objects as an *invocation*. It opens a
   `Session` of the engine, which runs in the cluster's thread.
2. The session gives an `Order` for each call that it needs. `callers` restores the objects, makes the call in a new thread, and
   returns its `Result`. The requests of that thread go to the session, which disturbs them, and undoes them after the run.
3. For a race, the session holds a request of caller A, and orders caller B. B is `deposit` again, or a *partner*: an earlier
   call that has written. If that call cannot be made again, the server *replays* its recorded requests.
4. When the engine has no more orders, the test goes on, and makes its own call.

    loops       gives a repeated coroutine its own loop of asyncio or Trio, and protects the test's loop
    reruns      passes the requests of a rerun to the engine, which disturbs one of the test's calls
    numbered    disturbs one place of the ordinary run, for a debugger
    kinesis     keeps the changes of repeats out of Kinesis streams

A coroutine gets a new asyncio loop. Work that the call gives to a pool runs in turn, so chaos finds no race among the
threads of one call.

Of its sibling packages it may import `calls`, `isolation` and `timing`.
"""

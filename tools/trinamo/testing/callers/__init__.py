"""Finds out which line of a project has sent a request, so that chaos and the adviser can report it.

    def test_withdraw(accounts):
        accounts.put_item(Item=ACCOUNT)         # sent by test code
        withdraw(accounts, "a", 10)             # in bank.py; it sends GetItem and PutItem

1. `senders` patches the SDKs. While a request is under way, it keeps an `SdkCall` with the request's parameters and stack.
2. `lines` classifies each frame of that stack. It is *test code*, such as tests, fixtures and their helpers, or a library, or the
   *code under test*, which is the rest of the project.
3. `stacks` keeps the project's lines. The frame of `withdraw` is the *entry*: the one in which the test has entered the code under
   test. The two requests with that entry belong to one call. The test's own PutItem has no entry, so it is not examined.
4. The request arrives in the cluster's thread. There, chaos or the adviser looks up the `SdkCall` by its parameters.

Chaos later *repeats* the call with *behaviors* that AWS may show, such as a stale read or a short page. A *caller* is the party that
runs a repeat. A race has two, A and B.

Three things can hide the true sender:

* `withdraw` may hand the request to another thread or task. Its *cause* is then the stack that has started that work.
* The test may put a *wrapper* around the client, for example to count requests. The innermost line is then test code, although
  the request comes from the code under test.
* A web framework may put the project's middleware between the test and a view.

The files are:

    lines                       tells test code, code under test and libraries apart
    stacks, locations           read the stack, and turn its lines into the locations of findings
    senders                     tells a layer of the cluster the sender of each request
    causes                      follows work into threads, pools and asyncio tasks
    wrappers                    recognizes test code that only passes on a request
    responses, wrapper_errors   find out whether a wrapper edits the response, or fails by itself
    middleware                  chooses between a middleware and its view as the entry
    context                     the context variables that the sensors of side effects read

Of its sibling packages it may import `patches` and `routing`.
"""

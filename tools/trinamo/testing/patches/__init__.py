"""Patches other libraries, and holds all uses of their private names, so that a new version of a library breaks one file.

    client = boto3.client("dynamodb")        # created at import, before any fixture

    def test_tables(dynamodb_url):
        assert client.list_tables()["TableNames"] == []

This request must reach the cluster, but botocore has no public way to redirect a client that exists already. So:

1. `routing` asks `botocore.add_step` for a *step*: a function through which each request passes before it is sent.
2. `import_hooks` waits until the project imports botocore. The *patch* then wraps the private method through which clients send.
3. `private_names` lists that method with its *effect*: the words for what fails without it, such as "it cannot route requests".
   If the installed botocore lacks the method, `support` shows the user one line with the version and that effect.

These files provide only the mechanisms. Their users decide what to do with them:

* *Chaos* first runs a test unchanged, in the *ordinary* run. It then *repeats* the test's calls of the project's code with
  faults. If it runs a whole test again, that run is *hidden* from pytest's reports.
* A *simulation* runs a test many times, with a virtual clock. The concurrent parties in each run are its *callers*.
* The *sensors* of `side_effects` notice what chaos cannot undo, such as a write to a file.

There is one file for each library or concern:

    botocore, moto, pynamodb    the SDKs and their mocks; `botocore` includes aiobotocore
    moto_kinesis                lets a cluster's thread write to moto's data streams
    pytest, unittest, threads   the test runners, `unittest.mock`, and the threads and tasks of Python
    interpreter, clocks, pools  temporary patches of Python itself; other times for some threads; pools and Trio's loop
    event_loops, mocked_time    an asyncio loop for each caller; the value of a mocked `time.time`
    processes                   adds environment variables for subprocesses
    assertions                  shows each new `AssertionError` to a listener
    frames, pytest_frames       tell a user's frames from those of Python, the SDKs and pytest
    own_client                  registers with the interception point of `trinamo.client`
    web_frameworks, flask       the requests of Starlette and Django, Django's transactions, and Flask's contexts
    monitoring                  reports the starts, calls and ends of functions in all threads
    coverage                    the lines that coverage.py has measured
    allure, rerunfailures       other plugins of pytest, as far as chaos must work with them
    model_cache                 lets botocore's sessions share their models
    retry_state                 renews the retry quota and the rate limiter of a botocore client
    sensing                     hides Trinamo's own work from the sensors of side effects
    import_hooks, support       apply a patch when its library is imported; report an unsupported version
    private_names, lookup       the table of all private names; finds those that are missing

Importing a file imports no SDK. A patch stays for the life of the process, unless it is made with `interpreter.Patches`.

Of its sibling packages it may import none.
"""

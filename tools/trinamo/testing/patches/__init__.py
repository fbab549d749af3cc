"""The private names of other libraries, in one file for each library. No other file of `trinamo.testing` uses them.

    botocore, moto, pynamodb    the SDKs and their mocks; `botocore` includes aiobotocore
    moto_kinesis                lets a cluster's thread write to moto's data streams
    pytest, unittest, threads   the test runners, `unittest.mock`, and the threads and tasks of Python
    interpreter, clocks, pools  temporary patches of Python itself; other times for some threads; pools and Trio's loop
    assertions                  shows each new `AssertionError` to a listener
    frames, pytest_frames       tell a user's frames from those of Python, the SDKs and pytest
    own_client                  registers with the interception point of `trinamo.client`
    web_frameworks              the requests of Starlette and Django, and Django's transactions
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

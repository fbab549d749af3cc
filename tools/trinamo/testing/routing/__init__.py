"""Routes the requests of botocore, aiobotocore and `trinamo.client` to the cluster of the tests (docs/reference/pytest.md#routing).

    client = boto3.client("dynamodb", endpoint_url="http://localhost:8000")     # in the application

    def test_without_trinamo():
        client.list_tables()                        # reaches localhost:8000
        boto3.client("dynamodb").list_tables()      # fails, instead of reaching AWS

    def test_with_trinamo(dynamodb_url):
        client.list_tables()                        # reaches the cluster

A client may be older than its test, so the decision is made for each request:

1. `patches` shows the request to the `SdkRouter`.
2. The router finds the request's *aim*, which is the kind of endpoint that its client has: AWS, the cluster, or one that the
   project has *chosen*, as here. An endpoint is *kept* if its requests are never routed, such as a server that a test has started.
3. The running tests, fixtures and mocks each hold a *claim*, which says which requests the cluster takes. The first test claims
   none, and the second all.
4. `destinations` decides from the aim and the claim. The router then changes the URL, and perhaps the credentials. If the cluster
   is in this process, `transports` hands the request to its thread without a socket. Faults, retries and timeouts
   still behave as over HTTP.

The second request fails because of the *guard*: in a project that uses Trinamo, a client without a chosen endpoint never reaches
AWS. Once a test has used one of Trinamo's fixtures, the cluster takes such *unanswered* requests instead. Subprocesses and other
SDKs cannot be patched, so `variables` routes and guards them through environment variables.

With `pytest --trinamo`, the router is *switched*: it takes all requests that are not kept. The cluster then stands in for both moto
and the project's own endpoint. These two *sides* have separate data, and a request's *addressee* says which side it is for.

The cluster is either in this process, or a *running server* that the project has named. A running server may also have the
developer's own tables, so requests are signed for the tests' account or sandbox there.

    destinations                    decides where a request goes; it is pure
    router, patches, transports     apply that decision to a client
    async_client                    does so for `trinamo.client`
    async_responses                 serves an aiobotocore that the tests have patched for moto
    addressee, sides                keep the two sides apart
    fixed_ports, process_table      find the servers that the run has started
    redirects                       explains the routing in the report of a failed test
    variables, environment          apply the decision to subprocesses and other SDKs
    marks, began                    let a server that is not the tests' reject the changes of subprocesses
    credentials                     replaces the developer's credentials with made-up ones
    fallback_regions                finds the Region to set if the environment has none
    own_moto, startup               let a guarded subprocess use its own moto

Of its sibling packages it may import `patches`.
"""

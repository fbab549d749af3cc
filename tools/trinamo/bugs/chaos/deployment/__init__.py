"""Checks requests against the roles and tables that the project deploys (docs/bugs/deployment.md).

    # template.yaml: the function Api has `Handler: app.handler`, `BOOKS: !Ref Books` and a DynamoDBReadPolicy for Books.
    def test_delete(monkeypatch):
        monkeypatch.setenv("BOOKS", "test-books")
        assert app.handler({"delete": "dune"}, None)["statusCode"] == 204

The test passes, because tests run with all permissions. On AWS, the DeleteItem is denied. The *audit* finds that from the
request alone. It compares the request with the *deployment*: the functions, roles and tables in the project's templates.

1. `app.handler` is on the request's stack, so Api is the request's *runner*: a deployed function that may send it.
   The *link* says how strong that evidence is.
2. "test-books" is a *local* table: one of the tests. The variable BOOKS holds its name, so its *match* is the deployed
   table Books.
3. The audit looks for a *mismatch*: a reason why the request would go wrong after a deployment. The two tables may differ in
   a key, an index or TTL. Here, no *grant* (a policy statement) of Api's role allows DeleteItem on Books.

The finding is confirmed only if each step is *certain*: it rests on no guess, and no parameter of the template can change it.
Otherwise the finding is advice.

    audit         takes each request through these steps
    model         the deployment, and step 1
    matching      step 2
    differences   step 3, for tables
    permissions   step 3, for roles
    reach         how many request sites were checked, and what would help with the others

`trinamo.templates.deployment` reads the templates. Of its sibling packages it may import `records`.
"""

"""The adviser: finds mistakes and waste in the requests of a program (docs/bugs/adviser.md).

    def deposit(table, amount):                  # the code under test
        item = table.get_item(Key=KEY)["Item"]
        table.put_item(Item=item | {"balance": item["balance"] + amount})

    def test_deposit(table):
        deposit(table, 10)

Unlike chaos, the adviser changes no request and repeats nothing. It only watches:

1. An *exchange* is a request with its response. Its *sender* names the lines of code, the test, and the *call* from the
   test into the code under test, as far as those are known. `Adviser.see` shows each exchange to all *rules*.
2. The rule for races remembers the item that the GetItem has returned.
3. The PutItem of the same call replaces that item with a new balance, so it *depends* on the read. It has no *guard*:
   a condition that would stop a second caller. So the rule reports a *finding*, `read-then-write`.
4. `Adviser.observations` returns the findings as JSON, and `conclude` merges those of several advisers. No run has shown a
   wrong outcome, so they are all *advice*, which never fails a test.

Some findings must wait. A response with a cursor or with unprocessed items asks for a *follow-up* request, which counts as
missing only after some seconds, or when the test ends.

    adviser         shows the exchanges to the rules; begin here
    exchanges       what the rules read
    findings        a finding, and the wording of each rule
    text            turns the JSON into the findings of `trinamo.bugs.findings`
    races           rules for races, with `dependence`, `guards` and `interleavings`
    repeats         rules for writes that a retry applies twice
    follow_ups      rules for pages and batches
    expiry          rules for TTL
    growth          the rule for items that grow without a bound
    reads           rules for reads that cost too much
    distribution    rules for hot keys and unread indexes

It may import `access`, `base`, `wire`, `model`, `expressions`, `findings` and `usage`.
"""

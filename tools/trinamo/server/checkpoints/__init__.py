"""Checkpoints of an account's tables. A return to one costs only as much as has changed since.

    @pytest.fixture(scope="module")
    def catalog(dynamodb_module):
        put_products(1000)

    def test_sale(catalog, dynamodb_cluster):
        sell("p1")

After the fixture, the pytest plugin takes a *checkpoint*: the saved state of the account's tables. The test changes one
item. Before the next test, the plugin *returns* to the checkpoint:

1. The checkpoint has a *copy* of the table, which is its definition and its rows. It also has a *mark*: the position that
   the log of each partition had reached.
2. The partitions list the keys that were written since the mark. Here that is only "p1".
3. The old item is written back from the copy. That is a *revert*. In a table with a stream or PITR, it is a *rewind*,
   which also removes the records of the changes. If a revert cannot undo the changes, as after UpdateTable, the whole
   table is *replaced* by its copy. To *distrust* a table is to drop its mark, which forces that.

There are two users. A *run* is one pytest process, and has a *set* of checkpoints for all its accounts. A sandbox has a
stack of checkpoints. It begins with the *initial tables*, those of `--init`. Each of these is *pending* until a request
needs it: it seems to exist, but is not created yet.

A *record* of a table is its entry in the catalog. A *spool* holds rows in memory or in a temporary file. A *layer* is a
step around the requests of clients, such as permissions or chaos. docs/reference/resets.md says what users see.

    sets            the checkpoints of a test run, for all its accounts
    contents        takes and restores the checkpoints of one account
    saved           what a checkpoint contains
    merging         applies the changes of one checkpoint to another
    reverts         undoes the writes of a test
    rewinds         undoes them in a table with a stream or PITR
    stream_copies   the records of a stream
    losses          logs a request for what was not restored
    spooled_rows    makes a table's copy from other copies
    seeds           creates initial tables

Of its sibling packages it may import `control` and `init`.
"""

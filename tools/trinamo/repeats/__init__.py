"""Repeats users' calls for the rules of `trinamo.chaos`. The chaos of pytest and that of `trinamo run` share it.

    journal      an undo log of the items that requests write
    stage        applies a plan of `trinamo.chaos` to the requests of one call
    sessions     examines a call that an adapter can repeat, with calls of other tests as `partners`
    subjects     does so for an adapter in another process, by `orders` and the control routes of chaos
    effects      takes the side effects that such an adapter reports
    reruns       examines the calls of a test that can only run again as a whole, by `traces` and `replay`
    mocked       examines calls whose SDK the tests have mocked

It may import every package but `templates`, `item_files`, `copying`, `sim`, `testing`, `cli` and `bench`.
"""

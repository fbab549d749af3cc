"""A page token that the server rejects raises `ValueError`, whatever the server's message is."""

import base64

import pytest

from trinamo.client import Key, connect
from trinamo.testing import cluster


@pytest.mark.slow
@pytest.mark.parametrize("value", [b"", b"x" * 3000], ids=["empty", "too long"])
@pytest.mark.parametrize("edited", [b"hill", b"assam"])
async def test_a_token_with_an_invalid_key_value_raises_value_error(edited, value):
    async with cluster(nodes=1) as running, connect(running) as db:
        teas = db.table("teas")
        await teas.create({"farm": "S", "name": "S"})
        for name in "assam", "mate":
            await teas.put({"farm": "hill", "name": name})
        for results in teas.query(Key("farm") == "hill"), teas.scan():
            content = base64.urlsafe_b64decode((await results.page(1)).token)
            with pytest.raises(ValueError, match=r"(?i)key"):
                await results.page(1, start=base64.urlsafe_b64encode(content.replace(edited, value)).decode())

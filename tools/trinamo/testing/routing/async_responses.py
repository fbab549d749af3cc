"""Responses for an aiobotocore that the tests have patched for moto.

moto's responses are synchronous, so such suites replace aiobotocore's `convert_to_response_dict`. The replacement cannot read a
real response. So the cluster's response is read here, and given the form of moto's.
"""

import sys
from collections.abc import Generator
from types import SimpleNamespace
from typing import Any

from botocore.awsrequest import AWSResponse

from trinamo.testing.patches.botocore import set_content


class _Body(bytes):
    """The patch reads it as bytes, and the rest of aiobotocore awaits it."""

    def __await__(self) -> Generator[None, None, bytes]:
        yield from ()  # this makes it a generator, which returns without waiting
        return bytes(self)


def is_conversion_patched() -> bool:
    """Whether `convert_to_response_dict` now comes from another module than aiobotocore's own."""
    module = sys.modules["aiobotocore.endpoint"]
    convert = getattr(module, "convert_to_response_dict", None)
    return convert is not None and getattr(convert, "__globals__", None) is not vars(module)


async def send_like_moto(session: Any, request: Any) -> AWSResponse:
    """Send a request through aiobotocore's `session`, and return the response with its body already read."""
    real = await session.send(request)
    body = _Body(await real.content)
    headers = [(name.encode(), value.encode()) for name, value in real.headers.items()]
    raw = SimpleNamespace(read=lambda: body, raw_headers=headers)
    response = AWSResponse(real.url, real.status_code, real.headers, raw)
    set_content(response, body)
    return response

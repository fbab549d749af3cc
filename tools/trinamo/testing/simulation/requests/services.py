"""Makes each request to an AWS service other than DynamoDB a *step*: an attempt that is in the timeline, and can get faults.

moto, or whatever the test has set up, answers the request in the sender's thread. So the sender passes the attempt to the
driver twice, and waits each time: first until the request arrives, and then until its response does.
"""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Final
from urllib.parse import unquote

import orjson

from trinamo.testing.patches.botocore import OutgoingRequest
from trinamo.testing.simulation.records import Attempt
from trinamo.testing.simulation.virtual import Promise

# The prefixes of the operations that change nothing, and the parameters that name a resource.
_READS: Final = ("BatchGet", "Decrypt", "Describe", "Encrypt", "Generate", "Get", "Head", "List", "Select")
_RESOURCES: Final = ("QueueUrl", "QueueName", "TopicArn", "TargetArn", "StreamName", "SecretId", "Name")

Submit = Callable[[Attempt], Promise]


@contextmanager
def step(request: OutgoingRequest, attempt: Attempt, submit: Submit) -> Iterator[None]:
    __tracebackhide__ = True
    submit(attempt).wait()
    with _recording(request, attempt, submit):
        yield
    submit(attempt).wait()


@asynccontextmanager
async def async_step(request: OutgoingRequest, attempt: Attempt, submit: Submit) -> AsyncIterator[None]:
    __tracebackhide__ = True
    await submit(attempt).wait_async()
    with _recording(request, attempt, submit):
        yield
    await submit(attempt).wait_async()


def resource_of(request: OutgoingRequest) -> str:
    """Return the name of the object, queue or topic, or an empty string. The request is already serialized."""
    fields = request.fields
    # For S3, the path names the object. `auth_path` includes the bucket even if the URL has that in its host.
    if path := (fields.get("auth_path") or fields["url_path"]).partition("?")[0].strip("/"):
        return unquote(path)
    members = fields["body"]
    if isinstance(members, bytes):
        with suppress(orjson.JSONDecodeError):
            members = orjson.loads(members)
    if not isinstance(members, dict):
        return ""
    name = next((str(members[each]) for each in _RESOURCES if each in members), "")
    # Keep only the last part of a URL or an ARN.
    return name.rpartition("/" if "://" in name else ":")[2]


@contextmanager
def _recording(request: OutgoingRequest, attempt: Attempt, submit: Submit) -> Iterator[None]:
    """Store in `attempt` how the block's request has ended, and whether it counts as a write."""
    __tracebackhide__ = True
    try:
        yield
    except Exception as error:
        attempt.outcome = f"raises {type(error).__name__}"
        submit(attempt)  # the driver learns the outcome, but the error does not wait for it
        raise
    response, parsed = request.response
    attempt.status = 200 if response.status_code < 300 else response.status_code
    if attempt.status != 200:
        attempt.outcome = f"fails with {parsed.get('Error', {}).get('Code') or attempt.status}"
    elif request.model.name == "ReceiveMessage" and not parsed.get("Messages"):
        attempt.outcome = "finds no message"
    else:
        attempt.has_changed_resource = not request.model.name.startswith(_READS)

"""Lets a Python subprocess use its own moto, although the guard's variables name the cluster.

moto answers only requests for AWS. So it is shown a copy of each guarded request, with AWS's URL. The request itself keeps the
cluster's URL, and cannot reach AWS if moto does not answer.

The wheel installs a copy of this file as `_trinamo_guard`, so reinstall the project after a change. `startup.pth` imports the copy
when a guarded Python starts. PYTHONPATH cannot do this, because scripts replace and read it.

The copy is imported before pytest, which would warn that it cannot rewrite its assertions. This word prevents that: PYTEST_DONT_REWRITE.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False  # importing typing would slow down every subprocess
if TYPE_CHECKING:
    from typing import Any

_GUARD_URL = os.environ.get("TRINAMO_GUARD_URL")


def _aimed_at_aws(request: Any) -> Any:
    """Return a copy of a guarded request with AWS's URL. The Region comes from the request's signature."""
    import copy
    import re

    if request.url.rstrip("/") != _GUARD_URL:
        return request
    scope = re.search(r"/([\w-]+)/dynamodb/", str(request.headers.get("Authorization")))
    region = scope[1] if scope else "us-east-1"
    prefix = "streams." if "DynamoDBStreams" in str(request.headers.get("X-Amz-Target")) else ""
    twin = copy.copy(request)
    twin.url = f"https://{prefix}dynamodb.{region}.amazonaws.com/"
    return twin


def _show_requests_to_moto(module: Any) -> None:
    # moto answers requests in this handler of botocore's event `before-send`.
    original = module.BotocoreStubber.__call__

    def answer(stubber: Any, event_name: str, request: Any, **named: Any) -> Any:
        return original(stubber, event_name, _aimed_at_aws(request), **named)

    module.BotocoreStubber.__call__ = answer


def _prefer_own_endpoint(module: Any) -> None:
    """Let an AWS_ENDPOINT_URL that the process sets, such as that of moto's server, override the guard's variables."""
    if not hasattr(module, "ConfiguredEndpointProvider"):  # botocore before 1.31
        return
    original = module.ConfiguredEndpointProvider.provide

    def provide(provider: Any) -> Any:
        found, own_url = original(provider), os.environ.get("AWS_ENDPOINT_URL", "")
        is_at_aws = ".amazonaws." in own_url or ".api.aws" in own_url
        return own_url if found == _GUARD_URL and own_url and not is_at_aws else found

    module.ConfiguredEndpointProvider.provide = provide


_PATCHES = {
    "moto.core.botocore_stubber": _show_requests_to_moto,
    "botocore.configprovider": _prefer_own_endpoint,
}


class _Finder:
    """Lets the other finders find the modules of `_PATCHES`, and gives them a `_Loader`."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name not in _PATCHES:
            return None
        from importlib.util import find_spec

        patch = _PATCHES.pop(name)  # the search calls this finder again
        try:
            spec: Any = find_spec(name)
        finally:
            _PATCHES[name] = patch
        if spec is not None:
            spec.loader = _Loader(spec.loader)
        return spec


class _Loader:
    """A loader that patches the module which it has executed."""

    def __init__(self, loader: Any) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: Any) -> None:
        self._loader.exec_module(module)
        try:
            _PATCHES[module.__name__](module)
        except AttributeError as error:
            sys.stderr.write(
                f"Trinamo does not support this {module.__name__}, so moto gets no requests: {error}\n"
            )


if __name__ == "_trinamo_guard":
    sys.meta_path.insert(0, _Finder())

"""Patches botocore and aiobotocore, so that a `SdkRouter` sees their requests for DynamoDB.

botocore copies its event handlers into a client when that is made, so a handler would miss older clients. Therefore the
method through which every client sends is wrapped, when its module is imported. Nothing here imports botocore.
The patches stay for the life of the process. Without a router they change nothing.
"""

import functools
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from trinamo.testing.patches.import_hooks import Patch, when_imported
from trinamo.testing.routing import environment
from trinamo.testing.routing.router import SdkRouter

_SERVICES: Final = ("dynamodb", "dynamodbstreams")
_AUTO_SCALING: Final = "application-autoscaling"

_router: SdkRouter | None = None


class CannotRoute(RuntimeError):
    """botocore lacks a private member that routing needs. No request is sent then."""

    def __init__(self, error: AttributeError) -> None:
        version = getattr(sys.modules.get("botocore"), "__version__", "")
        super().__init__(
            f"Trinamo cannot route the requests of botocore {version} ({error}):"
            " update Trinamo, or install another version of botocore"
        )


@contextmanager
def installed(router: SdkRouter) -> Iterator[None]:
    """Let a router decide in this block. Raises `CannotRoute`."""
    global _router
    _patch_libraries()
    _router = router
    try:
        yield
    finally:
        _router = None


@functools.cache
def _patch_libraries() -> None:
    _patch("botocore.client", lambda module: _route_requests(module.BaseClient))
    _patch("aiobotocore.client", lambda module: _route_requests(module.AioBaseClient))
    _patch("botocore.configprovider", _name_endpoints)
    _patch("botocore.serialize", _correct_tables)
    _patch("botocore.utils", _skip_instance_metadata)


def _patch(name: str, patch: Patch) -> None:
    def checked(module: Any) -> None:
        try:
            patch(module)
        except AttributeError as error:
            raise CannotRoute(error) from None

    when_imported(name, checked)


def _route_requests(client_class: Any) -> None:
    original = client_class._make_request

    @functools.wraps(original)
    def make_request(client: Any, operation_model: Any, request_dict: Any, *more: Any, **named: Any) -> Any:
        service = operation_model.service_model.service_name
        if (router := _router) is not None and (service in _SERVICES or service == _AUTO_SCALING):
            try:
                route = router.route_scaling if service == _AUTO_SCALING else router.route
                client = route(client, request_dict)
            except AttributeError as error:
                raise CannotRoute(error) from error
        return original(client, operation_model, request_dict, *more, **named)

    client_class._make_request = make_request


def _correct_tables(module: Any) -> None:
    """The serializer comes after botocore's validation, and before anything that reads the body of a request."""
    original = module.JSONSerializer.serialize_to_request

    @functools.wraps(original)
    def serialize_to_request(serializer: Any, parameters: Any, operation_model: Any) -> Any:
        creates = (
            operation_model.name == "CreateTable" and operation_model.service_model.service_name == "dynamodb"
        )
        if creates and _router is not None and _router.correct_table is not None:
            parameters = _router.correct_table(parameters)
        return original(serializer, parameters, operation_model)

    module.JSONSerializer.serialize_to_request = serialize_to_request


def _name_endpoints(module: Any) -> None:
    provider_class = getattr(module, "ConfiguredEndpointProvider", None)
    if provider_class is None:  # botocore before 1.31
        return
    original = provider_class.provide

    @functools.wraps(original)
    def provide(provider: Any) -> Any:
        found, service = original(provider), getattr(provider, "_client_name", None)
        if (router := _router) is None or service not in _SERVICES:
            return found
        return router.configured_endpoint(found, streams=service != "dynamodb")

    provider_class.provide = provide


def _skip_instance_metadata(module: Any) -> None:
    """A test that clears the environment also removes the variable which keeps SDKs from asking EC2 for credentials."""
    original = module.IMDSFetcher._assert_enabled

    @functools.wraps(original)
    def assert_enabled(fetcher: Any) -> None:
        if _router is not None and _router.is_routing and environment.missing_credentials():
            raise fetcher._RETRIES_EXCEEDED_ERROR_CLS()
        original(fetcher)

    module.IMDSFetcher._assert_enabled = assert_enabled

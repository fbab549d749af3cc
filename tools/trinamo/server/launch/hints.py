"""Lines in the server's log about clients that may be set up wrongly. Each line appears once, and no response changes."""

import re
from typing import Final

from trinamo.gateway.http import sigv4
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.http.requests import HttpRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.service.cluster import Cluster

_LINES_MAX: Final = 100  # a client chooses the name of a service
_LOCAL_REGIONS: Final = ("localhost", "local")  # of NoSQL Workbench and serverless-dynamodb
_OWN_SERVICES: Final = ("dynamodb", "application-autoscaling")
_SERVICE: Final = re.compile(r"[a-z0-9-]{1,40}")
SERVICE_IDS: Final = {
    **{
        name: name.upper()
        for name in ("firehose", "kinesis", "kms", "lambda", "s3", "sns", "sqs", "ssm", "sts")
    },
    "events": "EVENTBRIDGE",
    "logs": "CLOUDWATCH_LOGS",
    "monitoring": "CLOUDWATCH",
    "secretsmanager": "SECRETS_MANAGER",
    "states": "SFN",
}
"""For the name of a service in a signature, its name in the SDKs' variables. No rule derives one from the other."""


def endpoint_variable(service: str) -> str:
    """Return the variable that redirects a service. The general one works for every service."""
    return f"AWS_ENDPOINT_URL_{SERVICE_IDS[service]}" if service in SERVICE_IDS else "AWS_ENDPOINT_URL"


class Hints:
    """Both methods may be called in a worker thread."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._aliases = cluster.aliases
        self._told: set[object] = set()

    def on_request(self, request: ApiRequest) -> None:
        """Look at a client's request. The ports leave out most requests that are like an earlier one."""
        config = self._cluster.config
        if config.shared or request.account != self._cluster.account:
            return
        if request.region in _LOCAL_REGIONS and request.region not in self._told:
            self._tell_of_local_region(request.region)
        elif request.region == config.region and config.aliases:
            for part in request.accesses:
                if part.table is not None:
                    self._tell_of_alias(part.table)
                    self._tell_of_change(request, part.table)

    def on_stray_request(self, request: HttpRequest) -> None:
        """Look at a request that is for no operation of this server."""
        signature = sigv4.read_signature(request)
        service = "" if isinstance(signature, ApiError) else signature.scope.service
        if service not in _OWN_SERVICES and _SERVICE.fullmatch(service):
            self._tell(
                ("service", service),
                f"a request for {service} was rejected, because this server is only DynamoDB: set "
                f"{endpoint_variable(service)} to an emulator's URL (for a handler, before you start this "
                "server); AWS_ENDPOINT_URL_DYNAMODB points only DynamoDB here",
            )

    def _tell_of_local_region(self, region: str) -> None:
        stored = self._cluster.stored_tables().values()
        others = {each.region for each in stored if each.is_visible and each.owner == self._cluster.account}
        if others := others - {region}:
            self._tell(
                region,
                f"a client uses the Region {region}, which does not have the tables in {' and '.join(sorted(others))}: "
                "give it their Region, or start the server with --shared to have one set of tables for all Regions",
            )

    def _tell_of_alias(self, address: TableAddress) -> None:
        stored = self._cluster.stored_tables()
        target = self._aliases.resolve(address, stored)
        if target != address:
            self._tell(
                "alias",
                f"a client uses {address.region}, as clients without a Region do, and reaches table {target.name} in "
                f"{target.region}; the same holds for the other tables of --init",
            )
        elif address.region == self._cluster.config.region and address in stored:
            alias = next((each for each in self._cluster.config.aliases if each.name == address.name), None)
            if alias is not None and not stored[address].peers:
                self._tell(
                    address,
                    f"a client uses table {address.name} in {address.region}, which is separate from the project's "
                    f"table in {alias.region}: give the client that Region, or export and delete this table and restart",
                )

    def _tell_of_change(self, request: ApiRequest, address: TableAddress) -> None:
        if "ReplicaUpdates" not in request.parameters:
            return
        target = self._aliases.resolve(address, self._cluster.stored_tables())
        if target != address:
            self._tell(
                "replicas",
                f"table {address.name} is in {target.region}, which is therefore the source of its replicas: to have it "
                f"in {address.region}, start with --region {address.region}, and with a new data directory if you use one",
            )

    def _tell(self, topic: object, line: str) -> None:
        if topic not in self._told and len(self._told) < _LINES_MAX:
            from trinamo.server.init.tables import no_echo_of, tell

            self._told.add(topic)
            tell([line], no_echo_of(self._cluster.sandboxes.initial_tables))

"""In a sandbox, the ARN of one of the server's own tables means the sandbox's table of that name.

A program reads such an ARN from a template's variable before its sandbox exists. The ARN is replaced before any other layer
sees the request, so the request never reaches the server's table. The ARNs of other accounts and sandboxes are still denied.
"""

from collections.abc import Collection
from functools import partial

import attrs
import orjson

from trinamo.access.renaming import rename_tables, restore_names
from trinamo.gateway.http.protocol import DEFAULT_REGION, ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import table_address
from trinamo.server.calls import call
from trinamo.server.checkpoints.seeds import Seeds


@attrs.frozen
class TemplateArns:
    """The translation for one sandbox.

    `accounts` are those in which the server has its `--init` tables. `sandbox` and `region` are the sandbox's account
    and Region. `aliases` names the tables that have a second address in us-east-1, the default Region.
    """

    _accounts: Collection[str]
    _seeds: Seeds
    _sandbox: str
    _region: str
    _aliases: Collection[str]

    def translate(self, arn: str) -> str:
        """Return the sandbox's ARN for that of a table, an index or a stream. Any other text is returned as it is."""
        table, slash, rest = arn.partition(":table/")
        name, separator, suffix = rest.partition("/")
        address = table_address(f"{table}{slash}{name}", "", "")
        # After the table's name, the ARN must end, or go on with an index or a stream.
        if address.account not in self._accounts or not suffix.startswith(
            ("index/", "stream/") if suffix else ""
        ):
            return arn
        in_sandbox = address._replace(account=self._sandbox, region=self.region_of(name, address.region))
        return f"{in_sandbox.arn}{separator}{suffix}"

    def region_of(self, table: str, region: str) -> str:
        """Return the Region of the sandbox's copy of a table that the server has in `region`.

        An initial table that names no Region is in the default Region on the server, but in the sandbox's Region there.
        The same holds for an alias.
        """
        for initial in self._seeds.by_name.get(table, ()):
            if initial.home_region(DEFAULT_REGION) == region:
                return initial.home_region(self._region)
        return self._region if region == DEFAULT_REGION and table in self._aliases else region

    async def answer(self, engine: Handle, following: Handle, request: ApiRequest) -> bytes | ApiError:
        """Answer a request with the sandbox's ARNs, and put the client's ARNs back in the response.

        `engine` skips the layers.
        """
        # This changes the parameters in place, and maps each new ARN to the client's.
        originals = rename_tables(request.parameters, self.translate)
        if not originals:
            return await following(request)
        for member in ("StreamArn", "ResourceArn"):
            arn = request.parameters.get(member)
            if isinstance(arn, str) and arn in originals and "/stream/" in arn:
                request.parameters[member] = await self._latest_stream(engine, arn)
        copy = attrs.evolve(request)  # a copy finds its tables anew, in the changed parameters
        try:
            response = await following(copy)
        finally:
            # The request log reads what the layers and the engine have noted, and knows only the original request.
            request.adopt_results(copy)
        if isinstance(response, ApiError) or not response:
            return response
        tree = orjson.loads(response)
        restore_names(tree, originals)
        return orjson.dumps(tree)

    async def _latest_stream(self, engine: Handle, arn: str) -> str:
        """Return the ARN of the sandbox's stream. A translated ARN still has the label of the server's stream.

        Raises `ApiError` if the table cannot be described.
        """
        table = table_address(arn.partition("/stream/")[0], "", "")
        ask = partial(call, engine, sender=(self._sandbox, table.region))
        try:
            described = await ask("DescribeTable", {"TableName": table.name})
        except ApiError as error:
            if error.status >= 500:
                raise
            return arn  # the operation reports that there is no such stream
        return str(described["Table"].get("LatestStreamArn", arn))

"""All operations of this version, by name. A new operation is a module here and a line in `OPERATIONS`."""

from typing import Final

from trinamo.gateway.operations.backups.bulk_puts import (
    CANCEL_BULK_OPERATION,
    DESCRIBE_BULK_OPERATION,
    LIST_BULK_OPERATIONS,
    START_BULK_PUT_ITEMS,
)
from trinamo.gateway.operations.backups.continuous_backups import (
    DESCRIBE_CONTINUOUS_BACKUPS,
    UPDATE_CONTINUOUS_BACKUPS,
)
from trinamo.gateway.operations.backups.exports import (
    DESCRIBE_EXPORT,
    EXPORT_TABLE_TO_POINT_IN_TIME,
    LIST_EXPORTS,
)
from trinamo.gateway.operations.backups.imports import DESCRIBE_IMPORT, IMPORT_TABLE, LIST_IMPORTS
from trinamo.gateway.operations.backups.on_demand import (
    CREATE_BACKUP,
    DELETE_BACKUP,
    DESCRIBE_BACKUP,
    LIST_BACKUPS,
)
from trinamo.gateway.operations.backups.restores import (
    RESTORE_TABLE_FROM_BACKUP,
    RESTORE_TABLE_TO_POINT_IN_TIME,
)
from trinamo.gateway.operations.capacity.contributor_insights import (
    DESCRIBE_CONTRIBUTOR_INSIGHTS,
    LIST_CONTRIBUTOR_INSIGHTS,
    UPDATE_CONTRIBUTOR_INSIGHTS,
)
from trinamo.gateway.operations.capacity.replica_auto_scaling import (
    DESCRIBE_TABLE_REPLICA_AUTO_SCALING,
    UPDATE_TABLE_REPLICA_AUTO_SCALING,
)
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.items.batch_get_item import BATCH_GET_ITEM
from trinamo.gateway.operations.items.batch_write_item import BATCH_WRITE_ITEM
from trinamo.gateway.operations.items.delete_item import DELETE_ITEM
from trinamo.gateway.operations.items.get_item import GET_ITEM
from trinamo.gateway.operations.items.put_item import PUT_ITEM
from trinamo.gateway.operations.items.update_item import UPDATE_ITEM
from trinamo.gateway.operations.partiql.batch_execute_statement import BATCH_EXECUTE_STATEMENT
from trinamo.gateway.operations.partiql.execute_statement import EXECUTE_STATEMENT
from trinamo.gateway.operations.partiql.execute_transaction import EXECUTE_TRANSACTION
from trinamo.gateway.operations.queries.query import QUERY
from trinamo.gateway.operations.queries.scan import SCAN
from trinamo.gateway.operations.queries.search_vectors import SEARCH_VECTORS
from trinamo.gateway.operations.regions.global_tables import (
    CREATE_GLOBAL_TABLE,
    DESCRIBE_GLOBAL_TABLE,
    DESCRIBE_GLOBAL_TABLE_SETTINGS,
    LIST_GLOBAL_TABLES,
    UPDATE_GLOBAL_TABLE,
    UPDATE_GLOBAL_TABLE_SETTINGS,
)
from trinamo.gateway.operations.regions.update_table import UPDATE_TABLE
from trinamo.gateway.operations.settings.describe_kinesis_streaming_destination import (
    DESCRIBE_KINESIS_STREAMING_DESTINATION,
)
from trinamo.gateway.operations.settings.describe_time_to_live import DESCRIBE_TIME_TO_LIVE
from trinamo.gateway.operations.settings.disable_kinesis_streaming_destination import (
    DISABLE_KINESIS_STREAMING_DESTINATION,
)
from trinamo.gateway.operations.settings.enable_kinesis_streaming_destination import (
    ENABLE_KINESIS_STREAMING_DESTINATION,
)
from trinamo.gateway.operations.settings.list_tags_of_resource import LIST_TAGS_OF_RESOURCE
from trinamo.gateway.operations.settings.resource_policies import (
    DELETE_RESOURCE_POLICY,
    GET_RESOURCE_POLICY,
    PUT_RESOURCE_POLICY,
)
from trinamo.gateway.operations.settings.tag_resource import TAG_RESOURCE
from trinamo.gateway.operations.settings.untag_resource import UNTAG_RESOURCE
from trinamo.gateway.operations.settings.update_kinesis_streaming_destination import (
    UPDATE_KINESIS_STREAMING_DESTINATION,
)
from trinamo.gateway.operations.settings.update_time_to_live import UPDATE_TIME_TO_LIVE
from trinamo.gateway.operations.streams.describe_stream import DESCRIBE_STREAM
from trinamo.gateway.operations.streams.get_records import GET_RECORDS
from trinamo.gateway.operations.streams.get_shard_iterator import GET_SHARD_ITERATOR
from trinamo.gateway.operations.streams.list_streams import LIST_STREAMS
from trinamo.gateway.operations.tables.create_table import CREATE_TABLE
from trinamo.gateway.operations.tables.delete_table import DELETE_TABLE
from trinamo.gateway.operations.tables.describe_endpoints import DESCRIBE_ENDPOINTS
from trinamo.gateway.operations.tables.describe_limits import DESCRIBE_LIMITS
from trinamo.gateway.operations.tables.describe_table import DESCRIBE_TABLE
from trinamo.gateway.operations.tables.list_tables import LIST_TABLES
from trinamo.gateway.operations.transactions.transact_get_items import TRANSACT_GET_ITEMS
from trinamo.gateway.operations.transactions.transact_write_items import TRANSACT_WRITE_ITEMS

OPERATIONS: Final[dict[str, Operation]] = {
    operation.name: operation
    for operation in (
        BATCH_EXECUTE_STATEMENT,
        BATCH_GET_ITEM,
        BATCH_WRITE_ITEM,
        CREATE_BACKUP,
        CREATE_GLOBAL_TABLE,
        CREATE_TABLE,
        DELETE_BACKUP,
        DELETE_ITEM,
        DELETE_RESOURCE_POLICY,
        DELETE_TABLE,
        DESCRIBE_BACKUP,
        DESCRIBE_CONTINUOUS_BACKUPS,
        DESCRIBE_CONTRIBUTOR_INSIGHTS,
        DESCRIBE_ENDPOINTS,
        DESCRIBE_EXPORT,
        DESCRIBE_GLOBAL_TABLE,
        DESCRIBE_GLOBAL_TABLE_SETTINGS,
        DESCRIBE_IMPORT,
        DESCRIBE_KINESIS_STREAMING_DESTINATION,
        DESCRIBE_LIMITS,
        DESCRIBE_STREAM,
        DESCRIBE_TABLE,
        DESCRIBE_TABLE_REPLICA_AUTO_SCALING,
        DESCRIBE_TIME_TO_LIVE,
        DISABLE_KINESIS_STREAMING_DESTINATION,
        ENABLE_KINESIS_STREAMING_DESTINATION,
        EXECUTE_STATEMENT,
        EXECUTE_TRANSACTION,
        EXPORT_TABLE_TO_POINT_IN_TIME,
        GET_ITEM,
        GET_RECORDS,
        GET_RESOURCE_POLICY,
        GET_SHARD_ITERATOR,
        IMPORT_TABLE,
        START_BULK_PUT_ITEMS,
        DESCRIBE_BULK_OPERATION,
        CANCEL_BULK_OPERATION,
        LIST_BULK_OPERATIONS,
        LIST_BACKUPS,
        LIST_CONTRIBUTOR_INSIGHTS,
        LIST_EXPORTS,
        LIST_GLOBAL_TABLES,
        LIST_IMPORTS,
        LIST_STREAMS,
        LIST_TABLES,
        LIST_TAGS_OF_RESOURCE,
        PUT_ITEM,
        PUT_RESOURCE_POLICY,
        QUERY,
        RESTORE_TABLE_FROM_BACKUP,
        RESTORE_TABLE_TO_POINT_IN_TIME,
        SCAN,
        SEARCH_VECTORS,
        TAG_RESOURCE,
        TRANSACT_GET_ITEMS,
        TRANSACT_WRITE_ITEMS,
        UNTAG_RESOURCE,
        UPDATE_CONTINUOUS_BACKUPS,
        UPDATE_CONTRIBUTOR_INSIGHTS,
        UPDATE_GLOBAL_TABLE,
        UPDATE_GLOBAL_TABLE_SETTINGS,
        UPDATE_ITEM,
        UPDATE_KINESIS_STREAMING_DESTINATION,
        UPDATE_TABLE,
        UPDATE_TABLE_REPLICA_AUTO_SCALING,
        UPDATE_TIME_TO_LIVE,
    )
}

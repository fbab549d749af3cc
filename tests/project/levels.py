"""When the findings of each behavior of chaos are confirmed. The page of rules has these lines."""

LEVELS = {
    "duplicate_records": "Confirmed for a stream's event. Advice for SQS messages, a list of records, a handler under Powertools' `@idempotent`, or a handler that may have noted the record outside DynamoDB.",
    "empty_pages": "Confirmed if a loop stops or crashes at an empty page. An ignored cursor is graded as for `short_pages`.",
    "expired_item": "Advice.",
    "growing_item": "Advice.",
    "half_done": "Advice.",
    "index_lag": "As for `stale_reads`. Advice if no test has an item that the GSI could miss.",
    "invalid_request": "Advice.",
    "lost_answer": "Confirmed if a change is applied twice. Advice for a gap in a sequence, for work that is silently left out, or for the code's own retry while the SDK's retries are on.",
    "missing_permission": "It depends on [the code that the test calls](../bugs/deployment.md#permissions).",
    "never_expires": "Advice.",
    "overwritten_item": "Advice.",
    "partial_item": "Advice.",
    "race": "Confirmed if no serial order gives the same tables or messages, if both callers pass a check that only one should pass, or if a write exceeds a limit that only a read checks."
    " Advice if [a lock may prevent the race](../design/finding-bugs.md#verdicts), or if it may be harmless, as in a cache.",
    "rejected_request": "Advice.",
    "replica_lag": "As for `stale_reads`.",
    "result_order": "Confirmed if a BatchGetItem's key ends up beside another item's data. Otherwise advice.",
    "short_pages": "Confirmed for most broken loops. An ignored cursor is confirmed only if the code never took it from the response, and the read is likely to need another page. Otherwise advice.",
    "stale_reads": "Confirmed if the call misses its own write, writes different data to the item that it read, or passes a check that should fail."
    " Advice if it writes different data elsewhere, or rejects what the previous call has issued.",
    "swallowed_error": "Advice.",
    "table_mismatch": "It depends on [the difference](../bugs/deployment.md#tables).",
    "throttle": "Confirmed if the SDK's retries are off, and the call hides the throttle. Advice if it raises a misleading error.",
    "transaction_conflict": "Confirmed if the call hides the conflict, or takes it for a failed condition. Advice if its caller may still recognize the conflict.",
    "unprocessed_items": "Confirmed, but only advice if the code has taken the dropped items from the response, because it may save them.",
    "unprocessed_keys": "As for `unprocessed_items`.",
    "unprojected_attribute": "Advice.",
    "unretried_conflict": "Advice.",
}

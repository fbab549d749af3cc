"""The table of cases, by family. `model.Case` explains the columns. The verdicts are model-labelled.

Numbers from 10 to 999 are amounts, which `renaming.py` scales. Functions must take amounts from their arguments or from items.
"""

import time

from bugs.chaos.corpus.model import ADVICE, CORRECT, OWNER, RANDOM, REFUSED, UNKNOWN, Case

NOW = int(time.time())

ACCOUNT = [{"balance": 50}]
PROFILE = [{"title": "Dr", "city": "Turin"}]
LOCKED = [{"title": "Dr", "notes": "opened\n", "revision": 1}]
NOTES = [{"notes": ["hello", "goodbye"]}]
MEMBER = [{"sk": "a", "email": OWNER}]
ENTRY = [{"sk": "a", "price": 40, "pending": True}]
TWO_ENTRIES = [{"sk": "a", "price": 40}, {"sk": "b", "price": 50}]
SESSION = [{"title": "Dr", "touched": NOW - 3600, "expires": NOW + 86_400}]
EVENT = {"Records": [{"eventID": "e1", "dynamodb": {"NewImage": {"price": {"N": "40"}}}}]}

GROWS = [("add_entry", 40)]  # the code under test adds items to the range
CHANGED = [("set_balance", 70)]
DELETED = [("discard",)]
REOPENED = [("drop_a_task",), ("open_a_task",)]  # the code under test creates and deletes such items

# fmt: off
CASES = {
    "races": [
        Case("read_and_add", "race", ACCOUNT, [10], returns=60),
        Case("add_if_unchanged", CORRECT, ACCOUNT, [10]),
        Case("add_if_it_exists", "race", ACCOUNT, [10]),
        Case("add_to_a_string", "race", [{"balance": "31.25"}], ["20.00"], returns="51.25"),
        Case("add_with_an_accept_comment", CORRECT, ACCOUNT, [10]),
        Case("merge_and_put", "race", PROFILE, [{"title": "Prof"}]),
        Case("merge_with_a_lock", CORRECT, LOCKED, [{"title": "Prof"}]),
        Case("replace_a_map", "race", [{"notes": {}}], ["hello"], command=UNKNOWN),
        Case("set_a_map_key", "growing-item?", [{"notes": {}}], ["hello"]),
        Case("check_and_create", "race", command=UNKNOWN),
        Case("create_with_a_condition", CORRECT),
        Case("count_and_insert", "race", TWO_ENTRIES, returns=REFUSED),
        Case("redeem_in_a_handler", "race", [{"spent": False}], returns=RANDOM, command=ADVICE),
        Case("fill_a_cache", "race?", [], [40], returns={"price": 40, "cached": False}, command=UNKNOWN),
        Case("record_the_time", "race?", PROFILE),  # it can bring a deleted item back
        Case("add_through_a_helper", "race", ACCOUNT, [10]),
        Case("append_through_a_helper", "race", [{"notes": []}], ["hello"]),
        Case("Wallet.spend_with_a_receipt", "race", [{"balance": 90}], [10], returns=1),
        Case("edit_through_a_second_read", "race", PROFILE, ["Prof"]),
        Case("edit_one_of_a_collection", "race", PROFILE + ENTRY, ["Prof"]),
        Case("start_after_a_failed_update", "race", [], ["hello"], command=UNKNOWN),
        Case("spend_under_a_random_tag", CORRECT, [{"balance": 90, "nonce": "a"}], [10]),
        Case("lock_with_a_frozen_clock", "race?", [{"balance": 90, "touched": NOW}], [10, NOW]),
        Case("begin_to_lock", CORRECT, [{"keeper": "ann"}], ["Prof"]),
        Case("lock_with_a_history_item", CORRECT, LOCKED, ["Prof"]),
        Case("edit_unless_closed", "race", PROFILE, ["Prof"]),
        Case("hide_an_item", "race?", PROFILE, command=UNKNOWN),
        Case("archive_an_item", "race?", PROFILE, command=UNKNOWN),
        Case("move_to_the_bin", "race?", PROFILE, command=UNKNOWN),
        Case("copy_and_delete", "race?", PROFILE, command=UNKNOWN),
        Case("discard", CORRECT, PROFILE),
        Case("edit_what_was_checked", "race", PROFILE, ["Prof"], before=DELETED, returns=REFUSED, command=UNKNOWN),
        Case("edit_only_what_exists", CORRECT, PROFILE, ["Prof"], before=DELETED, returns=REFUSED),
        Case("edit_or_create", "race?", PROFILE, ["Prof"], before=DELETED, command=UNKNOWN),  # one order leaves an item too
        Case("delete_and_return", "race?", PROFILE, returns="Dr", command=UNKNOWN),  # wrong for a token, harmless for a note
        Case("exchange_a_code", "race", PROFILE, command=UNKNOWN),
        Case("exchange_a_code_once", CORRECT, PROFILE),
        Case("extend_a_set", "race", NOTES, ["later"], also="growing-item"),
        Case("drop_from_a_list", "race", NOTES, ["hello"]),
        Case("edit_a_nested_map", "race", [{"notes": {"drafts": {"first": "hi"}}}], ["hello"]),
        Case("edit_a_map_in_json", "race", [{"notes": '{"first": "hi"}'}], ["hello"]),
        Case("begin_a_list", "race", [], ["hello"], also="growing-item"),
        Case("drop_if_unchanged", CORRECT, NOTES, ["hello"]),
        Case("replace_a_list", CORRECT, NOTES, ["later"], returns=2),
        Case("move_a_point", CORRECT, [{"notes": {"x": 1, "y": 2}}], [40]),
        Case("delete_an_empty_list", "race?", [{"notes": []}]),
        Case("begin_a_list_with_a_version", CORRECT, [], ["hello"], also="growing-item"),
        Case("slide_a_session", "race?", [{"touched": NOW}], [NOW + 60], command=UNKNOWN),
        Case("take_unless_another_holds", "race", [], ["ann"], command=UNKNOWN),
        Case("keep_the_lowest", "race", [{"price": 50}], [40], command=UNKNOWN),
        Case("keep_the_lowest_by_a_condition", CORRECT, [{"price": 50}], [40]),
        Case("add_to_a_set_that_may_be_new", CORRECT, [], ["hello"], also="growing-item"),
        Case("add_to_a_set_with_a_default", "race?", [], ["hello"], also="growing-item", command=UNKNOWN),
    ],
    "counters_and_locks": [
        Case("number_by_reading_back", "race", [], ["Prof"], command=UNKNOWN),
        Case("stamp_by_reading_back", "race?", command=UNKNOWN),
        Case("number_with_a_condition", CORRECT, [], ["Prof"]),
        Case("show_a_count", CORRECT, returns=1),
        Case("check_and_take_a_lock", "race", PROFILE, ["Prof"], command=UNKNOWN),
        Case("poll_and_take_a_lock", "race", PROFILE, ["Prof"], command=UNKNOWN),
        Case("skip_if_flagged", "race?", [{"pending": False}], command=UNKNOWN),
        Case("check_and_take_with_a_condition", CORRECT, PROFILE, ["Prof"]),
        Case("use_a_scratch_item", CORRECT, PROFILE, ["Prof"]),
    ],
    "stale_reads": [
        Case("set_balance", CORRECT, ACCOUNT, [70]),
        Case("write_and_read_back", "stale_reads", PROFILE, ["Prof"], returns="Prof", command=UNKNOWN),
        Case("read_back_consistently", CORRECT, PROFILE, ["Prof"], returns="Prof"),
        Case("poll_until_visible", CORRECT),
        Case("only_show", CORRECT, ACCOUNT, before=CHANGED, returns=70),
        Case("get_or_create", "stale_reads", before=CHANGED, returns=70, command=UNKNOWN),
        Case("get_or_create_with_an_assert", "stale_reads", before=CHANGED, returns=70, command=UNKNOWN),
        Case("get_or_create_consistently", CORRECT, before=CHANGED, returns=70),
        Case("get_or_create_or_refuse", CORRECT, before=CHANGED, returns=70),
        Case("guard_with_a_stale_read", "stale_reads", before=CHANGED, returns=False, also="race"),
        Case("stale_read_with_a_lock", CORRECT, LOCKED, ["Prof"], before=[("stale_read_with_a_lock", "Ms")]),
        Case("obey_a_setting", "stale_reads?", [{"sk": "closed", "price": 0}], table="catalog", returns=REFUSED),
        Case("copy_elsewhere", "stale_reads?", ACCOUNT, before=CHANGED),
        Case("unique_by_index", "index_lag", MEMBER, returns=REFUSED, also="race"),
        Case("log_a_failed_lookup", CORRECT, MEMBER, returns="a"),
        Case("Directory.insert_and_list", "index_lag", returns=RANDOM, command=ADVICE),
    ],
    "pages": [
        Case("add_entry", CORRECT, [], [40]),
        Case("sum_one_page", "short_pages?", before=GROWS, returns=40),
        Case("count_one_page", "short_pages?", before=GROWS, returns=1),
        Case("filter_one_page", "empty_pages?", before=GROWS, returns=40, also="short_pages"),
        Case("delete_one_page", "short_pages?", before=GROWS),
        Case("scan_a_fixed_table", "short_pages?", ENTRY, table="catalog", returns=40),
        Case("filter_a_fixed_table", "empty_pages?", ENTRY, table="catalog", returns=40, also="short_pages"),
        Case("query_a_fixed_range", "short_pages?", [{"price": 40, "title": "Dr"}], returns=40),
        Case("delete_an_empty_range", "short_pages?"),
        Case("repeat_an_empty_first_page", "short_pages?", returns=0),
        Case("limit_with_a_filter", "empty_pages", ENTRY, returns=True, command=ADVICE),
        Case("stop_at_an_empty_page", "empty_pages", before=GROWS, returns=40, command=UNKNOWN),
        Case("keep_the_last_page", "short_pages", before=GROWS, returns=40, command=UNKNOWN),
        Case("continue_without_the_filter", "short_pages", before=GROWS, returns=40),
        Case("read_and_count_all_pages", CORRECT, before=GROWS, returns={"price": 40, "rounds": 1}),
        Case("use_the_paginator", CORRECT, before=GROWS, returns=40),
        Case("return_the_position", CORRECT, before=GROWS, returns={"price": 40, "cursor": None}),
        Case("reject_a_second_page", CORRECT, before=GROWS, returns=40),
        Case("take_the_top_three", CORRECT, before=GROWS, returns=40),
        Case("fill_a_page_of_two", CORRECT, TWO_ENTRIES, before=GROWS, returns=2),
        Case("check_existence", CORRECT, before=GROWS, returns=True),
        Case("delete_until_empty", CORRECT, before=GROWS),
        Case("add_a_role", CORRECT),
        Case("count_the_roles", "short_pages?", before=[("add_a_role",)], returns=1),
        Case("save_the_position_unseen", "empty_pages?", before=GROWS, returns=40),
        Case("Reader.keep_the_position", CORRECT, before=GROWS, returns=40),
    ],
    "batches": [
        Case("write_once", "unprocessed_items", command=UNKNOWN),
        Case("resend_only_once", "unprocessed_items", command=UNKNOWN),
        Case("ignore_what_a_helper_returns", "unprocessed_items?", command=UNKNOWN),
        Case("return_what_is_left", CORRECT, returns=0),
        Case("resend_with_backoff", CORRECT),
        Case("read_once", "unprocessed_keys", TWO_ENTRIES, returns=90, command=ADVICE),
        Case("read_one_item_once", "unprocessed_keys", TWO_ENTRIES[:1], returns=40, command=ADVICE),
        Case("read_one_item_until_done", CORRECT, TWO_ENTRIES[:1], returns=40),
        Case("read_missing_items_once", "unprocessed_keys?", returns=0),
        Case("keep_the_last_part", "unprocessed_keys", TWO_ENTRIES, returns=90, command=UNKNOWN),
        Case("Basket.read_all_parts", CORRECT, TWO_ENTRIES, returns=90),
    ],
    "retries": [
        Case("add_atomically", "lost_answer", ACCOUNT, [10]),
        Case("add_in_a_transaction", CORRECT, ACCOUNT, [10], also="unretried_conflict"),
        Case("add_with_a_request_id", CORRECT, ACCOUNT, [10]),
        Case("count_in_a_loop", "lost_answer", ACCOUNT, command=UNKNOWN),
        Case("draw_a_number", "lost_answer?", returns=1),
        Case("create_or_add", "lost_answer", [], [40]),
        Case("append_in_a_lock_loop", "lost_answer", LOCKED, ["hello"]),
        Case("set_in_a_lock_loop", CORRECT, LOCKED, ["Prof"]),
        Case("resend_with_a_new_key", "lost_answer", command=UNKNOWN),
        Case("resend_with_the_same_key", CORRECT),
        Case("History.append_a_random_event", "lost_answer", [{"notes": []}]),
        Case("claim_and_work", "lost_answer?", also="half_done", command=UNKNOWN),
        Case("claim_with_a_token_and_work", CORRECT, also="half_done"),
    ],
    "errors": [
        Case("reject_every_cancellation", "transaction_conflict", ACCOUNT, [10], command=UNKNOWN),
        Case("ignore_a_cancellation", "transaction_conflict", ACCOUNT, [10], returns="paid", command=ADVICE),
        Case("check_the_reasons", CORRECT, ACCOUNT, [10]),
        Case("pass_a_cancellation_on", CORRECT, ACCOUNT, [10], also="unretried_conflict"),
        Case("ignore_every_error", "swallowed_error?", PROFILE, returns="deleted"),
        Case("take_an_error_for_a_duplicate", "swallowed_error?", command=UNKNOWN),
        Case("respond_with_a_status", CORRECT, returns={"statusCode": "201"}),
        Case("wrap_the_error", CORRECT),
        Case("Members.take_an_error_for_absence", "throttle", PROFILE, returns=True, also="swallowed_error", command=UNKNOWN),
    ],
    "conflicts": [
        Case("count_without_a_retry", "unretried_conflict?", command=UNKNOWN),
        Case("subtract_by_statement", "unretried_conflict?", ACCOUNT, [10], command=UNKNOWN),
        Case("count_or_respond_with_500", "unretried_conflict?", returns={"statusCode": "200"}, command=UNKNOWN),
        Case("count_or_wrap_any_error", "unretried_conflict?", command=UNKNOWN),
        Case("count_or_respond_with_409", CORRECT, returns={"statusCode": "200"}),
        Case("count_or_wrap_a_conflict", CORRECT),
        Case("count_for_a_caller", CORRECT, before=[("count_with_a_retry",)]),
        Case("count_with_a_retry", CORRECT),
        Case("count_the_messages_of_a_queue", CORRECT, [], [{"Records": [{"body": "hello"}]}]),
        Case("raise_a_version_in_a_transaction", CORRECT, LOCKED, [1]),
        Case("create_two_items_at_once", CORRECT),
    ],
    "inputs": [
        Case("put_all_at_once", "rejected_request?", [], [["x1", "y2"]], command=UNKNOWN),
        Case("put_all_without_a_check_for_none", "rejected_request?", [], [["x1", "y2"]], command=UNKNOWN),
        Case("put_the_first_hundred", "rejected_request?", [], [["x1", "y2"]], command=UNKNOWN),
        Case("put_all_in_chunks", CORRECT, [], [["x1", "y2"]]),
        Case("reject_unfit_input", CORRECT, [], [["x1", "y2"]]),
        Case("store_an_optional_key", "rejected_request?", [], ["ann"], command=UNKNOWN),
        Case("leave_out_an_empty_key", CORRECT, [], ["bob"]),
        Case("copy_a_range_at_once", "rejected_request?", TWO_ENTRIES),
        Case("copy_a_range_in_chunks", CORRECT, TWO_ENTRIES),
        Case("copy_a_range_into_one_item", "growing-item?", TWO_ENTRIES),
        Case("copy_the_top_of_a_range", CORRECT, TWO_ENTRIES),
        Case("extend_a_string", "growing-item?", LOCKED, ["hello"], command=UNKNOWN),
        Case("extend_a_capped_string", CORRECT, LOCKED, ["hello"]),
        Case("extend_a_list_in_a_map", "growing-item?", [{"notes": {"lines": []}, "revision": 1}], ["hello"]),
        Case("extend_a_list_in_json", "growing-item?", [{"notes": '{"lines": []}', "revision": 1}], ["hello"]),
        Case("extend_a_capped_list_in_json", CORRECT, [{"notes": "[]", "revision": 1}], ["hello"]),
    ],
    "sequences": [
        Case("create_in_two_steps", "half_done?", command=UNKNOWN),
        Case("skip_what_was_begun", "half_done?", also="lost_answer", command=UNKNOWN),
        Case("create_the_guarded_item_last", CORRECT),
        Case("pair_by_position", "result_order", TWO_ENTRIES, returns={"a": 40, "b": 50}, command=UNKNOWN),
        Case("pair_after_sorting", "result_order", TWO_ENTRIES, returns={"a": 40, "b": 50}, command=UNKNOWN),
        Case("pair_by_key", CORRECT, TWO_ENTRIES, returns={"a": 40, "b": 50}),
        Case("pad_only_an_empty_batch", "result_order?", TWO_ENTRIES, returns=[40, 50], command=UNKNOWN),
        Case("pad_only_the_first_batch", "result_order?", TWO_ENTRIES, returns=[40, 50], command=UNKNOWN),
        Case("pad_each_key", CORRECT, TWO_ENTRIES, returns=[40, 50]),
        Case("list_the_existing_items", CORRECT, TWO_ENTRIES, returns=[40, 50]),
        Case("create_blindly", "overwritten_item?", returns={"statusCode": "201"}, command=UNKNOWN),
        Case("issue_a_ticket", CORRECT),
        Case("check_a_ticket", "stale_reads?", before=[("issue_a_ticket",)], returns="Dr", command=UNKNOWN),
        Case("check_a_ticket_consistently", CORRECT, before=[("issue_a_ticket",)], returns="Dr"),
        Case("page_with_half_a_key", "short_pages?", ENTRY, [None], returns={"price": 40, "cursor": None}, command=UNKNOWN),
        Case("page_with_the_whole_key", CORRECT, ENTRY, [None], returns={"price": 40, "cursor": None}),
        Case("remove_if_the_index_is_empty", "index_lag?", PROFILE),
        Case("spend_after_a_check", "race", [{"balance": 90}], [10], also="unretried_conflict"),
        Case("spend_with_a_condition", CORRECT, [{"balance": 90}], [10], also="unretried_conflict"),
    ],
    "updates": [
        Case("open_a_task", CORRECT),
        Case("drop_a_task", CORRECT, PROFILE),
        Case("finish_blindly", "partial_item?", before=REOPENED),
        Case("finish_in_a_transaction", "partial_item?", before=REOPENED),
        Case("finish_if_it_exists", CORRECT, before=REOPENED),
        Case("finish_or_clean_up", CORRECT, before=REOPENED),
        Case("open_an_account", CORRECT),
        Case("edit_what_is_never_deleted", CORRECT, before=[("drop_a_task",), ("open_an_account",)]),
        Case("set_a_preference", CORRECT, [], ["dark"], before=[("drop_a_task",), ("set_a_preference", "wide")]),
        Case("expire_in_milliseconds", "never-expires?"),
        Case("expire_by_a_string", "never-expires?"),
        Case("expire_in_seconds", CORRECT),
        Case("keep_the_ttl_of_a_seed", CORRECT, [{"expires": "never"}]),
    ],
    "lists": [
        Case("weigh_by_position", "result_order?", TWO_ENTRIES, command=UNKNOWN),
        Case("weigh_by_key", CORRECT, TWO_ENTRIES, returns=170),
        Case("sum_floats", CORRECT, [*TWO_ENTRIES, {"sk": "c"}]),
        Case("join_in_any_order", CORRECT, TWO_ENTRIES),
        Case("list_in_the_shop", CORRECT),
        Case("pad_only_two_empty_tables", "result_order?", ENTRY, table="catalog", before=[("list_in_the_shop",)], returns=[1, 40], command=UNKNOWN),
        Case("send_a_hundred_statements", "rejected_request?", TWO_ENTRIES),
        Case("send_few_statements", CORRECT, TWO_ENTRIES),
        Case("put_pairs", CORRECT, [], [[["x1", 5], ["y2", 7]]]),
    ],
    "dialects": [
        Case("merge_if_expected", CORRECT, LOCKED, [{"title": "Prof"}]),
        Case("set_in_a_legacy_loop", CORRECT, LOCKED, ["Prof"]),
        Case("spend_by_statement", CORRECT, [{"balance": 90, "revision": 1}], [10]),
        Case("add_in_a_batch_of_statements", CORRECT, ACCOUNT, [10]),
        Case("write_beside_bad_statements", "lost_answer", ACCOUNT),
        Case("draw_by_statement", "lost_answer?", LOCKED, returns=2),
        Case("insert_an_entry", CORRECT, [], [40]),
        Case("select_one_page", "short_pages?", before=[("insert_an_entry", 40)], returns=40),
        Case("select_a_fixed_range", "short_pages?", [{"sk": "fee#1", "price": 40}], returns=40),
        Case("select_with_a_limit", "empty_pages", ENTRY, returns=True, command=ADVICE),
    ],
    "streams": [
        Case("sum_the_records", "duplicate_records", ACCOUNT, [EVENT], command=UNKNOWN),
        Case("sum_in_a_transaction", "duplicate_records", ACCOUNT, [EVENT], command=UNKNOWN),
        Case("sum_with_markers", CORRECT, ACCOUNT, [EVENT], returns=1),
        Case("Sums.sum_the_unseen", "duplicate_records?", ACCOUNT, [EVENT], command=UNKNOWN),
    ],
    "expiry": [
        Case("trust_the_ttl", "expired_item?", SESSION, returns="Dr"),
        Case("compare_the_ttl", CORRECT, SESSION, returns="Dr"),
        Case("compare_another_time", "expired_item?", SESSION, returns="Dr"),
    ],
}
# fmt: on


def selected(words=()):
    """Return the part of the table whose family, function or verdict contains one of the words. No word selects all."""

    def matches(family, case):
        return not words or any(word in f"{family} {case.function} {case.verdict}" for word in words)

    table = {family: [case for case in cases if matches(family, case)] for family, cases in CASES.items()}
    return {family: cases for family, cases in table.items() if cases}

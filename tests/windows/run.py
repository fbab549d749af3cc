"""Runs the tests for Windows against the installed package: `python -X warn_default_encoding tests/windows/run.py`.

Arguments go to pytest, and replace the selection. `tools/test-windows` and the workflow both run this.
"""

import sys

import pytest

# The uses of the README, and the tests of what differs there: locks, open files, sockets and the shell.
SELECTION = [
    "tests/windows",
    "tests/cli/test_shell.py",
    "tests/world/test_files.py",
    "tests/testing/test_every_client.py::test_the_table_of_processes_has_the_children_of_a_process",
    "tests/cli/data/test_copy.py::test_a_copy_has_the_definition_the_settings_and_the_items",
    "tests/item_files/test_files.py::test_a_file_gets_its_name_when_it_is_complete",
    "tests/s3/test_stores.py::test_objects_are_put_found_and_read[directory]",
    "tests/lsm/test_directory.py::test_a_storage_opens_its_engine_again[portable]",
    "tests/lsm/test_directory.py::test_a_killed_store_without_any_one_file_is_whole_or_damaged[portable]",
    "tests/upstream/test_safety.py::test_a_reset_removes_what_was_created_restored_imported_and_backed_up",
    "tests/upstream/test_safety.py::test_the_next_temporary_run_removes_the_tables_of_a_crashed_one_but_not_of_a_live_one",
    "tests/upstream/test_safety.py::test_the_tables_of_a_run_that_has_ended_are_nobodys",
    "tests/upstream/test_comparison.py::test_a_changed_item_is_found_and_its_file_repeats_it_offline",
]
OPTIONS = [
    "--override-ini=pythonpath=tests",
    # Only the product must name its encodings.
    "--override-ini=filterwarnings=error\nignore::EncodingWarning\nerror::EncodingWarning:trinamo",
    "--hypothesis-profile=quick",
    "--override-ini=faulthandler_timeout=240",
    "--tb=short",
    "--durations=10",
    "--verbose",
]

if __name__ == "__main__":
    del sys.path[0]  # the modules beside this file would hide the folders of other tests
    sys.exit(pytest.main([*OPTIONS, *(sys.argv[1:] or SELECTION)]))

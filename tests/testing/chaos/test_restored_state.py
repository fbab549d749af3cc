"""A repeat of chaos begins with the state that the call had, and the machine's load does not end it."""

import pytest

from testing.chaos.chaos_runs import copy_project, installed, run
from testing.fresh_project import write

pytestmark = [pytest.mark.slow, pytest.mark.network]

RACES = "--trinamo", "--dynamodb-chaos-only=race"
DJANGO = ["django==5.2.7", "asgiref==3.9.1", "sqlparse==0.5.3", "pytest-django==4.11.1"]
SETTINGS = """
SECRET_KEY = "dummy"
ROOT_URLCONF = "club"
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "club.db"}}
"""
SLOW_HASH = """
import hashlib, time, library

began = time.thread_time()
hashlib.pbkdf2_hmac("sha512", b"", b"", 50_000)
ROUNDS = int(50_000 * 2 / (time.thread_time() - began))

def issue_card(name):
    table = library.Storage.open()
    shelf = table.get_item(Key={"id": name}, ConsistentRead=True)["Item"]
    # Only the first repeat is slow. Chaos does not restore the attributes of a function.
    issue_card.calls = getattr(issue_card, "calls", 0) + 1
    hashlib.pbkdf2_hmac("sha512", b"pin", b"", ROUNDS if issue_card.calls == 2 else 1)
    table.put_item(Item={"id": name, "n": shelf["n"] + 1})
    issue_card.finished = getattr(issue_card, "finished", 0) + 1
"""
CARD_TEST = """
import cards, library

def test_card():
    library.add_shelf("cards")
    cards.issue_card("cards")
    assert cards.issue_card.finished == cards.issue_card.calls, "a repeat was abandoned"
"""


def confirmed(chaos):
    return {each.function for each in chaos.findings if each.confirmed}


@pytest.fixture(scope="module")
def library(tmp_path_factory, pytestconfig):
    folder = tmp_path_factory.mktemp("library")
    copy_project(folder, {"library.py": "library.py", "test_library.py": "library_checks.py"})
    write(folder, {"cards.py": SLOW_HASH, "test_slow_hash.py": CARD_TEST})
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(installed(pytestconfig.cache, "forms", ["python-multipart==0.0.20"])))
        return run(folder, *RACES, "-Werror", "-Wignore:Using `httpx`")


def test_a_table_that_is_created_once_is_restored_with_its_first_items(library):
    assert "lend" in confirmed(library), library.output
    assert "2 request sites: the application sends the request only once" in library.output


def test_each_test_passes_again_after_the_repeats(library):
    assert "chaos examined 9 tests" in library.output
    assert "failed in the run for chaos" not in library.output


def test_a_cached_function_does_not_create_its_table_again(library):
    assert {"fine", "fine_again"} <= confirmed(library), library.output


def test_the_call_that_has_created_the_table_is_examined_too(library):
    assert "found_library" in confirmed(library), library.output


def test_each_repeat_of_a_flask_view_reads_the_whole_request(library):
    assert {"add_scan", "add_text"} <= confirmed(library), library.output
    assert "ResourceWarning" not in library.output


def test_each_repeat_of_a_fastapi_view_reads_the_whole_request(library):
    assert {"add_film", "add_map"} <= confirmed(library), library.output


def test_a_repeat_can_replace_the_client_of_another_event_loop(library):
    assert "reserve" in confirmed(library), library.output


def test_a_slow_hash_is_no_lock(library):
    assert "issue_card" in confirmed(library), library.output
    assert "a repeat was abandoned" not in library.output


def test_repeats_use_the_test_database_of_django_and_respect_its_locks(tmp_path, cache, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "django", DJANGO)))
    copy_project(tmp_path, {"club.py": "club.py", "test_club.py": "club_checks.py"})
    write(tmp_path, {"settings.py": SETTINGS})
    club = run(tmp_path, *RACES, "--ds=settings", "--nomigrations", "-o", "pythonpath=.")
    assert confirmed(club) == {"join", "renew", "dissolve"}, club.output
    assert "chaos examined 4 tests, 4 calls and 8 request sites" in club.output
    assert "failed in the run for chaos" not in club.output
    assert "reran whole tests" not in club.output

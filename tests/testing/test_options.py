"""Claims about the options of the mark and of `mock_dynamodb`."""

import inspect

import attrs

from trinamo.server.config import Config
from trinamo.testing import mock_dynamodb
from trinamo.testing.shared.options import MARK_KEYWORDS, Kind, Options


def test_mock_dynamodb_takes_every_keyword_of_the_mark():
    assert inspect.signature(mock_dynamodb).parameters.keys() == {*MARK_KEYWORDS, "target", "account"}


def test_a_test_without_options_gets_the_defaults_of_the_server():
    settings = Kind().settings()
    assert settings.items() <= attrs.asdict(Config(), recurse=False).items()
    assert set(Kind._fields) <= set(Options._fields)


def test_prepared_data_takes_from_its_first_test_only_what_its_own_mark_leaves_open():
    test = Options("test", mode="realistic", throttling=True, partition_limit=5, regions=True)
    assert Options("module").completed_by(test).kind(Kind()) == test.kind(Kind())
    module = Options("module", throttling=False, regions=False)
    assert module.completed_by(test).kind(Kind()) == Kind(mode="realistic")

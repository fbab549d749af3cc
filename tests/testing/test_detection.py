"""What counts as a use of Trinamo before a project is imported, and which endpoint a project has chosen."""

import ast
import os
from unittest import mock

import pytest

from testing.fresh_project import write
from trinamo.testing.pytest_hooks.detection import Project
from trinamo.testing.routing import environment

OWN = "import pytest\n@pytest.fixture\ndef dynamodb_url(): ...\n"
ASKS = "def test_a(dynamodb_url): ...\n"
HELPER = "@fixture\ndef db(dynamodb_url): ...\n@fixture\ndef user(): ...\n"
REGISTERS = "def pytest_configure(config):\n    config.addinivalue_line('markers', 'dynamodb: slow')\n"

USES = {
    "fixture": {"test_a.py": ASKS},
    "client": {"test_a.py": "class TestA:\n    async def test_a(self, dynamodb): ...\n"},
    "fixture of a fixture": {"conftest.py": "@fixture(scope='class')\ndef db(dynamodb_class): ...\n"},
    "long signature": {
        "test_a.py": "def test_größe (\n    a,  # (once):\n    dynamodb: C,\n) -> None: ...\n"
    },
    "by name": {"test_a.py": "def test_a(request):\n    request.getfixturevalue(\n'dynamodb')\n"},
    "override in a test": {"test_a.py": "@fixture\ndef dynamodb(a: f(), dynamodb): ...\n"},
    "renamed fixture": {"test_a.py": f"@fixture(name='url')\ndef dynamodb_url(): ...\n{ASKS}"},
    "renamed import": {"test_a.py": f"from db import dynamodb_url as url\n{ASKS}"},
    "override": {"conftest.py": "@fixture\ndef dynamodb(dynamodb): ...\n"},
    "usefixtures": {"test_a.py": "pytestmark = pytest.mark.usefixtures('dynamodb_url')\n"},
    "mark": {"test_a.py": "pytestmark = pytest.mark.dynamodb\n"},
    "our keywords": {"conftest.py": REGISTERS, "test_a.py": "m = pytest.mark.dynamodb(tables=[])\n"},
    "decorator": {"test_a.py": "from trinamo.testing import mock_dynamodb\n"},
    "package": {"test_a.py": "from trinamo import testing\n"},
    "variable of its name": {
        "conftest.py": "dynamodb = boto3.resource('dynamodb')\n",
        "test_a.py": "def test_a(dynamodb): ...\n",
    },
    "after a mock": {"test_a.py": "@patch('a.b')\n@patch('a.c', 1)\ndef test_a(b, dynamodb): ...\n"},
    "own fixture elsewhere": {"a/conftest.py": OWN, "b/test_a.py": ASKS},
    "helper's fixture": {"conftest.py": "from my.db import (\n    db as d,\n)\n", "my/db.py": HELPER},
    "helper's fixture in a test": {"a/b/test_a.py": "from ..db import db\n", "a/db.py": HELPER},
    "helper's fixtures in a test": {"a/test_a.py": "from db import *\n", "src/db/__init__.py": HELPER},
    "plugin": {
        "conftest.py": "pytest_plugins = ['my.db']\n",
        "my/db.py": "@fixture\ndef db(dynamodb): ...\n",
    },
}
OTHERS = {
    "words": {
        "test_a.py": "# trinamo.testing, dynamodb_url, mark.dynamodb\n'def test_a(dynamodb_url): ...'\n"
    },
    "client of a server": {"test_a.py": "import trinamo.client\n"},
    "variable": {"test_a.py": "def connect(dynamodb_url): ...\ndef test_a():\n    dynamodb_url = 1\n"},
    "parameter": {"test_a.py": f"@pytest.mark.parametrize('n, dynamodb_url', [])\n{ASKS}"},
    "mock": {"test_a.py": "@mock.patch('a.b')\n@patch.object(a, 'db')\ndef test_a(dynamodb, b): ...\n"},
    "mock of a class": {"test_a.py": "@patch('a.db')\nclass TestA:\n    def test_a(self, dynamodb): ...\n"},
    "example": {"test_a.py": f"@given(dynamodb_url=text())\n{ASKS}"},
    "own fixture of a factory": {"conftest.py": "dynamodb_url = factories.url(port=1)\n", "test_a.py": ASKS},
    "own fixture": {"conftest.py": OWN, "a/test_a.py": ASKS},
    "own fixture by name": {"test_a.py": f"@fixture(name='dynamodb_url')\ndef url(): ...\n{ASKS}"},
    "own fixture of a plugin": {"conftest.py": "pytest_plugins = 'db'\n", "db.py": OWN, "test_a.py": ASKS},
    "own fixture by a star": {"conftest.py": "from .db import *\n", "db.py": OWN, "test_a.py": ASKS},
    "imported fixture": {
        "conftest.py": "from db import (\n    a,\n    dynamodb_url,\n)\n",
        "test_a.py": ASKS,
    },
    "helper's other fixture": {"conftest.py": "from db import user\n", "db.py": HELPER},
    "own fixture for a helper": {"conftest.py": OWN, "test_a.py": "from db import db\n", "db.py": HELPER},
    "own fixture in a helper": {"test_a.py": "from db import *\n", "db.py": OWN + HELPER},
    "application's method": {"test_a.py": "from db import *\n", "db.py": f"class Health:\n    {ASKS}"},
    "own fixture beside an import": {"test_a.py": "from db import db\n", "db.py": OWN + HELPER},
    "own mark": {"conftest.py": REGISTERS, "test_a.py": "pytestmark = pytest.mark.dynamodb\n"},
    "decorator of moto": {"test_a.py": "from moto import mock_dynamodb  # not trinamo\n"},
    "installed package": {"env/pyvenv.cfg": "", "env/lib/test_a.py": ASKS},
    "syntax error": {"test_a.py": "def test_a(dynamodb_url"},
}


@pytest.mark.parametrize("name", USES | OTHERS)
def test_only_code_that_asks_for_trinamo_is_a_use(tmp_path, name):
    write(tmp_path, (USES | OTHERS)[name])
    project = Project(tmp_path, [tmp_path], ["test_*.py"], [])
    assert project.uses_trinamo(has_own_mark=False, other_fixtures=()) == (name in USES)


UNPARSED = {
    "client": {"test_a.py": "def test_a(s3):\n    boto3.client(service_name='dynamodb')\n"},
    "variable": {"test_a.py": "dynamodb = resource()\ndef test_dynamodb():\n    dynamodb.Table('a')\n"},
    "other fixture": {"test_a.py": "@mark.usefixtures('aws')\ndef test_a(my_dynamodb): client('dynamodb')\n"},
    "function": {"test_a.py": "def create_table(dynamodb): ...\n"},
    "own fixture": {"conftest.py": OWN, "test_a.py": ASKS},
    "own fixture in each file": {"test_a.py": OWN + ASKS},
    "imported fixture": {"test_a.py": f"from db import (\n    dynamodb_url,\n)\n{ASKS}", "db.py": OWN},
    "helper": {"conftest.py": OWN, "db.py": HELPER, "test_a.py": "from db import db\ndynamodb = 1\n"},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", UNPARSED)
def test_the_tests_of_another_project_are_not_parsed(tmp_path, name):
    write(tmp_path, UNPARSED[name])
    with mock.patch("ast.parse", wraps=ast.parse) as parse:
        project = Project(tmp_path, [tmp_path], ["test_*.py"], [])
        assert not project.uses_trinamo(has_own_mark=False, other_fixtures=())
    assert mock.call((tmp_path / "test_a.py").read_bytes()) not in parse.call_args_list


def test_a_helper_may_use_the_fixture_of_another_plugin(tmp_path):
    write(tmp_path, USES["helper's fixture"])
    project = Project(tmp_path, [tmp_path], ["test_*.py"], [])
    assert not project.uses_trinamo(has_own_mark=False, other_fixtures=["dynamodb_url"])


def test_variables_that_a_project_sets_by_default_are_found(tmp_path):
    files = {".env": "export AWS_ENDPOINT_URL=a\n# AWS_REGION=b\n", "tests/test_a.py": ""}
    write(tmp_path, files | {"conftest.py": "os.environ.setdefault('AWS_DEFAULT_REGION', 'eu-west-1')\n"})
    project = Project(tmp_path, [tmp_path / "tests"], ["test_*.py"], [])
    assert project.default_variables() == {"AWS_DEFAULT_REGION": "eu-west-1"}
    assert project.dotenv_variables() == {"AWS_ENDPOINT_URL": "a"}


@pytest.mark.parametrize(("profile", "chosen"), [("default", None), ("all", "http://a"), ("one", "http://b")])
def test_the_endpoint_of_the_active_profile_is_the_choice_of_the_project(
    tmp_path, monkeypatch, profile, chosen
):
    (tmp_path / "config").write_text(
        "[default]\n[profile all]\nendpoint_url = http://a\n[profile one]\nservices = local\n"
        "[services local]\ndynamodb =\n  endpoint_url = http://b\n"
    )
    for name in [name for name in os.environ if name.startswith("AWS_ENDPOINT")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_PROFILE", profile)
    assert environment.chosen_endpoint("http://ours") == chosen


@pytest.mark.parametrize(
    ("profile", "region"), [("", "eu-west-1"), ("work", "ap-south-1"), ("empty", "us-west-2")]
)
def test_the_region_of_the_active_profile_comes_before_others(tmp_path, monkeypatch, profile, region):
    (tmp_path / "config").write_text(
        "[profile first]\nregion = us-west-2\n[default]\nregion = eu-west-1\n"
        "[profile work]\nregion = ap-south-1\n[profile empty]\n"
    )
    for name in *environment.REGIONS, "AWS_DEFAULT_PROFILE":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_PROFILE", profile)
    assert environment.region() == region


def test_a_line_inside_a_quoted_value_of_an_env_file_is_no_variable(tmp_path):
    write(tmp_path, {".env": 'HELP="Try\nAWS_ENDPOINT_URL=a\n"\nexport AWS_REGION="eu-west-1" # Ireland\n'})
    assert Project(tmp_path, [tmp_path], ["test_*.py"], []).dotenv_variables() == {"AWS_REGION": "eu-west-1"}

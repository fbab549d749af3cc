"""A printed command reaches its program unchanged through the shell of this system. Windows runs these tests too."""

import json
import subprocess
import sys

import pytest

from trinamo.base.shell import command_line

WORDS = ["a b", "test_a.py::test[x&y|z]", '{"id":"a & b"}', "it's", "C:\\a b\\", 'a\\"b', "", "(^<>)", "zoë"]
ECHO = "import json, os, sys; print(json.dumps([os.environ.get('TOKEN'), *sys.argv[1:]]))"


def through_shell(words, variables=None):
    line = command_line([sys.executable, "-S", "-c", ECHO, *words], variables)
    return json.loads(subprocess.run(line, shell=True, capture_output=True, check=True, timeout=60).stdout)


@pytest.mark.slow
@pytest.mark.parametrize("token", [None, "v1.a-b_c"])
def test_words_and_variables_reach_the_program(token):
    assert through_shell(WORDS, token and {"TOKEN": token}) == [token, *WORDS]

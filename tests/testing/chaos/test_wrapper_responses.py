"""A wrapper forwards a request only if it leaves the response as it is."""

import runpy
import sys
import textwrap

import pytest

from trinamo.testing.callers.wrappers import forwards

pytestmark = pytest.mark.slow

READS = [
    "return real(**request)",
    "real(**request)",
    "r: dict = real(**request)\nreturn r",
    "r = real(**request)\nseen.append(r)\nreturn r",
    "r = real(**request)\nsize = len(r['Items'])\nreturn r",
    "r = real(**request)\nif not r.get('Items'): print(f'{r}')\nreturn r",
    "if seen: return {}\nr = real(**request)\nassert 'Items' in r\nreturn r",
    "r = real(**request)\nseen.insert(0, r)\nreturn r",
    "r = real(**request)\nseen.append(dict(response=r))\nreturn r",
    "r = real(**request)\nitems = r['Items']\nfor item in items: print(item)\nreturn r",
    "def note(name, page): print(page['Items'])\nr = real(**request)\nnote('a', r)\nreturn r",
    "r = real(**request)\nr.pop('ResponseMetadata', None)\nr['ConsumedCapacity'] = {}\nreturn r",
]
EDITS = [
    "def cut(name, page): page['Items'].pop()\nr = real(**request)\ncut('a', r)\nreturn r",
    "def cut(page): page.clear()\nr = real(**request)\ncut(page=r)\nreturn r",
    "r = real(**request)\nfor part in r.values(): part.clear()\nreturn r",
    "return real(**request) | {'Items': []}",
    "return {**real(**request), 'Items': []}",
    "real(**request)\nreturn {}",
    "r = real(**request); r['Items'] = []; return r",
    "r = real(**request)\nr |= {'Items': []}\nreturn r",
    "r = real(**request)\nr['Items'] += [1]\nreturn r",
    "r = real(**request)\nr.get('Items').append(1)\nreturn r",
    "r = real(**request)\nitems = r['Items']\ndel items[1:]\nreturn r",
    "r = real(**request)\ndict.clear(r)\nreturn r",
    "r = real(**request)\nif seen: r = {}\nreturn r",
    "r = real(**request)\nreturn {} if seen else r",
]


@pytest.mark.parametrize("body", READS + EDITS)
def test_only_a_wrapper_that_keeps_the_response_forwards(tmp_path, body):
    verdicts = []

    def real(**_):
        verdicts.append(forwards(sys._getframe(1)))
        return {"Items": [0]}

    (path := tmp_path / "spy.py").write_text(f"def spy(real, seen, **request):\n{textwrap.indent(body, ' ')}")
    runpy.run_path(str(path))["spy"](real, [])
    assert verdicts == [body in READS]

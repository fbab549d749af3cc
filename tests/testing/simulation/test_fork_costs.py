"""Forked runs do not repeat the work that their parent can do once."""

import pytest

from testing.simulation.test_under_pytest import run

SCRIPT = """
import os, sys
from trinamo.testing import simulate

parent = os.getpid()
sys.addaudithook(lambda event, _: event == "gc.get_referrers" and os.getpid() != parent and print("SEARCH"))

@simulate(fixtures=True, runs=3)
def test(sim):
    import wave
    sim.together(lambda: print("in a child:", os.getpid() != parent))

test()
"""


LAZY = """
import os
from trinamo.testing import simulate
import app

@simulate(fixtures=True, runs=3)
def test(sim):
    {preparation}
    sim.together(app.handle)

test()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("preparation", "imports"), [("pass", 2), ("os.environ['STAGE'] = 'test'", 4)])
def test_children_inherit_a_module_unless_the_test_has_prepared_its_import(tmp_path, preparation, imports):
    (tmp_path / "app.py").write_text("def handle():\n    import views\n", encoding="utf-8")
    (tmp_path / "views.py").write_text("print('IMPORTED')\n", encoding="utf-8")
    _, output = run(tmp_path, "-c", LAZY.format(preparation=preparation))
    assert output.count("IMPORTED") == imports, output


@pytest.mark.slow
def test_children_do_not_search_the_heap_after_an_import(tmp_path):
    _, output = run(tmp_path, "-c", SCRIPT)
    assert (output.count("in a child: True"), output.count("SEARCH")) == (3, 0), output

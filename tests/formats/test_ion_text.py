"""The elements of an outermost Ion list are read one by one."""

import pytest

from trinamo.formats.ion_text import checked_text

pytestmark = pytest.mark.ion
simpleion = pytest.importorskip("amazon.ion.simpleion")

TEXT = """$ion_1_0 [ // it's a list, ]
{a:"],\\"[", 'b,]':[1,[2]], c:{{//8=}}}, /* ], */ {d:'''it's ]''' ''',''', e:{{"}},"}}, '':f},
] [{g:$dynamodb_SS::["x"]}]"""


def test_the_elements_are_the_same_wherever_the_pieces_end():
    first, second = simpleion.loads(TEXT, single_value=False)
    expected = simpleion.dumps([*first, *second], binary=False)
    for size in range(1, len(TEXT) + 1):
        text = "".join(checked_text(TEXT[at : at + size] for at in range(0, len(TEXT), size)))
        assert simpleion.dumps(simpleion.loads(text, single_value=False), binary=False) == expected


def test_an_element_is_passed_on_before_the_list_ends():
    pieces = iter(["[{a:1},", "{a:2},", "{a:3}]"])
    assert next(checked_text(pieces)).strip() == "{a:1}"
    assert len(list(pieces)) == 2

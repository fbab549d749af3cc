"""Numbers against `decimal`, and the service's texts."""

from decimal import Context, Decimal, Inexact
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.model.values.numbers import (
    NOT_NUMERIC,
    OVERFLOW,
    TOO_MANY_DIGITS,
    UNDERFLOW,
    NumberError,
    add,
    canonical,
    compare,
    decode_number,
    encode_number,
    number_size,
    subtract,
)


@st.composite
def _numbers(draw: st.DrawFn) -> str:
    """Return canonical numbers of the whole range, small and extreme ones equally often."""
    digits = draw(st.text("0123456789", min_size=1, max_size=38))
    exponent = draw(st.integers(-130, 125 - 37) | st.integers(-5, 5))
    sign = draw(st.sampled_from(["", "-"]))
    return canonical(f"{sign}{digits}E{exponent}")


numbers = _numbers()


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("0", "0"),
        ("-0", "0"),
        ("-0.00", "0"),
        ("0E125", "0"),
        ("0E-130", "0"),
        ("+7", "7"),
        ("0012", "12"),
        ("1.50", "1.5"),
        ("1.5E2", "150"),
        ("1E-3", "0.001"),
        ("5.", "5"),
        (".5", "0.5"),
        ("-１٢.5e1", "-125"),  # digits of other scripts
        ("-.5e+1", "-5"),
        ("100", "100"),
        ("1" + "0" * 100, "1" + "0" * 100),
        ("1E-130", "0." + "0" * 129 + "1"),
        ("-9.9999999999999999999999999999999999999E+125", "-" + "9" * 38 + "0" * 88),
    ],
)
def test_canonical_text_is_plain_decimal(text: str, expected: str) -> None:
    assert canonical(text) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("", NOT_NUMERIC),
        (" 1", f"{NOT_NUMERIC}:  1"),
        ("1\n", f"{NOT_NUMERIC}: 1\n"),
        ("0x10", f"{NOT_NUMERIC}: 0x10"),
        ("NaN", f"{NOT_NUMERIC}: NaN"),
        ("Infinity", f"{NOT_NUMERIC}: Infinity"),
        (".", f"{NOT_NUMERIC}: ."),
        ("1e", f"{NOT_NUMERIC}: 1e"),
        ("1_000", f"{NOT_NUMERIC}: 1_000"),
        ("²", f"{NOT_NUMERIC}: ²"),
        ("1" * 39, TOO_MANY_DIGITS),
        ("0." + "1" * 39, TOO_MANY_DIGITS),
        ("1E126", OVERFLOW),
        ("-1E126", OVERFLOW),
        ("1E2147483646", OVERFLOW),
        ("1E99999999999999999999", f"{NOT_NUMERIC}: 1E99999999999999999999"),
        ("0E126", OVERFLOW),
        ("1E-131", UNDERFLOW),
        ("0E-131", UNDERFLOW),
        ("1E-2147483647", UNDERFLOW),
    ],
)
def test_invalid_numbers_are_refused_with_the_service_text(text: str, error: str) -> None:
    with pytest.raises(NumberError) as caught:
        canonical(text)
    assert str(caught.value) == error


@pytest.mark.parametrize(
    ("text", "older", "newer"),
    [
        ("", NOT_NUMERIC, f"{NOT_NUMERIC}: "),
        ("1e2147483648", f"{NOT_NUMERIC}: 1e2147483648", OVERFLOW),
        ("0e-9999999999", f"{NOT_NUMERIC}: 0e-9999999999", UNDERFLOW),
        ("1e9223372036854775808", *[f"{NOT_NUMERIC}: 1e9223372036854775808"] * 2),
    ],
)
def test_some_invalid_numbers_have_a_newer_text(text: str, older: str, newer: str) -> None:
    with pytest.raises(NumberError) as caught:
        canonical(text)
    assert (str(caught.value), caught.value.newer) == (older, newer)


@given(numbers)
def test_canonical_text_has_the_same_value_and_stays_the_same(text: str) -> None:
    assert canonical(text) == text
    assert canonical(f"{Decimal(text):E}") == text
    assert format(Decimal(text).normalize(Context(prec=38)), "f") == text


@st.composite
def _spellings(draw: st.DrawFn) -> str:
    """Return numbers as clients may write them: with signs, zeros on both sides, a decimal point and an exponent."""
    digits = draw(st.text("0123456789", min_size=1, max_size=30))
    point = draw(st.integers(0, len(digits)))
    zeros = draw(st.sampled_from(["", "0", "000"]))
    sign, exponent_sign = draw(st.sampled_from(["", "+", "-"])), draw(st.sampled_from(["", "+", "-"]))
    exponent = draw(st.sampled_from(["", f"e{exponent_sign}{draw(st.integers(0, 90))}", "E007"]))
    return (
        f"{sign}{zeros}{digits[:point]}{draw(st.sampled_from(['.', '.' + digits[point:] + zeros]))}{exponent}"
    )


@given(_spellings())
def test_all_spellings_of_a_number_have_one_canonical_text(spelling: str) -> None:
    if not any(character.isdigit() for character in spelling.lower().partition("e")[0]):
        with pytest.raises(NumberError):
            canonical(spelling)
        return
    exact = Decimal(spelling)
    assert canonical(spelling) == (format(exact.normalize(Context(prec=38)), "f") if exact else "0")


@given(numbers)
def test_numbers_survive_encoding(text: str) -> None:
    encoded = encode_number(text)
    assert decode_number(b"ab" + encoded + b"\x00\xff", 2) == (text, 2 + len(encoded))


@given(numbers, numbers)
def test_encodings_have_the_order_of_numbers(left: str, right: str) -> None:
    a, b = encode_number(left), encode_number(right)
    assert (a < b) == (Decimal(left) < Decimal(right))
    assert (a == b) == (left == right)
    assert compare(left, right) == (a > b) - (a < b)


@given(st.integers(-(10**6), 10**6), st.integers(-(10**6), 10**6), st.integers(0, 6))
def test_encodings_of_close_numbers_have_their_order(left: int, right: int, places: int) -> None:
    a, b = canonical(f"{left}e-{places}"), canonical(f"{right}e-{places}")
    assert (encode_number(a) < encode_number(b)) == (left < right)


@given(numbers, numbers)
def test_no_encoding_is_a_prefix_of_another(left: str, right: str) -> None:
    a, b = encode_number(left), encode_number(right)
    assert a == b or not b.startswith(a)


@pytest.mark.parametrize(
    ("text", "size"),
    [
        ("0", 1),
        ("1", 2),
        ("12", 2),
        ("123", 3),
        ("1000", 2),
        ("-1", 3),
        ("0.001", 2),
        ("1.5", 3),
        ("100.5", 4),
        ("-12.34", 4),
        ("0.0123", 3),
        ("9" * 38, 20),
        ("1" + "0" * 125, 2),
    ],
)
def test_size_counts_two_significant_digits_as_one_byte(text: str, size: int) -> None:
    assert number_size(text) == size


@given(numbers, numbers)
def test_sums_are_exact_or_refused(left: str, right: str) -> None:
    for operate, sign in ((add, 1), (subtract, -1)):
        exact = Fraction(left) + sign * Fraction(right)
        digits = str(abs(exact.numerator * 10**200 // exact.denominator)).strip("0")
        if len(digits) <= 38 and (exact == 0 or Fraction(1, 10**130) <= abs(exact) < 10**126):
            assert Fraction(operate(left, right)) == exact
        else:
            with pytest.raises(NumberError):
                operate(left, right)


@given(
    st.integers(-(10**38) + 1, 10**38 - 1),
    st.integers(-(10**38) + 1, 10**38 - 1) | st.integers(-9, 9),
    st.integers(-100, 80),
    st.integers(0, 3),
)
def test_sums_near_38_digits_are_those_of_decimal(left: int, right: int, exponent: int, apart: int) -> None:
    a, b = canonical(f"{left}E{exponent + apart}"), canonical(f"{right}E{exponent}")
    exactly = Context(prec=38, traps=[Inexact])
    for ours, theirs in ((add, exactly.add), (subtract, exactly.subtract)):
        try:
            expected = theirs(Decimal(a), Decimal(b))
        except Inexact:
            with pytest.raises(NumberError, match="overflow"):
                ours(a, b)
        else:
            assert Decimal(ours(a, b)) == expected


def test_a_sum_of_two_integers_of_38_digits_may_have_too_many() -> None:
    assert add("9" * 37, "9" * 37) == "1" + "9" * 36 + "8"
    with pytest.raises(NumberError, match="overflow"):
        add("9" * 38, "2")


def test_a_sum_beyond_38_digits_is_refused_not_rounded() -> None:
    with pytest.raises(NumberError, match="overflow"):
        add("1" + "0" * 38, "1")
    assert add("9" * 38, "1") == "1" + "0" * 38
    with pytest.raises(NumberError, match="overflow"):
        add(canonical("9" * 38 + "E88"), canonical("1E88"))
    assert subtract("0.1", "0.1") == "0"


def test_a_long_text_that_is_no_number_is_rejected_without_backtracking():
    with pytest.raises(NumberError, match="cannot be converted"):
        canonical("7" * 99_000 + "x")  # with backtracking, this takes minutes

"""Terraform's expressions: well-typed ones have the predicted value, and any others give a table or one line."""

import math

from fuzzers.mutation import damaged
from fuzzers.templates import check_any, check_name
from trinamo.templates.terraform.functions import FUNCTIONS

NAMES = sorted({*FUNCTIONS, "try", "can", "join", "file", "fileexists", "templatefile", "yamldecode"})
LEAVES = (
    *("0", "1", "-1", "2.5", "1e308", "1e999", "null", "true", "[]", "{}", "range(1000)", '["a", "b"]', "{ a = 1 }"),
    *('""', '"a"', '"nan"', '"%s%d"', '"%999[1]v"', '"%c"', '"/(a*)*b/"', '"(a|aa)+$"', '"$1$9"', '"\\ud800"', '"\\u0000"'),
    *('"a,b\\n1,2"', '"[1, {}]"', '"main.tf"', "local.long", "local.long", "local.wide", "var.missing", "x", "path.root"),
    "aws_dynamodb_table.t",
)  # fmt: skip
FORMS = (
    *("(@ + @)", "(@ * @)", "(@ / @)", "(@ % @)", "(@ == @)", "(@ < @)", "(@ && @)", "(!@)", "(@ ? @ : @)", "[@, @]"),
    *("{ (@) = @ }", "(@)[@]", "(@)[*].a", "(@).a", "[for x in @ : @]", "{ for i, x in @ : @ => @... if @ }"),
    *('"${@}-${@}"', '"%{ for x in @ }${@}%{ endfor }"', '"%{ if @ }a%{ else }b%{ endif }"'),
)  # fmt: skip
LOCALS = f'locals {{\nlong = "{"a" * 3000}!"\nwide = [for i in range(1000) : local.long]\n}}\n'


def check(random, directory):
    path = directory / "main.tf"
    if random.random() < 0.25:
        written, value = string(random, 3)
        return check_name(path, module(f'"name${{{written}}}"'), f"name{value}")
    content = module(f'"name${{md5(jsonencode({anything(random, random.randint(1, 3))}))}}"')
    return check_any(path, damaged(random, content) if random.random() < 0.15 else content)


def module(name):
    keys = 'hash_key = "k"\nbilling_mode = "PAY_PER_REQUEST"\nattribute {\nname = "k"\ntype = "S"\n}'
    return f'resource "aws_dynamodb_table" "t" {{\nname = {name}\n{keys}\n}}\n{LOCALS * ("local." in name)}'.encode()


def anything(random, depth):
    if depth == 0 or random.random() < 0.1:
        return random.choice(LEAVES)
    arguments = ", ".join("@" * random.choice((1, 1, 2, 2, 3))) + random.choice(("", "", "", "", "..."))
    form = random.choice(FORMS) if random.random() < 0.3 else f"{random.choice(NAMES)}({arguments})"
    first, *rest = form.split("@")
    return first + "".join(anything(random, random.randrange(depth)) + each for each in rest)


def integer(random, depth):
    """Return an expression and its value."""
    if depth == 0:
        value = random.randint(0, 20)
        return str(value), value
    (a, x), (b, y), (c, z) = (integer(random, random.randrange(depth)) for _ in range(3))
    return random.choice((
        (f"({a} - {b} - {c})", x - y - z),
        (f"({a} + {b} * {c})", x + y * z),
        (f"({a} * {b} - {c})", x * y - z),
        (f"({a} % 7)", int(math.fmod(x, 7))),
        (f"floor({a} / 4)", x // 4),
        (f"max({a}, {b})", max(x, y)),
        (f"({a} < {b} || {b} == {c} && false ? {a} : {c})", x if x < y else z),
        (f"length(toset([{a}, {b}, {c}]))", len({x, y, z})),
        (f"length(setsubtract([{a}, {b}], [{c}]))", len({x, y} - {z})),
        (f"length(setintersection([{a}, {b}], [{b}, {c}]))", len({x, y} & {y, z})),
    ))  # fmt: skip


def string(random, depth):
    """Return an expression and its value."""
    if depth == 0:
        value = "".join(random.choices("abC-", k=random.randint(0, 4)))
        return f'"{value}"', value
    (a, x), (b, y) = (string(random, random.randrange(depth)) for _ in range(2))
    n, number = integer(random, depth - 1)
    return random.choice((
        (f'"${{{a}}}.${{{n}}}"', f"{x}.{number}"),
        (f"upper({a})", x.upper()),
        (f"join({a}, [{b}, {n}])", f"{y}{x}{number}"),
        (f'format("%s_%03d", {a}, {n})', f"{x}_{number:03d}"),
        (f'join("", formatlist("%s%s", [{a}, {b}], {n}))', f"{x}{number}{y}{number}"),
        (f'replace({a}, "a", {b})', x.replace("a", y)),
        (f'replace({a}, "/(b)/", "$1-$1")', x.replace("b", "b-b")),
        (f'join("", regexall("[ab]", {a}))', "".join(each for each in x if each in "ab")),
        (f"substr({a}, 1, 2)", x[1:3]),
        (f"try({{ a = {a} }}.b, {b})", y),
        (f'"%{{ for x in [{a}, {b}] }}${{x}}_%{{ endfor }}"', f"{x}_{y}_"),
    ))  # fmt: skip

"""Policies: one is rejected with a reason, or can be evaluated. Wildcards match as a simple recursive definition says."""

import functools
import json
from contextlib import suppress

from fuzzers.mutation import damaged, reshaped, text
from trinamo.model.requests.errors import ApiError
from trinamo.model.settings.policy_documents import canonical_document, is_same_document, shown_document
from trinamo.permissions.errors import BadPolicy, Undecided
from trinamo.permissions.patterns import is_like
from trinamo.permissions.policies import read_policy, stored_policy

OPERANDS = {
    "StringLike": ("a*", "${aws:username}*", "${aws:userid, 'x'}", "${*}", "*a" * 30 + "b"),
    "StringNotEqualsIgnoreCase": ("A", "İ"),
    "ArnLike": ("arn:aws:*:*:*:table/?", "*"),
    "NumericLessThan": ("1", 1.5, "1e999999", "-0"),
    "DateGreaterThan": ("2030-01-01T00:00:00Z", "0001-01-01T00:00:00+23:00", 1700000000),
    "NotIpAddress": ("127.0.0.0/8", "::1"),
    "Bool": (True, "false"),
    "BinaryEquals": ("YQ==",),
    "Null": ("true",),
}
KEYS = ("dynamodb:LeadingKeys", "aws:PrincipalTag/team", "aws:SourceIp", "aws:CurrentTime")
REQUEST_VALUES = ["a" * 200, *(str(each) for values in OPERANDS.values() for each in values)]


def check(random, directory):
    if random.random() < 0.2:
        return check_wildcards(random)
    of_resource = random.random() < 0.5
    tree = {"Version": "2012-10-17", "Statement": [statement(random, of_resource) for _ in range(2)]}
    written = json.dumps(reshaped(random, tree) if random.random() < 0.6 else tree)
    if random.random() < 0.3:
        written = damaged(random, written.encode()).decode(errors="replace")
    with suppress(ApiError):
        stored = canonical_document(written)
        assert is_same_document(written, stored, "aws"), written
        assert canonical_document(stored) == stored, written
        shown_document(stored, "aws")
        evaluate(random, stored_policy(stored))
    try:
        policy = read_policy(written, of_resource=of_resource)
    except BadPolicy:
        return "rejected"
    evaluate(random, policy)
    return "accepted"


def statement(random, of_resource):
    name = random.choice(list(OPERANDS))
    operator = random.choice((name, name, f"{name}IfExists", f"ForAllValues:{name}", f"ForAnyValue:{name}"))
    principals = {"Principal": {"AWS": ["111122223333"]}} if of_resource else {}
    return principals | {
        "Effect": random.choice(("Allow", "Deny")),
        random.choice(("Action", "NotAction")): random.choice(("dynamodb:*", ["dynamodb:Get?tem", "s3:*"])),
        random.choice(("Resource", "NotResource")): ["*", f"arn:aws:dynamodb:*:*:table/{text(random)}x"],
        "Condition": {operator: {random.choice(KEYS): random.choices(OPERANDS[name], k=2)}},
    }


def evaluate(random, policy):
    def values(key):
        return random.choices([*REQUEST_VALUES, text(random)], k=random.randrange(3))

    for each in policy.statements:
        each.has_action("dynamodb:GetItem")
        for resource in each.resources:
            is_like("arn:aws:dynamodb:us-east-1:0:table/x", resource.filled(values, as_pattern=True) or "")
        for condition in each.conditions:
            with suppress(Undecided):
                assert condition.holds(values, denies=each.denies) in (True, False)


def check_wildcards(random):
    pattern = "".join(random.choices("a*?[]!-\\\n", k=random.randint(0, 6)))
    value = "".join(random.choice((each, each, each, "", "a]")) for each in pattern)
    condition = {"StringLike": {"dynamodb:LeadingKeys": pattern}}
    tree = {"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*", "Condition": condition}}
    [read] = read_policy(tree).statements[0].conditions
    assert read.holds(lambda _: [value], denies=False) == matches(pattern, value), (pattern, value)
    return "exact"


@functools.lru_cache(1000)
def matches(pattern, value):
    if pattern.startswith("*"):
        return any(matches(pattern[1:], value[at:]) for at in range(len(value) + 1))
    if not pattern or not value:
        return pattern == value
    return pattern[0] in ("?", value[0]) and matches(pattern[1:], value[1:])

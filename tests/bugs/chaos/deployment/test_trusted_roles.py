"""A role that another role trusts can assume that role, so its own permissions prove nothing."""

import pytest

from bugs.chaos.deployment.deploying import check, function, level, sam
from bugs.chaos.deployment.test_deployed_roles import READS, of_type, serverless, terraform

OWN = {"Fn::GetAtt": ["Own", "Arn"]}
IAM = "arn:aws:iam::111122223333"


def trust(principal, **more):
    statement = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": principal}, **more}
    return {"Statement": [{"Effect": "Allow", "Principal": "*"}, statement]}


def trusting(principal, **more):
    return of_type("IAM::Role", AssumeRolePolicyDocument=trust(principal, **more))


def stack(own_trust=None, **others):
    policies = [{"PolicyDocument": READS}]
    own = of_type("IAM::Role", RoleName="lender", Policies=policies, AssumeRolePolicyDocument=own_trust)
    return sam(function(Role=OWN), Own=own, **others)


def service():
    files = serverless("GetItem")
    files["tables.json"]["Resources"]["Clerk"] = trusting({"Fn::GetAtt": "IamRoleLambdaExecution.Arn"})
    return files


def module(policy):
    clerk = f"""
        locals {{ lender = "{IAM}:role/${{module.lend.role}}" }}
        data "aws_iam_policy_document" "trust" {{
          statement {{
            actions = ["sts:AssumeRole"]
            principals {{
              type        = "AWS"
              identifiers = [local.lender]
            }}
          }}
        }}
        resource "aws_iam_role" "clerk" {{ assume_role_policy = {policy} }}
    """
    return terraform("GetItem", clerk)


TRUSTED = {
    "attribute": stack(Clerk=trusting(OWN)),
    "list": stack(Clerk=trusting([{"Fn::Wrong": 1}, {"Fn::Sub": "${Own.Arn}"}])),
    "name with a path": stack(Clerk=trusting(f"{IAM}:role/library/lender")),
    "session": stack(Clerk=trusting("arn:aws:sts::111122223333:assumed-role/lender/lend")),
    "other branch": stack(Clerk=trusting({"Fn::If": ["IsProd", OWN, f"{IAM}:root"]})),
    "other stack": stack() | {"iam.json": {"Resources": {"Clerk": trusting(f"{IAM}:role/lender")}}},
    "everybody": stack(Clerk=trusting("*", Condition={"ArnEquals": {"aws:PrincipalArn": OWN}})),
    "Terraform everybody": module('jsonencode({ Statement = { Principal = { AWS = "*" } } })'),
    "role of SAM": sam(function(READS), Clerk=trusting({"Fn::GetAtt": "LendRole.Arn"})),
    "role of Serverless": service(),
    "Terraform document": module("data.aws_iam_policy_document.trust.json"),
    "Terraform JSON": module("jsonencode({ Statement = { Principal = { AWS = local.lender } } })"),
}
UNTRUSTED = {
    "account": stack(
        Clerk=trusting(f"{IAM}:root", Sid="Own", Condition={"ArnEquals": {"aws:PrincipalArn": OWN}})
    ),
    "user": stack(Clerk=trusting(f"{IAM}:user/lender")),
    "other role": stack(Clerk=trusting({"Fn::Sub": IAM + ":role/lender-${Stage}"})),
    "denied": stack(Clerk=trusting(OWN, Effect="Deny")),
    "itself": stack(trust(f"{IAM}:role/lender")),
    "trusts everybody itself": stack(trust("*")),
    "malformed": stack(Clerk=of_type("IAM::Role", AssumeRolePolicyDocument={"Statement": [7]})),
    "Terraform Sid": module('jsonencode({ Statement = [{ Sid = local.lender, Principal = "*" }] })'),
    "Terraform variable": module("var.stage"),
}


@pytest.mark.parametrize("name", TRUSTED)
def test_a_trusted_role_is_named_as_unchecked(tmp_path, name):
    suite = check(tmp_path, TRUSTED[name])
    assert not suite.findings()
    [line] = [each for each in suite.coverage.lines() if "it can assume another role" in each]
    assert line.lower().startswith("    did not check the role of lend")


@pytest.mark.slow
@pytest.mark.parametrize("name", UNTRUSTED)
def test_any_other_role_still_lacks_its_permission(tmp_path, name):
    assert level(tmp_path, UNTRUSTED[name]) == "confirmed"


def test_all_unchecked_roles_of_a_shared_handler_are_named(tmp_path):
    clerk = trusting([{"Fn::GetAtt": f"{name}Role.Arn"} for name in ("Lend", "Renew")])
    suite = check(tmp_path, sam(function(READS), Renew=function(READS), Clerk=clerk))
    assert "    did not check the role of Lend, Renew: it can assume another role" in suite.coverage.lines()

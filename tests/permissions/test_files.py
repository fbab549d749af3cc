"""Policies in users' files: documents, templates, and the file of `--auth`."""

import json

import pytest

from permissions.requests import ARN, DENIED, DOCS, Caller, allow, deny, get, policy, put, query
from trinamo.cli.serve.auth_file import read_credentials
from trinamo.permissions.policies import read_policy
from trinamo.templates.policy_files import describe_principal

SAM = """
Transform: AWS::Serverless-2016-10-31
Parameters: {Name: {Type: String, Default: docs}}
Resources:
  Docs:
    Type: AWS::Serverless::SimpleTable
    Properties: {TableName: !Ref Name}
  Reader:
    Type: AWS::Serverless::Function
    Properties:
      Policies:
        - AWSLambdaBasicExecutionRole
        - S3ReadPolicy: {BucketName: !ImportValue unknown}
        - DynamoDBReadPolicy: {TableName: !Ref Docs}
  Crud:
    Type: AWS::Serverless::Function
    Properties: {Policies: {DynamoDBCrudPolicy: {TableName: docs}}}
  Connected:
    Type: AWS::Serverless::Function
    Connectors:
      ToDocs: {Properties: {Destination: {Id: Docs}, Permissions: [Read]}}
    Properties:
      Events:
        Changes: {Type: DynamoDB, Properties: {Stream: !GetAtt Docs.StreamArn}}
  Bounded:
    Type: AWS::Serverless::Function
    Properties: {Policies: AmazonDynamoDBFullAccess, PermissionsBoundary: !Ref Puts}
  Plain0A1B2C3D:
    Type: AWS::Lambda::Function
    Properties: {Role: !GetAtt Role.Arn}
  Role:
    Type: AWS::IAM::Role
    Properties:
      ManagedPolicyArns: [!Ref Puts, !Sub "arn:${AWS::Partition}:iam::aws:policy/AmazonS3FullAccess"]
      Policies:
        - PolicyDocument:
            Version: 2012-10-17
            Statement:
              - {Effect: Allow, Action: "s3:*", Resource: !ImportValue unknown}
              - Effect: Allow
                Action: dynamodb:GetItem
                Resource: !GetAtt Docs.Arn
                Condition: {StringEquals: {dynamodb:LeadingKeys: "${aws:PrincipalTag/tenant}"}}
  Puts:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      PolicyDocument: {Statement: {Effect: Allow, Action: "dynamodb:PutItem", Resource: !GetAtt Docs.Arn}}
  Streams:
    Type: AWS::IAM::Policy
    Properties:
      Roles: [!Ref Role, !Ref CrudRole]
      PolicyDocument: {Statement: [{Effect: Allow, Action: "dynamodb:DescribeStream", Resource: !GetAtt Docs.StreamArn}]}
"""
SERVERLESS = """
service: shop
custom: {table: docs}
provider:
  iam:
    role:
      statements:
        - {Effect: Allow, Action: [dynamodb:GetItem], Resource: "arn:aws:dynamodb:${aws:region}:*:table/${self:custom.table}"}
functions:
  shared: {handler: a}
  own:
    iamRoleStatements: [{Effect: Allow, Action: dynamodb:PutItem, Resource: "*"}]
"""


@pytest.mark.parametrize(
    ("text", "role", "allowed"),
    [
        (SAM, "Reader", "GetItem Query"),
        (SAM, "Crud", "GetItem PutItem Query DescribeStream"),
        (SAM, "Connected", "GetItem Query ExecuteStatement DescribeStream"),
        (SAM, "Bounded", "PutItem"),
        (SAM, "Plain", "GetItem PutItem DescribeStream"),
        (SAM, "Role", "GetItem PutItem DescribeStream"),
        (SERVERLESS, "shared", "GetItem"),
        (SERVERLESS, "own", "PutItem"),
    ],
    ids=lambda value: value if len(value) < 10 else "",
)
def test_a_function_of_a_template_may_do_what_its_role_allows(cluster, tmp_path, text, role, allowed):
    (tmp_path / "template.yaml").write_text(text)
    requests = {
        "GetItem": get("ann"),
        "PutItem": put("ann"),
        "Query": query("note", "kind", IndexName="kinds"),
        "ExecuteStatement": {"Statement": "SELECT * FROM docs"},
        "DescribeStream": {
            "StreamArn": cluster.request("DescribeTable", {"TableName": "docs"})["Table"]["LatestStreamArn"]
        },
    }
    with cluster.acting_as(tmp_path / "template.yaml", role=role, context={"aws:PrincipalTag/tenant": "ann"}):
        codes = {
            operation: Caller(cluster).code(operation, parameters)
            for operation, parameters in requests.items()
        }
    assert codes == {operation: "" if operation in allowed.split() else DENIED for operation in requests}


def test_the_parameters_of_a_template_name_its_tables(tmp_path):
    (tmp_path / "template.yaml").write_text(SAM)
    [document] = describe_principal(tmp_path, role="Reader", parameters={"Name": "other"})["policy"]
    assert document["Statement"][0]["Resource"] == [ARN + "other", ARN + "other/index/*"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "role", "line"),
    [
        (SAM, None, "has several functions or roles: choose one; the choices are Reader, Crud,"),
        (SAM, "Writer", "has no function or role Writer"),
        (
            SAM.replace("DynamoDBReadPolicy", "DynamoDbReadPolicy"),
            "Reader",
            "f:14: SAM has no policy template DynamoDbRead",
        ),
        (
            SAM.replace("!GetAtt Role.Arn", "arn:aws:iam::1:role/x"),
            "Plain",
            "the role x is not in this template",
        ),
        (
            SAM.replace("[!Ref Puts,", '["arn:aws:iam::111111111111:policy/x",'),
            "Role",
            "are only known on AWS",
        ),
        (json.dumps(policy(allow())), "Role", "is not a template"),
        ('{"Statements": []}', None, "this is not a policy"),
        (json.dumps(policy({**allow(), "Action": " dynamodb:Scan"})), None, "an action must have the form"),
        ('{"Statement": [', None, "not JSON"),
        (json.dumps(policy(allow(resource="docs"))), None, 'statement 1: a Resource must be "\\*" or an ARN'),
    ],
    ids=range(10),
)
def test_a_file_without_the_policy_is_one_line(tmp_path, text, role, line):
    (tmp_path / "f").write_text(text)
    with pytest.raises(ValueError, match=line):
        describe_principal(tmp_path / "f", role=role)


def test_the_role_of_a_service_has_its_boundary_and_attached_policies(tmp_path):
    (tmp_path / "serverless.yml").write_text(
        SERVERLESS.replace("    role:\n", "    role:\n      permissionsBoundary: !Ref Limit\n")
        + """
resources:
  Resources:
    Limit:
      Type: AWS::IAM::ManagedPolicy
      Properties: {PolicyDocument: {Statement: {Effect: Allow, Action: "dynamodb:Get*", Resource: "*"}}}
    Guard:
      Type: AWS::IAM::Policy
      Properties:
        Roles: [!Ref IamRoleLambdaExecution]
        PolicyDocument: {Statement: {Effect: Deny, Action: "*", Resource: "*"}}
"""
    )
    shared, own = (describe_principal(tmp_path / "serverless.yml", role=each) for each in ("shared", "own"))
    assert [each["Id"] for each in (*shared["policy"], *shared["boundary"])] == ["shared", "Guard", "Limit"]
    assert [each["Id"] for each in own["policy"]] == ["own"]


def role_with(*statements, **properties):
    policies = [{"PolicyDocument": policy(*statements)}]
    return {"Type": "AWS::IAM::Role", "Properties": {"Policies": policies, **properties}}


def test_a_policy_is_attached_to_a_role_by_a_name_that_is_computed():
    name = {"Fn::Sub": "${AWS::StackName}-app"}
    guard = {"Type": "AWS::IAM::Policy", "Properties": {"Roles": [name], "PolicyDocument": policy(deny())}}
    resources = {
        "App": role_with(allow(), RoleName=name),
        "Other": role_with(RoleName={"Fn::ImportValue": "unknown"}),
        "Guard": guard,
    }
    described = describe_principal({"Resources": resources}, role="App")
    assert [each["Id"] for each in described["policy"]] == ["App", "Guard"]


def test_the_stacks_of_cdk_know_their_exports_and_keep_their_roles_apart(tmp_path):
    table = {"Type": "AWS::DynamoDB::Table", "Properties": DOCS | {"StreamSpecification": None}}
    export = {"Value": {"Fn::GetAtt": ["Docs", "Arn"]}, "Export": {"Name": "Data:Docs"}}
    stacks = {
        "App": {"Resources": {"Role0A1B2C3D": role_with(allow("Scan", {"Fn::ImportValue": "Data:Docs"}))}},
        "Data": {
            "Resources": {"Docs": table, "Role0A1B2C3D": role_with(allow())},
            "Outputs": {"Arn": export},
        },
    }
    (tmp_path / "manifest.json").write_text("{}")
    for name, stack in stacks.items():
        (tmp_path / f"{name}.template.json").write_text(json.dumps(stack))
    with pytest.raises(ValueError, match="choose one; the choices are App/Role0A1B2C3D, Data/Role0A1B2C3D"):
        describe_principal(tmp_path, role="Role")
    [document] = describe_principal(tmp_path, role="App/Role")["policy"]
    assert document["Statement"] == [allow("Scan", [ARN + "docs"])]


@pytest.mark.parametrize(
    ("named", "is_attached"),
    [
        ({"Fn::ImportValue": "role"}, True),
        ("app", True),
        ({"Ref": "App"}, False),
        ({"Fn::ImportValue": "other"}, False),
        ({"Fn::ImportValue": "unknown"}, False),
    ],
)
def test_another_stack_attaches_a_policy_by_an_export_or_a_name(tmp_path, named, is_attached):
    guard = {"Type": "AWS::IAM::Policy", "Properties": {"Roles": [named], "PolicyDocument": policy(deny())}}
    outputs = {
        export: {"Value": {"Ref": role}, "Export": {"Name": export}}
        for export, role in (("role", "App"), ("other", "Other"))
    }
    roles = {"App": role_with(allow(), RoleName="app"), "Other": role_with()}
    (tmp_path / "a.json").write_text(json.dumps({"Resources": roles, "Outputs": outputs}))
    (tmp_path / "b.json").write_text(json.dumps({"Resources": {"Guard": guard, "App": role_with()}}))
    described = describe_principal(tmp_path, role="a/App")
    assert [each["Id"] for each in described["policy"]] == ["App", "Guard"][: 1 + is_attached]
    if named == {"Fn::ImportValue": "role"}:
        assert policy_ids(tmp_path, "b/App") == ["App"]


def policy_ids(template, role):
    return [each["Id"] for each in describe_principal(template, role=role)["policy"]]


def attaching(role, statement):
    return {"Type": "AWS::IAM::Policy", "Properties": {"Roles": [role], "PolicyDocument": policy(statement)}}


def write_stacks(directory, **stacks):
    for name, stack in stacks.items():
        (directory / f"{name}.json").write_text(json.dumps(stack))


def exporting(value):
    return {"Output": {"Value": value, "Export": {"Name": "shared"}}}


IMPORTED = {"Fn::ImportValue": "shared"}
CONDITIONS = {"Yes": {"Fn::Equals": [1, 1]}, "No": {"Fn::Equals": [1, 2]}}


@pytest.mark.parametrize(
    ("exported", "roles", "condition", "is_attached"),
    [
        ({"Fn::Sub": "${App}"}, [IMPORTED], "Yes", True),
        ({"Ref": "App"}, {"Fn::If": ["Yes", [IMPORTED], []]}, "Yes", True),
        ({"Ref": "App"}, {"Fn::If": ["No", [IMPORTED], []]}, "Yes", False),
        ({"Ref": "App"}, [{"Fn::If": ["No", "other", IMPORTED]}], "Yes", True),
        ({"Ref": "App"}, [IMPORTED], "No", False),
    ],
)
def test_conditions_decide_what_another_stack_attaches(tmp_path, exported, roles, condition, is_attached):
    guard = attaching(None, deny()) | {"Condition": condition}
    guard["Properties"]["Roles"] = roles
    unused = {"Unused": exporting({"Ref": "Other"})["Output"] | {"Condition": "No"}}
    owner = {"Resources": {"App": role_with(), "Other": role_with()}, "Outputs": exporting(exported) | unused}
    write_stacks(
        tmp_path,
        a=owner | {"Conditions": CONDITIONS},
        b={"Conditions": CONDITIONS, "Resources": {"Guard": guard}},
    )
    assert policy_ids(tmp_path, "App") == ["App", "Guard"][: 1 + is_attached]
    assert policy_ids(tmp_path, "Other") == ["Other"]


def test_a_stack_does_not_attach_its_policy_to_a_role_with_the_name_of_its_own(tmp_path, capsys):
    app = {"App": role_with(RoleName="app")}
    write_stacks(
        tmp_path, dev={"Resources": app}, prod={"Resources": app | {"Guard": attaching("app", deny())}}
    )
    assert (policy_ids(tmp_path, "dev/App"), policy_ids(tmp_path, "prod/App")) == (["App"], ["App", "Guard"])
    assert capsys.readouterr().err == ""


def test_given_exports_and_context_apply_to_the_policies_of_other_stacks(tmp_path):
    statement = deny(Condition={"StringEquals": {"aws:SourceVpce": "a"}})
    write_stacks(
        tmp_path,
        a={"Resources": {"App": role_with()}, "Outputs": exporting({"Ref": "App"})},
        b={"Resources": {"Guard": attaching(IMPORTED, statement)}},
    )
    for parameters, count in ({}, 2), ({"shared": "elsewhere"}, 1):
        found = describe_principal(
            tmp_path, role="App", parameters=parameters, context={"aws:SourceVpce": "a"}
        )
        assert len(found["policy"]) == count


def test_another_stack_attaches_a_policy_by_the_name_in_an_imported_arn(tmp_path):
    resource = {"Fn::Select": [5, {"Fn::Split": [":", {"Fn::ImportValue": "shared"}]}]}
    name = {"Fn::Select": [1, {"Fn::Split": ["/", resource]}]}  # as CDK's Role.fromRoleArn writes it
    write_stacks(
        tmp_path,
        a={"Resources": {"App": role_with()}, "Outputs": exporting({"Fn::GetAtt": ["App", "Arn"]})},
        b={"Resources": {"App": role_with(), "Guard": attaching(name, deny())}},
    )
    assert (policy_ids(tmp_path, "a/App"), policy_ids(tmp_path, "b/App")) == (["App", "Guard"], ["App"])


@pytest.mark.parametrize("is_known", [True, False])
def test_a_role_imports_a_managed_policy(tmp_path, capsys, is_known):
    document = policy(allow("Scan", "*" if is_known else {"Fn::ImportValue": "unknown"}))
    shared = {"Type": "AWS::IAM::ManagedPolicy", "Properties": {"PolicyDocument": document}}
    write_stacks(
        tmp_path,
        a={"Resources": {"Shared": shared}, "Outputs": exporting({"Ref": "Shared"})},
        b={"Resources": {"App": role_with(ManagedPolicyArns=[{"Fn::ImportValue": "shared"}])}},
    )
    assert policy_ids(tmp_path, "App") == ["App", "Shared"][: 1 + is_known]
    assert capsys.readouterr().err.endswith("a.json is left out\n") != is_known


def test_a_role_finds_a_managed_policy_by_its_attribute_or_in_a_serverless_import(tmp_path):
    shared = {"Type": "AWS::IAM::ManagedPolicy", "Properties": {"PolicyDocument": policy(allow())}}
    arn = {"Fn::GetAtt": ["Shared", "PolicyArn"]}
    provider = {"name": "aws", "iam": {"role": {"managedPolicies": [IMPORTED]}}}
    write_stacks(
        tmp_path,
        a={
            "Resources": {"Shared": shared, "App": role_with(ManagedPolicyArns=[arn])},
            "Outputs": exporting(arn),
        },
        serverless={
            "service": "shop",
            "provider": provider,
            "functions": {"order": {"handler": "app.order"}},
        },
    )
    assert policy_ids(tmp_path, "App") == ["App", "Shared"]
    assert "Shared" in policy_ids(tmp_path, "order")


def test_a_function_runs_with_an_imported_role_and_not_its_stacks_role_of_that_id(tmp_path):
    function = {"Type": "AWS::Lambda::Function", "Properties": {"Role": IMPORTED}}
    write_stacks(
        tmp_path,
        a={"Resources": {"App": role_with(allow())}, "Outputs": exporting({"Fn::GetAtt": "App.Arn"})},
        b={"Resources": {"App": role_with(deny()), "Order": function}},
    )
    [document] = describe_principal(tmp_path)["policy"]
    assert [each["Effect"] for each in document["Statement"]] == ["Allow"]


def test_sams_global_boundary_applies_to_functions_and_not_to_state_machines():
    kinds = "Function", "StateMachine"
    stack = {
        "Globals": {"Function": {"PermissionsBoundary": "arn:aws:iam::aws:policy/ReadOnlyAccess"}},
        "Resources": {kind: {"Type": f"AWS::Serverless::{kind}", "Properties": {}} for kind in kinds},
    }
    assert ["boundary" in describe_principal(stack, role=kind) for kind in kinds] == [True, False]


def test_a_nested_stack_attaches_a_policy_to_the_role_in_its_parameter(tmp_path):
    def nested(name, **parameters):
        properties = {"TemplateURL": f"{name}.json", "Parameters": parameters}
        return {"Type": "AWS::CloudFormation::Stack", "Properties": properties}

    stacks = {"Roles": nested("roles"), "Guards": nested("guards", Role={"Fn::GetAtt": "Roles.Outputs.Name"})}
    write_stacks(
        tmp_path,
        root={"Resources": {"App": role_with(), **stacks}},
        roles={"Resources": {"App": role_with()}, "Outputs": {"Name": {"Value": {"Ref": "App"}}}},
        guards={
            "Parameters": {"Role": {"Type": "String"}},
            "Resources": {"Guard": attaching({"Ref": "Role"}, deny())},
        },
    )
    assert policy_ids(tmp_path / "root.json", "stack-Roles/App") == ["App", "Guard"]
    assert policy_ids(tmp_path / "root.json", "root/App") == ["App"]


@pytest.mark.parametrize(
    ("statement", "twin", "reason"),
    [
        (allow("Scan", {"Fn::ImportValue": "unknown"}), "other", "the export unknown is only known on AWS"),
        (allow(Condition={"StringEquals": {"aws:SourceVpce": "a"}}), "other", "only AWS knows the value of"),
        (allow(), "app", "several stacks have or export the role app"),
    ],
    ids=["unknown resource", "unknown key", "ambiguous role"],
)
def test_a_policy_of_another_stack_that_cannot_be_used_gets_a_note(tmp_path, capsys, statement, twin, reason):
    write_stacks(
        tmp_path,
        a={"Resources": {"App": role_with(RoleName="app")}},
        b={"Resources": {"Grant": attaching("app", statement)}},
        c={"Resources": {"Twin": role_with(RoleName=twin)}},
    )
    assert policy_ids(tmp_path, "App") == ["App"]
    [note] = capsys.readouterr().err.splitlines()
    assert reason in note
    assert note.endswith("b.json is left out")


def test_managed_policies_allow_auto_scaling_and_none_that_denies_is_left_out():
    def managed(name):
        role = role_with(ManagedPolicyArns=[f"arn:aws:iam::aws:policy/{name}"])
        return read_policy(describe_principal({"Resources": {"App": role}})["policy"]).statements

    assert managed("AdministratorAccess")[0].has_action("application-autoscaling:PutScalingPolicy")
    with pytest.raises(ValueError, match="AWSDenyAll are only known on AWS"):
        managed("AWSDenyAll")


def test_a_boundary_that_is_only_known_on_aws_gets_a_note(cluster, tmp_path, capsys):
    arn = "arn:aws:iam::aws:policy/job-function/Billing"
    stack = {"Resources": {"App": role_with(allow(), PermissionsBoundary=arn)}}
    module = {"resource": {"aws_iam_role": {"App": {"name": "app", "permissions_boundary": arn}}}}
    write_stacks(tmp_path, stack=stack, module=module)
    for path in tmp_path.glob("*.json"):
        describe_principal(path)
        assert capsys.readouterr().err == (
            f"trinamo: {path}: the permissions boundary is an AWS managed policy in which Trinamo knows no "
            "DynamoDB permission, so it allows nothing; give another boundary to replace it\n"
        )
        describe_principal(path, boundary=policy(allow()))
        assert capsys.readouterr().err == ""
    assert Caller(cluster, cluster.credentials(stack)["AccessKeyId"]).code("GetItem", get("ann")) == DENIED


def test_a_managed_policy_is_found_by_the_arn_that_follows_from_its_name():
    def described(arn):
        resources = {
            name: {
                "Type": "AWS::IAM::ManagedPolicy",
                "Properties": {"PolicyDocument": policy(allow()), **more},
            }
            for name, more in {
                "Unnamed": {},
                "Unknown": {"ManagedPolicyName": {"Fn::ImportValue": "unknown"}},
                "Reads": {"ManagedPolicyName": "ReadOnlyAccess", "Path": "/app/"},
            }.items()
        }
        role = role_with(ManagedPolicyArns=[arn], PermissionsBoundary=arn)
        found = describe_principal({"Resources": {"App": role, **resources}})
        return [each["Id"] for each in (*found["policy"][1:], *found["boundary"])]

    assert described({"Fn::Sub": "arn:aws:iam::${AWS::AccountId}:policy/app/ReadOnlyAccess"}) == ["Reads"] * 2
    assert described("arn:aws:iam::aws:policy/ReadOnlyAccess") == ["ReadOnlyAccess"] * 2
    with pytest.raises(ValueError, match="policy/Unnamed are only known on AWS"):
        described("arn:aws:iam::111111111111:policy/Unnamed")


KEY = "[a]\naws_access_key_id = a\naws_secret_access_key = b\n"


def test_a_key_of_the_auth_file_has_a_policy_in_a_file_or_in_its_place(tmp_path):
    document = json.dumps(policy(allow("Scan")), indent=1)
    (tmp_path / "p.json").write_text(json.dumps({"PolicyDocument": json.loads(document)}), encoding="utf-16")
    for text in (
        KEY + "policy = p.json",
        KEY + 'Policy: "p.json"\nprincipal = test\ncontext = {}',
        KEY + "policy = " + document.replace("\n", "\n "),
        "Access key ID,Secret access key,Policy\na,b,p.json\nc,d,",
    ):
        (tmp_path / "keys").write_text(text)
        [statement] = read_credentials(tmp_path / "keys")["a"].principal.policy.statements
        assert statement.actions == ("dynamodb:scan",)


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (KEY + "policy = missing.json", "profile a: .*missing.json: No such file"),
        (KEY + "policy =", "has an empty policy"),
        (KEY + "policy_file = p.json", "the setting is named policy"),
        (KEY + "polcy = p.json", "the setting is named policy"),
        (KEY + "  policy = p.json", "its policy is indented"),
        (KEY + "[DEFAULT]\npolicy = p.json", "profile DEFAULT has no aws_access_key_id"),
        (KEY + 'policy = {"Statement": []}\n' + KEY.replace("[a]", "[b]"), "but a different policy"),
        (KEY + "context = tenant", "its context must be a JSON object"),
        (KEY + "context = " + "[" * 10_000, "its context must be a JSON object"),
        (KEY + "role = Orders", "has a role, but no policy"),
        (KEY + "boundary =", "has an empty boundary"),
        (KEY + "permissions_boundary = p.json", "the setting is named boundary"),
        (KEY + "boundry = p.json", "the setting is named boundary"),
        (KEY + "  boundary = p.json", "its boundary is indented"),
        ("Access key ID,Secret access key,Policies\na,b,p.json", "is named policy"),
    ],
    ids=range(15),
)
def test_a_policy_of_the_auth_file_is_never_ignored(tmp_path, text, line):
    (tmp_path / "keys").write_text(text)
    with pytest.raises(ValueError, match=line):
        read_credentials(tmp_path / "keys")


def test_a_boundary_alone_limits_a_key_of_the_auth_file(tmp_path):
    (tmp_path / "keys").write_text(f"{KEY}boundary = {json.dumps(policy(allow('Scan')))}")
    principal = read_credentials(tmp_path / "keys")["a"].principal
    assert (principal.policy, principal.boundary.statements[0].actions) == (None, ("dynamodb:scan",))


@pytest.mark.parametrize(("version", "expected"), [({}, DENIED), ({"Version": "2012-10-17"}, "")])
def test_variables_in_a_policy_of_sam_need_its_version(cluster, version, expected):
    own = allow(Condition={"StringEquals": {"dynamodb:LeadingKeys": "${aws:PrincipalTag/tenant}"}})
    function = {
        "Type": "AWS::Serverless::Function",
        "Properties": {"Policies": {**version, "Statement": own}},
    }
    issued = cluster.credentials({"Resources": {"App": function}}, context={"aws:PrincipalTag/tenant": "bob"})
    assert Caller(cluster, issued["AccessKeyId"]).code("GetItem", get("bob")) == expected

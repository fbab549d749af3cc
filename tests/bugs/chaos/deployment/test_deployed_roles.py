import pytest

from bugs.chaos.deployment.deploying import CODE, KEY, QUERY, allow, check, function, level, sam, table

READS = allow("GetItem")
BOOKS = {"TableName": {"Ref": "Books"}}
PREFIX = "arn:aws:dynamodb:eu-west-1:999999999999:table"


def of_type(kind, **properties):
    return {"Type": f"AWS::{kind}", "Properties": properties}


def inline(action):
    return sam(function(allow(action)))


def policy_template(action):
    return sam(function({"DynamoDBCrudPolicy" if action == "DeleteItem" else "DynamoDBWritePolicy": BOOKS}))


def connector(action):
    permissions = ["Write" if action == "DeleteItem" else "Read"]
    return sam(
        function(),
        Link=of_type(
            "Serverless::Connector",
            Source={"Id": "Lend"},
            Destination={"Id": "Books"},
            Permissions=permissions,
        ),
    )


def managed_by_aws(action):
    access = "Full" if action == "DeleteItem" else "ReadOnly"
    return sam(function("AWSLambdaBasicExecutionRole", f"AmazonDynamoDB{access}Access"))


def boundary(action):
    return sam(
        function(allow("*"), PermissionsBoundary={"Ref": "Limit"}),
        Limit=of_type("IAM::ManagedPolicy", PolicyDocument=allow(action)),
    )


def nested_stack(action):
    """The child has another role with the same logical ID."""
    child = {
        "Lend": function(Role={"Ref": "Given"}, CodeUri="../src"),
        "Role": of_type("IAM::Role", ManagedPolicyArns=["AdministratorAccess"]),
    }
    stack = of_type(
        "CloudFormation::Stack",
        TemplateURL="api/stack.json",
        Parameters={"Given": {"Fn::GetAtt": "Role.Arn"}},
    )
    files = sam(
        stack,
        Role=of_type("IAM::Role"),
        Policy=of_type("IAM::Policy", Roles=[{"Ref": "Role"}], PolicyDocument=allow(action)),
    )
    return files | {"api/stack.json": {"Parameters": {"Given": {"Type": "String"}}, "Resources": child}}


def exported_policy(action):
    shared = {
        "Resources": {"Use": of_type("IAM::ManagedPolicy", PolicyDocument=allow(action, f"{PREFIX}/books"))},
        "Outputs": {"Use": {"Value": {"Ref": "Use"}, "Export": {"Name": "use"}}},
    }
    return sam(function({"Fn::ImportValue": "use"})) | {"shared/iam.json": shared}


def serverless(action):
    service = {
        "service": "library",
        "provider": {
            "environment": {"SECRET": "${ssm:/secret}"},
            "iam": {"role": {"statements": allow(action)["Statement"]}},
        },
        "functions": {"lend": {"handler": "src/loans.lend"}},
        "resources": "${file(tables.json)}",
    }
    return {"serverless.yml": service, "tables.json": {"Resources": {"Books": table()}}}


TABLE = 'variable "stage" {}\nresource "aws_dynamodb_table" "books" {\nname = "books-${var.stage}"\nKEYS\n}\n'


def terraform(action, more=""):
    main = """
        data "aws_iam_policy_document" "use" {
          statement {
            actions   = ["dynamodb:ACTION"]
            resources = [aws_dynamodb_table.books.arn]
          }
        }
        resource "aws_iam_policy" "use" { policy = data.aws_iam_policy_document.use.json }
        module "lend" {
          source   = "./function"
          name     = substr("${var.stage}-lend", 0, 8)
          policies = [aws_iam_policy.use.arn]
        }
    """
    module = """
        resource "aws_iam_role" "this" { name = var.name }
        resource "aws_iam_role_policy_attachment" "this" {
          count      = length(var.policies)
          role       = aws_iam_role.this.name
          policy_arn = var.policies[count.index]
        }
        data "archive_file" "code" {
          source_dir  = "${path.module}/../../src"
          output_path = "code.zip"
        }
        resource "aws_lambda_function" "this" {
          function_name = var.name
          role          = aws_iam_role.this.arn
          filename      = data.archive_file.code.output_path
          handler       = "loans.lend"
        }
        output "role" { value = aws_iam_role.this.name }
    """
    return {
        "infra/table.tf": TABLE,
        "infra/main.tf": main.replace("ACTION", action) + more,
        "infra/function/main.tf": module,
    }


def registry_module(action):
    call = """
        module "lend" {
          source                   = "terraform-aws-modules/lambda/aws"
          handler                  = "loans.lend"
          source_path              = "./src"
          attach_policy_statements = true
          policy_statements        = { use = { actions = ["dynamodb:ACTION"], resources = [aws_dynamodb_table.books.arn] } }
        }
    """
    return {"table.tf": TABLE, "main.tf": call.replace("ACTION", action)}


@pytest.mark.slow
@pytest.mark.parametrize(
    "shape",
    [
        inline,
        policy_template,
        connector,
        managed_by_aws,
        boundary,
        nested_stack,
        exported_policy,
        serverless,
        terraform,
        registry_module,
    ],
)
def test_a_missing_action_is_confirmed_and_its_twin_is_not_reported(tmp_path, shape):
    assert level(tmp_path, shape("GetItem")) == "confirmed"
    assert level(tmp_path, shape("DeleteItem")) == ""


def test_an_index_needs_its_own_arn(tmp_path):
    [finding] = check(tmp_path, inline("Query"), QUERY).findings()
    assert finding.fix.endswith(
        '"Action": "dynamodb:Query", "Resource": {"Fn::Sub": "${Books.Arn}/index/by-author"}}'
    )
    assert '"Effect"' in (tmp_path / "template.json").read_text().splitlines()[finding.related[0].line]
    assert (
        level(tmp_path, sam(function(allow("Query", {"Fn::Sub": "${Books.Arn}/index/by-author"}))), QUERY)
        == ""
    )


@pytest.mark.parametrize(
    ("sent", "action"),
    [
        (
            (
                "TransactWriteItems",
                {"TransactItems": [{"ConditionCheck": {"TableName": "books", "Key": KEY}}]},
            ),
            "ConditionCheckItem",
        ),
        (("ExecuteStatement", {"Statement": "DELETE FROM books WHERE isbn = '1'"}), "PartiQLDelete"),
        (("BatchGetItem", {"RequestItems": {"books": {"Keys": [KEY]}}}), "BatchGetItem"),
    ],
)
def test_a_request_needs_the_action_that_iam_asks_for(tmp_path, sent, action):
    assert level(tmp_path, inline("GetItem DeleteItem TransactWriteItems"), sent) == "confirmed"
    assert level(tmp_path, inline(action), sent) == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        ({"Ref": "Open"}, ""),
        ("CompanyPolicy", ""),
        ("AWSLambdaFullAccess", ""),
        (allow("sts:AssumeRole", "*"), ""),
        (allow("GetItem sts:AssumeRole", "*"), ""),
        (allow("DeleteItem", {"Ref": "Open"}), ""),
        (allow("DeleteItem", {"Fn::Sub": PREFIX + "/${Open}"}), ""),
        (allow("DeleteItem", Condition={"StringEquals": {"aws:SourceVpc": "a"}}), ""),
        ({"Fn::If": ["IsProd", allow("DeleteItem"), {"Ref": "AWS::NoValue"}]}, "advice"),
        (allow("DeleteItem", {"Fn::Sub": PREFIX + "/${Open}-members"}), "confirmed"),
    ],
)
def test_only_what_no_parameter_can_change_is_confirmed(tmp_path, policy, expected):
    assert level(tmp_path, sam(function(READS, policy))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ('role = module.lend.role\ncount = var.stage == "prod" ? 1 : 0', ""),
        ('role = module.lend.role\ncount = contains(["prod"], var.stage) ? 1 : 0', ""),
        ("role = module.lend.role\ncount = var.off ? 1 : 0", ""),
        ("role = module.lend.role\nfor_each = var.none", ""),
        ("role = var.stage", "advice"),
        ("role = module.lend.role\ncount = 0", "confirmed"),
    ],
)
def test_an_attachment_that_depends_on_a_variable_may_exist(tmp_path, lines, expected):
    more = f"""
        variable "off" {{ default = false }}
        variable "none" {{ default = {{}} }}
        resource "aws_iam_role_policy_attachment" "more" {{
          policy_arn = "arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess"
          {lines}
        }}
    """
    assert level(tmp_path, terraform("GetItem", more)) == expected


def test_a_stack_that_cannot_be_read_may_attach_a_policy(tmp_path):
    assert (
        level(tmp_path, sam(function(READS), More=of_type("CloudFormation::Stack", TemplateURL="gone.json")))
        == "advice"
    )


def test_a_deny_and_the_policy_of_the_table_count(tmp_path):
    assert level(tmp_path, sam(function(allow("*"), allow("DeleteItem", Effect="Deny")))) == "advice"
    own = {"PolicyDocument": allow("DeleteItem", "*", Principal={"AWS": {"Ref": "Open"}})}
    assert level(tmp_path, sam(function(READS), Books=table(ResourcePolicy=own))) == ""


def test_a_shared_handler_needs_the_action_in_one_role_and_the_outer_handler_decides(tmp_path):
    assert level(tmp_path, sam(function(READS), Other=function(allow("*")))) == ""
    files = sam(function(READS), Other=function(allow("*"), Handler="loans.purge"))
    assert level(tmp_path, files, at="src/loans.py:1:lend src/loans.py:9:purge") == ""
    assert level(tmp_path, files, at="src/loans.py:9:purge src/loans.py:1:lend") == "confirmed"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "code", "at", "expected"),
    [
        ("api.py", "handler = traced(\n    serve,\n)", "src/api.py:9:serve", "confirmed"),
        ("api.py", "from loans import lend as handler", "src/loans.py:1:lend", "confirmed"),
        ("api.py", "handler = Mangum(app)", "src/api.py:9:route", "advice"),
        ("api.py", "handler = Mangum(app)", "src/routes/books.py:9:route", "advice"),
        (
            "api.ts",
            "export const handler: Handler = middy(serve).use(cors());",
            "src/api.ts:9:serve",
            "confirmed",
        ),
        (
            "api.js",
            "exports.handler = middy(async () => {\n\n  await send();\n});",
            "src/api.js:3:",
            "confirmed",
        ),
        (
            "api.js",
            "exports.handler = async () => {\n  run(other);\n};\nlet a;",
            "src/api.js:9:other",
            "advice",
        ),
    ],
)
def test_a_handler_is_found_behind_wrappers(tmp_path, name, code, at, expected):
    for action, wanted in ("GetItem", expected), ("DeleteItem", ""):
        files = sam(
            function(allow(action), Handler="api.handler"), Other=function(allow("*"), CodeUri="jobs")
        )
        assert level(tmp_path, files | {f"src/{name}": code, "jobs/loans.py": ""}, at=at) == wanted


def test_shared_code_gets_advice_only_if_no_role_allows_it(tmp_path):
    at = "lib/store.py:4:remove"
    assert level(tmp_path, inline("GetItem"), at=at) == "advice"
    task = of_type("IAM::Role", Policies=[{"PolicyDocument": allow("DeleteItem")}])
    assert level(tmp_path, sam(function(READS), Task=task), at=at) == ""


def test_a_policy_for_a_module_that_is_not_installed_gives_advice(tmp_path):
    for action, expected in ("GetItem", "advice"), ("DeleteItem", ""):
        main = terraform(action)["infra/main.tf"].replace("./function", "example.com/function")
        main = main.replace("aws_dynamodb_table.books.arn", f'"{PREFIX}/${{var.table}}"')
        assert level(tmp_path, {"data/main.tf": TABLE, "api/main.tf": main}) == expected


@pytest.mark.parametrize(
    ("name", "copy", "at"),
    [
        ("loans.py", CODE["src/loans.py"], "src/loans.py:1:lend"),
        ("loans.js", "\n// lib/store.ts\nvar a;\n\n// web/entry.ts\nvar lend;", "web/entry.ts:3:lend"),
    ],
)
def test_an_asset_of_cdk_leads_to_its_source(tmp_path, name, copy, at):
    lend = of_type(
        "Lambda::Function", Handler="loans.lend", Code={"S3Key": "ab.zip"}, Role={"Fn::GetAtt": "Role.Arn"}
    )
    [stack] = sam(lend, Role=of_type("IAM::Role", Policies=[{"PolicyDocument": READS}])).values()
    files = {
        "cdk.out/App.template.json": stack,
        "cdk.out/manifest.json": {},
        f"cdk.out/asset.ab/{name}": copy,
        "web/entry.ts": "",
    }
    assert level(tmp_path, files, at=at) == "advice"
    assert level(tmp_path, files, at=at, chosen=["cdk.out"]) == "confirmed"


def test_a_resource_policy_with_an_unknown_value_still_allows_its_actions(tmp_path):
    policy = """
        variable "cidr" {}
        resource "aws_dynamodb_resource_policy" "it" {
          resource_arn = aws_dynamodb_table.books.arn
          policy = jsonencode({ Version = "2012-10-17", Statement = [
            { Effect = "Allow", Action = "dynamodb:DeleteItem", Resource = aws_dynamodb_table.books.arn,
              Principal = { AWS = "arn:aws:iam::111122223333:role/lend" } },
            { Effect = "Deny", Action = "dynamodb:Scan", Resource = "*", Principal = "*",
              Condition = { NotIpAddress = { "aws:SourceIp" = var.cidr } } },
          ] })
        }
    """
    assert not check(tmp_path, terraform("GetItem") | {"infra/policy.tf": policy}).findings()


def test_a_route_beside_its_handler_has_the_role_of_that_handler(tmp_path):
    admin, at = function(allow("*"), Handler="admin.run"), "src/loans.py:5:route"
    for policy, expected in (
        (READS, "advice"),
        (allow("s3:GetObject", "*"), "advice"),
        (allow("DeleteItem"), ""),
    ):
        assert level(tmp_path, sam(function(policy), Admin=admin) | {"src/admin.py": ""}, at=at) == expected


@pytest.mark.parametrize(
    ("policies", "expected"),
    [
        ([], "advice"),
        (["CompanyPolicy"], ""),
        ([allow("DeleteItem", f"{PREFIX}/old-books")], ""),
        ([allow("DeleteItem")], ""),
    ],
)
def test_a_table_that_no_role_may_use_gets_advice(tmp_path, policies, expected):
    lend = function(allow("*", {"Fn::GetAtt": "Members.Arn"}), *policies)
    assert (
        level(tmp_path, sam(lend, Members=table(TableName="members")), at="lib/store.py:4:remove") == expected
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        ("AmazonTextractFullAccess", "confirmed"),
        ("arn:aws:iam::aws:policy/NewerThanTheList", "confirmed"),
        ("AWSIoTRuleActions", "confirmed"),  # it allows only PutItem
        ("AWSElasticBeanstalkWorkerTier", "confirmed"),  # it allows DeleteItem on another table
        ("arn:aws:iam::aws:policy/job-function/DataScientist", ""),
        ("AWSElasticBeanstalkFullAccess", ""),  # deprecated
        ("arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess_v9", ""),
        ("arn:aws:iam::111122223333:policy/AmazonTextractFullAccess", ""),
        ({"Fn::Sub": "arn:aws:iam::aws:policy/${Open}"}, ""),
    ],
)
def test_a_managed_policy_of_aws_allows_what_its_list_says(tmp_path, policy, expected):
    assert level(tmp_path, sam(function(READS, policy))) == expected


def in_prod(value, otherwise=None):
    return {"Fn::If": ["IsProd", value, otherwise or {"Ref": "AWS::NoValue"}]}


def conditional_policies(action):
    [statement] = allow(action)["Statement"]
    return [
        in_prod(allow(action)),
        {"Statement": [in_prod(statement)]},
        {"Statement": in_prod([statement], [statement | {"Action": "s3:GetObject"}])},
        {"Statement": [statement | {"Action": ["dynamodb:Scan", in_prod(action)]}]},
        allow(action, in_prod("*", f"{PREFIX}/members")),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "expected"),
    [
        ("sns:Publish", "confirmed"),
        ("dynamodb:Query", "confirmed"),
        ("dynamodb:Delete*", "advice"),
        ("sts:AssumeRole", ""),
    ],
)
def test_a_condition_of_cloudformation_casts_doubt_only_on_its_own_actions(tmp_path, action, expected):
    for policy in conditional_policies(action):
        assert level(tmp_path, sam(function(READS, policy))) in (
            {expected} if expected else {"", "advice"}
        ), policy


STATEMENT = '{ Effect = "Allow", Action = ["ACTION"], Resource = "*" }'
BLOCK = 'actions = ["ACTION"]\nresources = '


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statements", "blocks"),
    [
        ('[{ Effect = "Allow", Action = "ACTION", Resource = var.on ? "*" : "arn:aws:s3:::a" }]', ""),
        ('[{ Effect = "Allow", Action = "ACTION", Resource = var.arns }]', ""),
        ('[{ Effect = "Allow", Action = var.on ? ["ACTION"] : ["s3:GetObject"], Resource = "*" }]', ""),
        (f"concat([], var.on ? [{STATEMENT}] : [])", ""),
        ("local.optional", ""),
        ("[]", f"statement {{\n{BLOCK}var.arns\n}}"),
        ("[]", f'dynamic "statement" {{\nfor_each = var.on ? [1] : []\ncontent {{\n{BLOCK}["*"]\n}}\n}}'),
    ],
)
def test_a_variable_of_terraform_casts_doubt_only_on_its_own_actions(tmp_path, statements, blocks):
    more = f"""
        variable "on" {{ default = false }}
        variable "arns" {{ default = ["arn:aws:s3:::a"] }}
        locals {{ optional = length(var.arns) > 1 ? [{STATEMENT}] : [] }}
        data "aws_iam_policy_document" "more" {{
          source_policy_documents = [jsonencode({{ Statement = {statements} }})]
          {blocks}
        }}
        resource "aws_iam_role_policy" "more" {{
          role   = module.lend.role
          policy = data.aws_iam_policy_document.more.json
        }}
    """
    for action, expected in (
        ("sns:Publish", "confirmed"),
        ("dynamodb:Scan", "confirmed"),
        ("dynamodb:*", "advice"),
    ):
        assert level(tmp_path, terraform("GetItem", more.replace("ACTION", action))) == expected, action


@pytest.mark.parametrize(("action", "expected"), [("sns:Publish", "confirmed"), ("dynamodb:*", "")])
def test_a_variable_without_a_default_matters_only_to_its_own_statement(tmp_path, action, expected):
    more = f"""
        resource "aws_iam_role_policy" "more" {{
          role   = module.lend.role
          policy = jsonencode({{ Statement = concat([], var.stage == "prod" ? [{STATEMENT}] : []) }})
        }}
    """
    assert level(tmp_path, terraform("GetItem", more.replace("ACTION", action))) == expected


@pytest.mark.parametrize("count", ["length(var.names)", "length(var.names) > 0 ? 1 : 0"])
def test_a_resource_whose_count_is_zero_casts_no_doubt_on_other_roles(tmp_path, count):
    more = f"""
        variable "names" {{ default = [] }}
        resource "aws_iam_role" "more" {{
          count = {count}
          name  = element(var.names, count.index)
        }}
    """
    assert level(tmp_path, terraform("GetItem", more)) == "confirmed"


def test_an_empty_list_of_policies_may_be_longer(tmp_path):
    more = """
        variable "arns" { default = [] }
        resource "aws_iam_role_policy_attachment" "more" {
          count      = length(var.arns)
          role       = module.lend.role
          policy_arn = element(var.arns, count.index)
        }
    """
    assert level(tmp_path, terraform("GetItem", more)) != "confirmed"


@pytest.mark.parametrize(
    ("policy", "expected"), [("AmazonDynamoDBFullAccess", ""), ("AmazonS3FullAccess", "confirmed")]
)
def test_a_policy_can_be_attached_to_the_role_of_the_registrys_module(tmp_path, policy, expected):
    files = registry_module("GetItem")
    files["more.tf"] = f"""
        resource "aws_iam_role_policy_attachment" "more" {{
          role       = module.lend.lambda_role_name
          policy_arn = "arn:aws:iam::aws:policy/{policy}"
        }}
    """
    assert level(tmp_path, files) == expected


OWN = {"role": {"statements": READS["Statement"]}}
LEGACY = {"iamRoleStatements": READS["Statement"]}
PLUGIN = "serverless-iam-roles-per-function"
INHERITING = {"plugins": [PLUGIN], "custom": {PLUGIN: {"defaultInherit": True}}}
FULL = "arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess"
READ_ONLY = "arn:aws:iam::aws:policy/AmazonDynamoDBReadOnlyAccess"
PER_FUNCTION = {"mode": "perFunction"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shared", "own", "top", "expected"),
    [
        ({}, {"iam": OWN}, {}, "confirmed"),
        ({}, {"iam": OWN | {"inheritStatements": True}}, {}, ""),
        ({}, {"iam": {"role": {"managedPolicies": [READ_ONLY]}}}, {}, "confirmed"),
        ({}, {"iam": {"role": {"managedPolicies": [FULL]}}}, {}, ""),
        ({"managedPolicies": [FULL]}, {"iam": OWN}, {}, "confirmed"),
        (PER_FUNCTION, {"iam": OWN}, {}, ""),
        (PER_FUNCTION, {"iam": {"inheritStatements": False}}, {}, "confirmed"),
        (PER_FUNCTION | {"managedPolicies": [FULL]}, {"iam": {"inheritStatements": False}}, {}, ""),
        (PER_FUNCTION, {"iam": {"role": {"permissionsBoundary": READ_ONLY}}}, {}, "confirmed"),
        ({}, LEGACY, INHERITING, ""),
        ({}, LEGACY | {"iamRoleStatementsInherit": False}, INHERITING, "confirmed"),
        ({}, LEGACY, {"frameworkVersion": "4"}, "confirmed"),
        ({}, LEGACY, {"frameworkVersion": "3"}, "advice"),
        ({}, {"iam": OWN}, {"plugins": [PLUGIN]}, "advice"),
    ],
)
def test_a_function_of_serverless_inherits_as_in_the_framework(tmp_path, shared, own, top, expected):
    files = serverless("DeleteItem")
    service = files["serverless.yml"]
    service["provider"]["iam"]["role"] |= shared
    service["functions"]["lend"] |= own
    assert level(tmp_path, files | {"serverless.yml": service | top}) == expected

"""`trinamo credentials` and `trinamo policy`: keys that have a policy, and the policy that a program needs."""

import json
import shlex
from pathlib import Path
from urllib.parse import urlencode

import click

from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.cli.common.parameters import assignments, parameter_option


@click.command(epilog=examples("trinamo policy", "trinamo policy --clear"))
@click.option("--clear", is_flag=True, help="Forget what was seen, and print nothing.")
@click.option("--account", help="Only the requests of this account. [default: all]")
@cluster_options
def policy(clear: bool, account: str | None, url: str, token: str | None) -> None:
    """Print the smallest IAM policy that allows what clients have asked for.

    That is since the cluster was started or reset, or since --clear. Requests that were refused count too.
    """
    if clear and account is not None:
        raise click.UsageError("--clear forgets the requests of all accounts, so it takes no --account")
    if clear:
        control_request(url, token, "DELETE", "policy")
        return
    least = control_request(
        url, token, "GET", "policy" if account is None else f"policy?{urlencode({'account': account})}"
    )
    if not least["Statement"]:
        raise click.ClickException("no requests were seen: run your program against this cluster first")
    click.echo(json.dumps(least, indent=2))


@click.command(
    epilog=examples(
        "trinamo credentials policy.json",
        "trinamo credentials template.yaml --role OrdersFunction",
        "trinamo credentials policy.json --context aws:PrincipalTag/tenant=ann",
    )
)
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--role", help="The logical id of a function or role, if FILE is a template.")
@parameter_option
@click.option(
    "--context",
    multiple=True,
    metavar="KEY=VALUE",
    help="The value of a condition key or variable; KEY= for none. May be repeated.",
)
@click.option("--principal", help="The name or ARN of the role, for policies of resources.")
@click.option(
    "--account", help="The account of the key. [default: the default account, or yours with --auth]"
)
@click.option("--json", "as_json", is_flag=True, help="Print JSON instead of lines for a shell.")
@cluster_options
def credentials(
    file: Path,
    role: str | None,
    parameters: tuple[str, ...],
    context: tuple[str, ...],
    principal: str | None,
    account: str | None,
    as_json: bool,
    url: str,
    token: str | None,
) -> None:
    """Print a new access key whose requests are judged by a policy.

    FILE is a policy, or a template of CloudFormation, SAM, CDK or Serverless. The key ends when the cluster is reset or stopped.
    To use it in this shell: eval "$(trinamo credentials FILE)".
    """
    from trinamo.templates.policy_files import describe_principal

    values: dict[str, list[str]] = {}
    for pair in context:
        key, equals, value = pair.partition("=")
        if not equals:
            raise click.BadParameter(f"{pair!r} is not KEY=VALUE", param_hint="--context")
        values.setdefault(key, []).extend([value] if value else [])
    try:
        described = describe_principal(
            file,
            role=role,
            parameters=assignments("--parameter", parameters),
            context=values,
            principal=principal,
            account=account,
        )
    except ValueError as error:
        raise click.ClickException(str(error)) from None
    issued = control_request(url, token, "POST", "credentials", described)
    if as_json:
        click.echo(json.dumps(issued))
        return
    key, secret = (shlex.quote(issued[name]) for name in ("AccessKeyId", "SecretAccessKey"))
    click.echo(f"export AWS_ACCESS_KEY_ID={key} AWS_SECRET_ACCESS_KEY={secret}\nunset AWS_SESSION_TOKEN")

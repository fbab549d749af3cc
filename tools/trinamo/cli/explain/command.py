"""The command `trinamo explain`."""

import tomllib
from difflib import get_close_matches
from importlib import resources

import click

from trinamo.bugs.findings.names import event_names
from trinamo.cli.common.examples import examples


@click.command(
    epilog=examples("trinamo explain race", "trinamo explain transact.py", "trinamo explain transact.mjs")
)
@click.argument("topic", required=False)
def explain(topic: str | None) -> None:
    """Print a rule with all its fixes, or the code of a helper that a fix uses.

    TOPIC is the name in brackets in a finding, or the helper transact.py or transact.mjs. Without TOPIC, list all topics.
    """
    manual = tomllib.loads(resources.files(__package__).joinpath("topics.toml").read_text(encoding="utf-8"))
    if topic is None:
        click.echo(manual["index"], nl=False)
        return
    topics = manual["topics"]
    spellings = [topic], [f"{topic}.py"], event_names(topic), [topic.replace("_", "-")]
    names = next((each for each in spellings if each[0] in topics), None)
    if names is None:
        near = get_close_matches(topic, topics, 1)
        hint = f"Did you mean {near[0]!r}?" if near else "'trinamo explain' lists them."
        raise click.UsageError(f"No such rule or helper {topic!r}. {hint}")
    click.echo("\n".join(topics[name] for name in names), nl=False)

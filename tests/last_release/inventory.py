"""Checks that no test of the release was dropped, and that each entry of `release.toml` still names a test."""

from last_release.plugin import covers


def part_of(release, path):
    folders = {part["folder"]: name for name, part in release["parts"].items()}
    matching = [each for each in folders if path.removeprefix("tests/").startswith(f"{each}/")]
    return folders[max(matching, key=len)] if matching else None


def problems(release, parts, collected):
    """Yield a line for each problem. A part may grow, because some tests have a case for each command."""
    for name in parts:
        found, wanted = (
            sum(part_of(release, each) == name for each in collected),
            release["parts"][name]["tests"],
        )
        if found < wanted:
            yield f"the part {name} has {wanted} tests, but only {found} were collected"
    for difference in release.get("differences", []):
        test = difference["test"]
        if not (difference.get("reason") and difference.get("fails_with")):
            yield f"the difference {test} needs reason and fails_with"
        if part_of(release, test) in (*parts, None) and not any(
            covers(difference, each) for each in collected
        ):
            yield f"stale difference: there is no test {test}"

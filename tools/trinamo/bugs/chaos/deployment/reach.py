"""Says how far the check against the deployment has reached, and what would check more.

The audit fills a `Reach` while it checks requests. The summary prints its `lines`: how many request sites were
checked, and the one *remedy* that would check the most of the others.

If the project has no template, the summary mentions the check only with pytest's `-v`, or if the user has chosen only
its rules.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

import attrs

from trinamo.base.text import printable
from trinamo.bugs.findings.text import LISTED_MAX, counted

ANY_SETTING: Final = "dynamodb_deployment or --deployment"
CALL_HANDLERS: Final = "call the functions' handlers in tests"
RESOLVE_ROLE: Final = "resolve the role of "
ASSUMES_ROLE: Final = "it can assume another role"
_NAME_MOCKED_TABLE: Final = "give mocked requests a TableName"
_IF_DEPLOYED: Final = "if you deploy with SAM, CloudFormation, CDK, Serverless or Terraform"
_UNCOUNTED: Final = "that chaos does not count, such as those that only fixtures or repeats reach"
_NO_TEMPLATE: Final = "no usable infrastructure template was found"
_MOCKED: Final = " (mocked)"


@attrs.define
class Reach:
    """It holds only text, so that of several processes can be merged. Sites have the names of `Coverage`."""

    subject: str = ""
    """What requests are checked against: "a role", or "a table" without missing_permission. Empty if the summary omits the check."""
    templates: set[str] = attrs.Factory(set)
    unresolved: set[str] = attrs.Factory(set)
    """The parts of the templates that could not be used, each with its reason."""
    unbuilt: set[str] = attrs.Factory(set)
    """The commands that would write further templates."""
    deployed: set[str] = attrs.Factory(set)
    """The sites in the code of a template's function. Further templates would not check them."""
    checked: set[str] = attrs.Factory(set)
    of_handlers: set[str] = attrs.Factory(set)
    """The sites that were checked against the role of a handler on their stack. Only these get confirmed findings."""
    remedies: dict[str, str] = attrs.Factory(dict)
    """What would check each other site."""
    setting: str = attrs.field(default=ANY_SETTING, eq=False)
    """How the user of this process names templates. It is not merged."""

    @property
    def name_templates(self) -> str:
        return f"name the templates with {self.setting}"

    def tree(self) -> dict[str, Any]:
        fields = attrs.asdict(self, recurse=False)
        del fields["setting"]
        return {name: sorted(each) if isinstance(each, set) else each for name, each in fields.items()}

    def merge(self, tree: Mapping[str, Any]) -> None:
        self.subject = tree["subject"] or self.subject
        for name in tree.keys() - {"subject"}:
            getattr(self, name).update(tree[name])

    def remarks(self, other_sites: Collection[str]) -> Iterator[str]:
        """Yield what a short summary says instead of `lines`."""
        sites = {each.removesuffix(_MOCKED) for each in other_sites} | self.remedies.keys()
        if self.subject and not self.templates:
            yield _NO_TEMPLATE
        elif self.subject and (unchecked := sites - self.checked):
            yield f"did not check {counted(len(unchecked), 'site')} against the deployment"
        elif self.subject and self.unresolved:
            yield f"skipped {counted(len(self.unresolved), 'part')} of the deployment"

    def lines(self, other_sites: Collection[str]) -> Iterator[str]:
        """Yield at most four lines. `other_sites` are those of chaos, of which the check may not have seen all."""
        if not self.subject:
            return
        # Chaos marks the name of a mocked site with a suffix, which the audit's names lack.
        mocked = {each.removesuffix(_MOCKED) for each in other_sites if each.endswith(_MOCKED)}
        of_chaos = {each.removesuffix(_MOCKED) for each in other_sites}
        sites = of_chaos | self.checked | self.remedies.keys()
        text = (
            f"checked {len(self.checked):,} of {counted(len(sites), 'request site')} against {self.subject}"
        )
        if not self.templates:
            text += f", because {_NO_TEMPLATE}"
        else:
            text += f" in {_first(self.templates, 3)}"
        if self._lacks_handlers:
            text += f", {len(self.of_handlers):,} of them with a handler's own role"
        yield printable(f"  deployment: {text}")
        parts = [f"skipped {_first(self.unresolved, 1)}"] if self.unresolved else []
        assuming = self._assuming_roles()
        if remedy := self._remedy(sites - self.checked - assuming.keys(), mocked):
            has_met_template = self.templates or self.unresolved or self.unbuilt
            parts.append(f"{'to check more' if has_met_template else _IF_DEPLOYED}, {remedy}")
        if parts:
            yield printable(f"    {'; '.join(parts)}")
        if roles := {role for names in assuming.values() for role in names.split(", ")}:
            yield printable(f"    did not check the role of {_first(roles, LISTED_MAX)}: {ASSUMES_ROLE}")
        if further := sites - of_chaos:
            yield f"    the total includes {counted(len(further), 'site')} {_UNCOUNTED}"

    def _assuming_roles(self) -> dict[str, str]:
        """Return the roles of each site that is unchecked because of AssumeRole. The user cannot resolve such a role."""
        suffix = f" ({ASSUMES_ROLE})"
        return {
            site: remedy.removeprefix(RESOLVE_ROLE).removesuffix(suffix)
            for site, remedy in self.remedies.items()
            if remedy.endswith(suffix) and site not in self.checked
        }

    @property
    def _lacks_handlers(self) -> bool:
        return self.subject == "a role" and self.of_handlers != self.checked

    def _remedy(self, unchecked: set[str], mocked: set[str]) -> str | None:
        """Return the one step that helps the most sites."""
        # Building further templates helps if there is none yet, or if an unchecked site belongs to no known function.
        if self.unbuilt and (unchecked - self.deployed or not self.templates):
            return min(self.unbuilt, key=lambda command: (command.count("/"), command))  # the outermost app
        if not self.templates:
            return self.name_templates
        # The audit never sees a mocked request without a table's name, so such a site has no remedy of its own.
        known = dict.fromkeys(mocked, _NAME_MOCKED_TABLE) | self.remedies
        counts = Counter(known[each] for each in sorted(unchecked) if known.get(each))
        if counts:
            return counts.most_common(1)[0][0]
        return CALL_HANDLERS if self._lacks_handlers else None


def _first(names: set[str], count: int) -> str:
    """List the first `count` names, and count the others.

    Whole templates come before their parts ("a part of ..."), and those before handlers and roles ("the ...").
    """
    ordered = sorted(names, key=lambda name: (name.startswith("the "), name.startswith("a part of "), name))
    more = f" and {len(names) - count} more" if len(names) > count else ""
    return ", ".join(ordered[:count]) + more

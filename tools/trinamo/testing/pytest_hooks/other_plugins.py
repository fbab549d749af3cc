"""Keeps the fixtures of other plugins, such as `dynamodb` of pytest-dynamodb, from being replaced by ours.

Of two plugins with the same fixture, pytest takes the one that it has loaded last. That order is arbitrary.
"""

from types import ModuleType

import pytest

from trinamo.testing.patches.pytest import fixtures_of_plugin
from trinamo.testing.pytest_hooks.detection import FIXTURES, Project


class OtherPlugins:
    """The fixtures of other plugins that have the same names as ours. `own` is our plugin."""

    def __init__(self, config: pytest.Config, own: object) -> None:
        self._config = config
        self.fixtures: set[str] = set()
        """The names of our fixtures that another plugin has too."""
        self._replaced: dict[str, object] = {}
        """The fixtures that ours have replaced, by name. If a plugin after ours has the name too, its fixture wins anyway."""
        is_before_ours = True
        for _, plugin in config.pluginmanager.list_name_plugin():
            if plugin is own:
                is_before_ours = False
                continue
            for name, fixture in fixtures_of_plugin(plugin).items():
                if name in FIXTURES:
                    self.fixtures.add(name)
                    # The list is in the order of loading, so this plugin's fixture overrides any earlier one.
                    self._replaced.pop(name, None)
                    self._replaced |= {name: fixture} if is_before_ours else {}

    def restore_fixtures(self, project: Project, *, uses_trinamo: bool) -> None:
        """Define the replaced fixtures again, after ours, unless the project means ours."""
        restored = {
            name: fixture
            for name, fixture in self._replaced.items()
            if not (
                project.wants_our_client(uses_trinamo=uses_trinamo) if name == "dynamodb" else uses_trinamo
            )
        }
        if restored:
            # pytest reads the fixtures of each plugin that is registered, so a new module with these fixtures overrides ours.
            holder = ModuleType("trinamo_restored_fixtures")
            vars(holder).update(restored)
            self._config.pluginmanager.register(holder, "trinamo-restored-fixtures")

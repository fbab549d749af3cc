"""Lets botocore's sessions share the models that they read from JSON files.

moto gives each test a new session, and reading the models again takes longer than most tests. Only the models that ship with the
SDK are shared, because a test may change other files.
"""

import functools
import os
from typing import Any, Final

from trinamo.testing.patches.botocore import share_loader_caches
from trinamo.testing.patches.import_hooks import when_imported

_SDK_FOLDERS: Final = tuple(os.sep.join(("", name, "data")) for name in ("botocore", "boto3"))


@functools.cache
def share_models() -> None:
    when_imported("botocore.loaders", _share_caches)


def _share_caches(module: Any) -> None:
    caches: dict[tuple[str, ...], dict[Any, Any]] = {}

    def cache_of(loader: Any) -> Any:
        """The choice is kept, because a later test may have mocked the file system."""
        chosen = vars(loader).setdefault("_trinamo_caches", {})
        settings = type(loader.file_loader), *dict.fromkeys(loader.search_paths), *loader.extras_types
        if settings not in chosen:
            chosen[settings] = choose_cache(loader)
        return chosen[settings]

    def choose_cache(loader: Any) -> Any:
        folders = dict.fromkeys(map(str, filter(os.path.isdir, loader.search_paths)))
        is_standard = type(loader) is module.Loader and type(loader.file_loader) is module.JSONFileLoader
        if is_standard and all(folder.endswith(_SDK_FOLDERS) for folder in folders):
            return caches.setdefault((*folders, *loader.extras_types), {})
        return None

    share_loader_caches(module.Loader, cache_of)

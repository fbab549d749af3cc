"""The TLS contexts of a process. Clients share them, because loading the root certificates takes 20 ms."""

import functools
import os
import ssl
from collections.abc import Hashable
from typing import Final

_CONTEXTS_MAX: Final = 8
_VARIABLES: Final = ("SSL_CERT_FILE", "SSL_CERT_DIR", "SSLKEYLOGFILE")  # a new context reads these


def tls_context(ca_bundle: str | None = None) -> ssl.SSLContext:
    """Return the context that trusts a CA bundle, or the system's certificates. Do not change it. Raises `OSError`.

    The certificates are loaded again if their file has changed.
    """
    if ca_bundle:
        path = os.path.expanduser(ca_bundle)
        if os.path.isdir(path):  # OpenSSL reads a directory on demand, so there is no work to share
            return ssl.create_default_context(capath=path)
        return _load(path, _state_of(path))
    system = ssl.get_default_verify_paths()
    return _load(None, _state_of(system.cafile, system.capath))


@functools.lru_cache(maxsize=_CONTEXTS_MAX)
def _load(file: str | None, _state: Hashable) -> ssl.SSLContext:
    return ssl.create_default_context(cafile=file)


def _state_of(*paths: str | None) -> Hashable:
    """Return a value that changes if a new context for these paths would differ."""
    files = [os.stat(path) for path in paths if path]
    versions = tuple((file.st_ino, file.st_size, file.st_mtime_ns, file.st_ctime_ns) for file in files)
    factories = ssl.SSLContext, ssl.create_default_context  # truststore and users' tests replace them
    return versions, factories, tuple(map(os.environ.get, _VARIABLES))

"""With `--auth`, gives a handler whose role is known a copy of the default key, by which the server knows that role."""

import attrs

from trinamo.gateway.http.keyring import Keyring, PrincipalSecret
from trinamo.gateway.http.sigv4 import Credentials
from trinamo.permissions.principals import Principal, root_of
from trinamo.server.config import Config
from trinamo.server.launch.child_environment import default_key
from trinamo.world import system_random


def with_handler_keys(config: Config) -> Config:
    """Return the configuration with these keys, and with handlers that use them."""
    if config.auth is None or config.upstream is not None:  # then no table's policy applies to a plain key
        return config
    keys, triggers, random = dict(config.auth), list(config.triggers), system_random()
    for at, spec in enumerate(triggers):
        if spec.handler is None or spec.handler.role is None:
            continue
        key = f"TRINAMOHANDLER{at:06}"
        principal = attrs.evolve(_default_principal(config.auth), function_role=spec.handler.role)
        keys[key] = PrincipalSecret(random.randbytes(20).hex(), principal=principal)
        triggers[at] = attrs.evolve(spec, handler=attrs.evolve(spec.handler, own_key=key))
    return attrs.evolve(config, auth=keys, triggers=tuple(triggers))


def _default_principal(auth: Credentials) -> Principal:
    key, keyring = default_key(auth), Keyring()
    keyring.add(auth)
    return keyring.secrets[key].principal if key in keyring.secrets else root_of(keyring.accounts[key])

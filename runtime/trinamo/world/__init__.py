"""The World of a node: clock, network, storage, randomness.

It may import `base` and `wire`.
"""

from trinamo.world.clock import Clock, move_on_at
from trinamo.world.failpoints import NO_FAILPOINTS, Crashed, Failpoints
from trinamo.world.handshake import new_secret
from trinamo.world.memory import CHANNEL_FRAMES_MAX, MemoryChannel, MemoryHub, MemoryNetwork
from trinamo.world.network import Channel, Network
from trinamo.world.network_faults import NetworkFaults, NoNetworkFaults
from trinamo.world.random import Random
from trinamo.world.storage import Batch, Durability, Engine, Family, Reader, Snapshot, Storage
from trinamo.world.system import SystemClock, seeded_random, system_random
from trinamo.world.tcp import Address, TcpChannel, TcpNetwork, TcpPort, format_address, parse_address
from trinamo.world.timeline import SharedTimeline, Timeline
from trinamo.world.tls import Tls, read_tls
from trinamo.world.world import World

__all__ = [
    "CHANNEL_FRAMES_MAX",
    "NO_FAILPOINTS",
    "Address",
    "Batch",
    "Channel",
    "Clock",
    "Crashed",
    "Durability",
    "Engine",
    "Failpoints",
    "Family",
    "MemoryChannel",
    "MemoryHub",
    "MemoryNetwork",
    "Network",
    "NetworkFaults",
    "NoNetworkFaults",
    "Random",
    "Reader",
    "SharedTimeline",
    "Snapshot",
    "Storage",
    "SystemClock",
    "TcpChannel",
    "TcpNetwork",
    "TcpPort",
    "Timeline",
    "Tls",
    "World",
    "format_address",
    "move_on_at",
    "new_secret",
    "parse_address",
    "read_tls",
    "seeded_random",
    "system_random",
]

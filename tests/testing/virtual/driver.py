"""The smallest driver of a virtual world."""

from trinamo.testing.simulation.virtual import VirtualWorld

WALL = 2_000_000_000.0


def drive(world, until=float("inf")):
    world.run_ready()
    while (deadline := world.next_deadline()) is not None and deadline <= until:
        world.advance_to(deadline)
        world.run_ready()


def together(*functions, seed=1, **limits):
    """Run callers named A, B, … until nothing can happen, and return their results."""
    with VirtualWorld(seed, WALL, **limits) as world:
        strands = [world.spawn(chr(ord("A") + index), each) for index, each in enumerate(functions)]
        drive(world, until=100_000)
        for strand in strands:
            if strand.error is not None:
                raise strand.error
            assert strand.is_done, world.describe_blocked()
        assert world.thread_errors == []
    return [each.result for each in strands]


def alone(function, **options):
    return together(function, **options)[0]

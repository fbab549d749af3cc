"""`python -m trinamo.selfcheck.simulator`: the command by itself."""

from trinamo.selfcheck.simulator.command import sim

if __name__ == "__main__":
    sim()

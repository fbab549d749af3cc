"""The fuzzers by their names."""

from random import Random

from fuzzers import cloudformation, csv_files, export_lines, hcl, policies

FUZZERS = {
    "hcl": hcl.check,
    "cloudformation": cloudformation.check,
    "policies": policies.check,
    "csv": csv_files.check,
    "export-lines": export_lines.check,
}


def run_seed(name, seed, directory):
    """Try one input. Return "exact" if its result was predicted, and otherwise "accepted" or "rejected"."""
    return FUZZERS[name](Random(seed), directory)

"""The protocol, the order of checks, errors and injected faults."""

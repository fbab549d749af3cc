"""Items, batches and transactions."""

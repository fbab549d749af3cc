"""Backups, PITR, snapshots, exports, imports and bulk puts."""

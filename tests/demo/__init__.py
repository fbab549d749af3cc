"""Tests of `trinamo dev --demo`. The one in a browser is in `console`."""

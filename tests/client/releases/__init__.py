"""The items that earlier releases of the client stored, with their classes and their recorder."""

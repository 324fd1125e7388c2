"""The tests that all client libraries share. sdk/DESIGN.md says how they work."""

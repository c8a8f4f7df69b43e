"""What the suite `conformance` is made of. tests/interop/README.md describes the language of its cases."""

"""The parts of .ci/tests."""

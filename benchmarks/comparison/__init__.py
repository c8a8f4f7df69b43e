"""What the benchmarks share."""

import sys
from pathlib import Path

# The servers and applications are those of tests/lab.
sys.path.append(str(Path(__file__).resolve().parents[2] / "tests"))

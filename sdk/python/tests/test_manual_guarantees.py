"""The example in docs/guarantees.md runs against a real cluster."""

import re
import sys

from .conftest import REPOSITORY


def test_compare_and_set_prints_what_the_page_shows(cluster, agent):
    page = (REPOSITORY / "docs/guarantees.md").read_text(encoding="utf-8")
    program, output = re.findall(r"(?ms)^```\w+\n(.*?)^```$", page)
    done = cluster.run(agent, sys.executable, "-c", program)
    assert (done.returncode, done.stdout) == (0, output), done.stderr

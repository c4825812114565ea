"""The commands that a WRONG_CLASS refusal recommends work. release_readme.py follows those for hexrd's CA."""

from __future__ import annotations

import re

from hexr.testing import DevCluster


def remedies(refusal: str) -> list[list[str]]:
    """For each ID that a refusal suggests, its quoted commands with the placeholders filled in."""
    (forms,) = re.findall(r"ID of the form (.*?)\. ", refusal)
    ids = forms.replace("TENANT", "remedy").replace("AGENT", "bot").replace("NAME", "me").split(" or ")
    return [re.findall(r"`(.*?)`", refusal.replace("ID", one).replace("DIR", "as" + one.replace("/", "-"))) for one in ids]


def test_the_remedy_in_a_dev_cluster(cluster: DevCluster) -> None:
    put = [cluster.program, "put", "K", "--agent", "remedy/bot", "--file", __file__]
    refusal = cluster.run("/hexr/operator/dev", *put).stderr

    as_agent, as_provisioner = remedies(refusal)

    for *_, prefix in (as_agent, as_provisioner):
        done = cluster.run("/hexr/operator/dev", cluster.program, *prefix.split()[1:], *put)
        assert done.returncode == 0, done.stderr

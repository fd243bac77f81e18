# SPDX-License-Identifier: Apache-2.0
"""Kills the leader while a dashboard page watches the cluster."""

import time

from playwright.sync_api import expect as playwright_expect


def wait_healthy(page, leader):
    page.get_by_role("heading", name=f"Member {leader.id} is the leader").wait_for()
    page.get_by_text("All members are up to date.").wait_for()


def take_over(cluster, page, member):
    """Kills a member while it leads; the seconds until the page says that, and who leads now."""
    cluster.start().wait_caught_up()
    if cluster.leader() is not member:
        with member.connect() as connection:
            connection.call("KV.MOVELEADER", member.id)
    wait_healthy(page, member)
    # The page notes the time itself: to ask it takes long on a busy machine.
    page.evaluate(
        """id => {
        const verdict = document.getElementById('verdict')
        window.told = new Promise(resolve => new MutationObserver(() => {
            if (verdict.textContent.includes(`Member ${id} is down`)) resolve(Date.now())
        }).observe(verdict, {subtree: true, childList: true}))
    }""",
        member.id,
    )
    start = time.time()
    member.kill()
    page.get_by_role("heading", name=f"Member {member.id} is down").wait_for(timeout=10_000)
    playwright_expect(page.locator("#verdict")).to_contain_text(
        f"Member {cluster.leader().id} is the leader"
    )
    return page.evaluate("told") / 1000 - start

"""The pages Cluster, Requests and Streams in a real browser, and what holds for all pages."""

import re

import pytest

from cli.admin.test_blocked_triggers import TEMPLATE
from console.browser import Browser
from console.calls import PROGRAM, make_table, put
from dynamodb.support.server import Server, serving
from trinamo.console.pages import ASSETS

pytestmark = pytest.mark.slow

TABLE = "orders"
HAS_FOCUS = "return document.activeElement.textContent.startsWith(arguments[0])"
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}
RETRIES_NOTHING = TEMPLATE.replace("BatchSize: 3", "MaximumRetryAttempts: 0")


@pytest.fixture(autouse=True)
def _table(browser: Browser, server: Server) -> None:
    server.change("reset")
    browser.open(f"{server.url}/#/cluster")  # the page Tables would open the table whenever it finds it
    make_table(browser, TABLE, **STREAM)


def test_the_cluster_page_says_if_transactions_conflict(browser: Browser) -> None:
    browser.wait_for("Clock")
    assert "--transaction-conflicts" not in browser.script("return document.body.innerText")
    with serving("--transaction-conflicts") as other:
        browser.open(f"{other.url}/#/cluster")
        browser.wait_for("With --transaction-conflicts")
        browser.open("about:blank")  # the page would poll a server that has stopped


def test_nodes_are_isolated_and_restarted_and_partitions_split(browser: Browser, server: Server) -> None:
    for id_ in "abcdef":
        put(browser, TABLE, id_)
    browser.click("Cluster")
    browser.click("Crash")
    browser.wait_until(HAS_FOCUS, "Restart")
    browser.script("const button = document.activeElement; button.click(); button.click()")
    browser.wait_for("3 of 3 nodes")
    browser.click("Isolate")
    browser.wait_for("isolated")
    assert browser.script("return document.querySelectorAll('.notice.error').length") == 0
    browser.click("Reconnect")
    browser.wait_until("return !document.body.innerText.includes('isolated')")
    assert browser.script("return document.querySelectorAll('.replica').length") == 3
    browser.click("Split")
    browser.wait_for("2 partitions")
    browser.wait_until("return document.querySelectorAll('.replica').length === 6")
    browser.wait_until("return document.querySelectorAll('.replica.leads').length === 2")  # after an election


def test_a_lost_majority_is_explained_and_the_focus_stays(browser: Browser) -> None:
    browser.click("Crash")
    browser.wait_until(HAS_FOCUS, "Restart")
    browser.click("Crash")
    browser.wait_for("acknowledged writes are kept. Restart n1 and n2.")
    assert browser.script(HAS_FOCUS, "Restart")
    browser.click("Tables")
    browser.wait_for("Requests fail without a leader.")
    browser.click("Cluster")
    browser.click("Restart")
    browser.wait_until(HAS_FOCUS, "Crash")
    browser.wait_until("return !document.body.innerText.includes('majority')")
    browser.click("Restart")
    browser.wait_for("3 of 3 nodes")


def test_a_node_is_crashed_at_a_chosen_step(browser: Browser, server: Server) -> None:
    for id_ in "abcdef":
        put(browser, TABLE, id_)
    browser.wait_for(f"Throttle {TABLE}")
    browser.click("Crash at a step…")
    assert browser.script("return document.querySelectorAll('dialog option').length") == 4
    browser.choose("Step", "split_sealed")
    browser.click("Start")
    browser.wait_for("step split_sealed\nNeeds a split")
    browser.wait_until(HAS_FOCUS, "Crash at a step…")
    browser.click("Split")
    browser.wait_for("2 of 3 nodes")
    [down] = [node["id"] for node in server.view("cluster")["nodes"] if not node["alive"]]
    browser.wait_for(f"Crashed {down}.")
    browser.wait_for("was split")
    browser.click("End")
    browser.wait_until(HAS_FOCUS, "FaultsNone.")
    browser.click("Restart")
    browser.wait_for("3 of 3 nodes")


def test_the_ring_tells_the_term_of_a_replica_and_how_far_it_lags(browser: Browser) -> None:
    titles = browser.script(
        """
        const { ring } = await import("/console/ring.js");
        const replica = (node, applied) => ({ node, applied, commit: applied, role: "follower", term: 4 });
        const replicas = [replica("n1", 100), replica("n2", 99), replica("n3", 40)];
        const nodes = replicas.map(({ node }) => ({ id: node, alive: true }));
        const partition = { id: 7, range: ["", ""], leader: "n1", replicas };
        return [...ring(nodes, [partition], "orders", new Map()).querySelectorAll(".replica title")].map((title) => title.textContent);
        """
    )
    assert titles == [
        "partition 7 on n1: leader, term 4",
        "partition 7 on n2: follower, term 4",
        "partition 7 on n3: follower, term 4, 60 entries behind",
    ]


def test_the_clock_is_advanced(browser: Browser, server: Server) -> None:
    browser.click("Cluster")
    browser.click("+1 day")
    browser.wait_for("24 hours ahead")
    browser.click("Advance…")
    browser.write("By", "2d")
    browser.press("By")
    browser.wait_for("3 days ahead")
    assert server.view("clock") == {"offset_s": 3 * 86_400.0}


def test_the_form_of_a_fault_has_the_fields_of_its_kind(browser: Browser, server: Server) -> None:
    browser.click("Cluster")
    browser.click("Other fault…")
    browser.write("Operation", "PutItem")
    browser.choose("Fault", "Let GSIs lag")
    assert browser.script("return document.querySelector('dialog input').value") == ""
    browser.write("Milliseconds", "70")
    browser.click("Start")
    browser.wait_for("lag_ms 70")
    assert [(fault["verb"], fault["lag_ms"]) for fault in server.view("faults")["faults"]] == [
        ("index_lag", 70)
    ]


def test_requests_are_filtered_and_plotted(browser: Browser) -> None:
    """The server is a new one, so that its log has only these requests."""
    with serving() as server:
        browser.open(f"{server.url}/#/requests")
        make_table(browser, TABLE)
        browser.script(
            PROGRAM
            + """
            await call("PutItem", { TableName: "orders", Item: { id: { S: "a" } }, ReturnConsumedCapacity: "TOTAL" });
            await call("GetItem", { TableName: "orders", Key: { id: { S: "a" } } });
            await call("GetItem", { TableName: "missing", Key: { id: { S: "a" } } }).catch(() => null);
            """
        )
        rows = (
            "return [...document.querySelectorAll('.row')].map((row) => row.innerText.split('\\n')[1]).join()"
        )
        browser.wait_until(f"{rows} === 'GetItem,GetItem,PutItem,CreateTable'")
        browser.wait_until("return document.querySelector('rect.ok') && document.querySelector('rect.error')")
        browser.write("Filter", "getitem orders")
        browser.wait_for("1 of the last 4")
        browser.write("Filter", " ")
        browser.click("Only errors")
        browser.wait_for("1 of the last 4")
        browser.wait_for("ResourceNotFoundException")


def test_changes_have_both_images_and_triggers_their_last_error(browser: Browser, tmp_path) -> None:
    (tmp_path / "paid.py").write_text("def notify(event, context):\n    raise OSError('<b>no mail</b>')\n")
    with serving("--trigger", f"{TABLE}={tmp_path}/paid.notify") as server:
        browser.open(f"{server.url}/#/cluster")
        make_table(browser, TABLE, **STREAM)
        put(browser, TABLE, "a", status={"S": "open"})
        put(browser, TABLE, "a", status={"S": "paid"})
        browser.click("Streams")
        browser.wait_for("2 changes")
        browser.script("document.querySelector('.row .line').click()")  # the newest
        browser.wait_until("return document.querySelector('.images .changed')")
        changed = browser.script("return document.querySelector('.images .changed').innerText")
        assert changed.split() == ["status", "open", "paid"]
        browser.wait_until("return document.querySelector('.triggers .problem')?.innerText")
        shown = browser.script("return document.querySelector('.triggers').innerText")
        assert all(each in shown for each in ("Failed", "paid.notify in /", "OSError: <b>no mail</b>"))


def test_a_discarded_record_has_its_key_error_and_images(browser: Browser, tmp_path) -> None:
    (tmp_path / "totals.py").write_text("def handler(event, context):\n    raise OSError('<b>no mail</b>')\n")
    (tmp_path / "template.yaml").write_text(RETRIES_NOTHING)
    with serving(
        "--init", f"{tmp_path}/template.yaml", "--function", "Totals", "--region", "us-east-1"
    ) as server:
        browser.open(f"{server.url}/#/streams/{TABLE}")
        put(browser, TABLE, "o1", status={"S": "<i>open</i>"})
        browser.wait_for("orders-Totals has discarded 1 record.")
        browser.script("document.querySelector('.discarded summary').click()")
        browser.wait_until("return document.querySelector('.discarded .images')")
        shown = browser.script("return document.querySelector('.discarded').innerText")
        assert all(each in shown for each in ("o1", "OSError: <b>no mail</b>", "<i>open</i>"))


def test_pages_only_read_until_something_is_clicked(browser: Browser) -> None:
    browser.script(
        """
        const { fetch } = window;
        window.sent = [];
        window.fetch = (url, options) => {
            const operation = options.headers["x-amz-target"]?.split(".")[1];
            window.sent.push(operation ?? `${options.method} ${url}`);
            return fetch(url, options);
        };
        """
    )
    for page, request, times in (  # a second request shows that the page has refreshed
        ("tables/orders/items", "Scan", 1),
        ("tables/orders/details", "ListTables", 2),
        ("requests", r"GET /_trinamo/requests\?after=\d{1,9}", 2),
        ("streams/orders", "ListStreams", 2),
        ("cluster", "GET /_trinamo/faults", 2),
    ):
        before = browser.script("location.hash = `#/${arguments[0]}`; return window.sent.length", page)
        browser.wait_until(
            "const [before, request, times] = arguments;"
            "return window.sent.slice(before).filter((each) => each.match(`^${request}$`)).length >= times",
            before,
            request,
            times,
        )
    sent = browser.script("return window.sent")
    assert "DescribeTable" in sent
    assert [each for each in sent if not re.match(r"GET |Get|List|Describe|Scan$", each)] == []


@pytest.mark.parametrize("page", ["tables", "streams"])
def test_a_page_that_was_left_does_not_open_its_first_table(browser: Browser, page: str) -> None:
    shown = browser.script(
        """
        const { fetch } = window;
        const task = () => new Promise((resolve) => setTimeout(resolve));
        const opened = (hash) => new Promise((resolve) => {
            addEventListener("hashchange", resolve, { once: true });
            location.hash = hash;
        });
        const left = Promise.withResolvers();
        const answers = [];
        window.fetch = (url, options) => {
            const answer = fetch(url, options).then(async (response) => {
                const text = await response.text();
                await left.promise;
                return Object.assign(response, { text: async () => text });
            });
            answers.push(answer);
            return answer;
        };
        await opened(`#/${arguments[0]}`);
        location.hash = "#/requests"; // as a click does; the page is replaced later
        left.resolve();
        await Promise.all(answers);
        await task();
        return location.hash;
        """,
        page,
    )
    assert shown == "#/requests"


def test_all_pages_fit_into_700_pixels(browser: Browser) -> None:
    # Cluster keeps a row free below them, so that an alert moves no button.
    height_of_controls = """
        const header = document.getElementById("top"), { top, bottom } = header.getBoundingClientRect();
        return (header.querySelector(".calm")?.getBoundingClientRect().top ?? bottom) - top;
        """
    put(browser, TABLE, "a")  # a grid without rows hides its columns
    browser.resize(700, 900)
    try:
        for page in ("Tables", "Requests", "Streams", "Cluster"):
            browser.click(page)
            browser.wait_until("return document.querySelector('main').innerText.includes('orders')")
            browser.wait_until("return document.querySelector('.row, .replica')")
            assert browser.script(height_of_controls) < 50, page
            too_wide = """
                const wide = (element) => element.scrollWidth > element.clientWidth;
                return [...document.querySelectorAll("html, .grid, .cluster, .bar, .find")].filter(wide).map((each) => each.className);
                """
            assert browser.script(too_wide) == [], page
        for width in (1_001, 1_191):  # the narrowest windows with each wider form of the header
            browser.resize(width, 900)
            assert browser.script(height_of_controls) < 50, width
    finally:
        browser.resize(1200, 900)


def test_texts_can_be_read_in_light_and_in_dark() -> None:
    """WCAG 2.2, 1.4.3: the contrast to the background is at least 4.5."""
    styles = (ASSETS / "style.css").read_text()
    light, dark = (
        dict(re.findall(r"--(\w[\w-]*): (#\w+);", block))
        for block in re.findall(r":root \{.*?\n *\}", styles, re.DOTALL)
    )
    for colors in (light, dark):
        for text in ("text", "faint", "accent", "danger", "good", "warn"):
            for back in ("back", "panel", "raised"):
                assert contrast(colors[text], colors[back]) >= 4.5, f"{text} {colors[text]} on {colors[back]}"
        for text in ("text", "faint", "accent"):  # in the chosen row
            assert contrast(colors[text], colors["accent-back"]) >= 4.5, f"{text} {colors[text]}"


def contrast(one: str, other: str) -> float:
    """Return the contrast ratio of two colors, as WCAG defines it."""
    brighter, darker = sorted(map(luminance, (one, other)), reverse=True)
    return (brighter + 0.05) / (darker + 0.05)


def luminance(color: str) -> float:
    digits = color[1:] if len(color) == 7 else "".join(2 * digit for digit in color[1:])
    channels = [int(digits[at : at + 2], 16) / 255 for at in (0, 2, 4)]
    linear = [each / 12.92 if each <= 0.04045 else ((each + 0.055) / 1.055) ** 2.4 for each in channels]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]

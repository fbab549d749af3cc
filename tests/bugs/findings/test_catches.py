"""A hidden error is one bug, at the handler that hides it."""

import textwrap

import pytest

from trinamo.bugs.findings.baseline import Baseline
from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.findings.text import lines_of
from trinamo.bugs.sources.report_files import new_report
from trinamo.bugs.sources.sources import Sources

PYTHON = """\
def fetch(key):
{inner}

def rate(key):
    try:
        return fetch(key)  # 2
    except KeyError:
        return None
    except {caught}:  # outer
        return 0
"""
SEND = "return table.get_item(Key=key)  # 1"


def guarded(handler, *, loop=""):
    text = f"try:\n    {SEND}\n{handler}"
    return f"{loop}\n{textwrap.indent(text, '    ')}" if loop else text


def finding_in(folder, name, text, kind="swallowed_error", marks=("1", "2")):
    """The lines that end with the marks are the stack."""
    (folder / name).write_text(text, newline="")
    numbers = {line.rpartition(" ")[2]: number for number, line in enumerate(text.splitlines(), 1)}
    lines = tuple(Sources(folder).located(Location(name, numbers[each], f"f{each}")) for each in marks)
    return Finding(kind, False, "Title", "evidence", "fix", lines=lines, request="GetItem")


def bugs_of(folder, *findings, baseline=None):
    report = new_report(baseline, folder)
    for each in findings:
        report.add(each)
    return report.new()


def named_mark(folder, finding):
    [bug] = bugs_of(folder, finding)
    return bug.line.code.rpartition(" ")[2]


@pytest.mark.parametrize(
    ("inner", "caught", "named"),
    [
        (SEND, "Exception", "outer"),
        (SEND, "(OSError, botocore.exceptions.ClientError) as error", "outer"),
        (SEND, "OutOfStock", "1"),
        (guarded("except ClientError:  # inner\n    return None"), "Exception", "inner"),
        (guarded("except:  # inner\n    pass"), "Exception", "inner"),
        (guarded("except ClientError:  # inner\n    raise Missing from None"), "Missing", "inner"),
        (guarded("except errors.ResourceNotFoundException:\n    return None"), "Exception", "outer"),
        (
            guarded("except ClientError as e:\n    if is_gone(e):\n        return None\n    raise"),
            "Exception",
            "outer",
        ),
        (guarded("except ClientError as error:\n    raise Oops() from error"), "Oops", "outer"),
        (guarded("except ClientError:\n    raise DatabaseError('down')"), "DatabaseError", "outer"),
        (guarded("except ClientError:\n    sleep(1)", loop="for _ in range(3):"), "Exception", "outer"),
        (guarded("finally:\n    log()"), "Exception", "outer"),
        (f"try:\n    cached()\nexcept Exception:\n    {SEND}", "Exception", "outer"),
        (f"with contextlib.suppress(ClientError):  # inner\n    {SEND}", "Exception", "inner"),
    ],
)
def test_python_names_the_handler_that_does_not_pass_the_error_on(tmp_path, inner, caught, named):
    text = PYTHON.format(inner=textwrap.indent(inner, "    "), caught=caught)
    assert named_mark(tmp_path, finding_in(tmp_path, "rates.py", text)) == named


@pytest.mark.parametrize(("kind", "named"), [("transaction_conflict", "inner"), ("swallowed_error", "outer")])
def test_a_handler_that_takes_every_cancellation_hides_only_conflicts(tmp_path, kind, named):
    handler = (
        'except ClientError as e:  # inner\n    if code(e) != "TransactionCanceledException":\n        raise'
    )
    text = PYTHON.format(inner=textwrap.indent(guarded(handler), "    "), caught="Exception")
    assert named_mark(tmp_path, finding_in(tmp_path, "rates.py", text, kind)) == named


SCRIPT = """\
async function fetch(key) {
  try {
    return await db.send(new GetCommand(key)); // 1
  } catch (error: unknown) { // inner
    INNER
  }
}
export const rate = async (key) => {
  OUTER
};
"""
TRY = "try {\n    return await fetch(key); // 2\n  } catch { // outer\n    return 0;\n  }"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("inner", "outer", "named"),
    [
        ("throw error;", TRY, "outer"),
        ("throw new Oops('no rate', { cause: error });", TRY, "outer"),
        ("throw new Missing();", TRY, "inner"),
        ("return undefined; // never throw", TRY, "inner"),
        (
            "throw error;",
            TRY.replace("} catch {", "}\n  catch (e)\n  {").replace("(e)", "(e) // next"),
            "next",
        ),
        ("throw error;", "return fetch(key) // 2\n    .catch(() => 0); // chain", "chain"),
        ("throw error;", "try { return await fetch(key); } catch { return 0; } // 2", "2"),
        ("throw error;", "return fetch(key).catch((e) => { throw e; }); // 2", "1"),
    ],
)
@pytest.mark.parametrize("spelling", [{}, {"\n": "\r\n", "  ": "\t"}])
def test_javascript_names_the_handler_likewise(tmp_path, inner, outer, named, spelling):
    text = SCRIPT.replace("INNER", inner).replace("OUTER", outer)
    for old, new in spelling.items():
        text = text.replace(old, new)
    assert named_mark(tmp_path, finding_in(tmp_path, "rates.ts", text)) == named


SHOP = """\
def fetch(key):
    return table.get_item(Key=key)  # fetch

def total(cart):
    try:
        price = fetch(cart)  # price
        return price + fetch("tax")  # tax
    except Exception:
        return 0

def stock(key):
    try:
        return fetch(key)  # stock
    except Exception:
        return 0

def page(cart):
    return total(cart)  # page
"""
STACKS = "fetch price", "fetch tax", "fetch tax page", "fetch stock"


def shop(folder, text=SHOP):
    return [finding_in(folder, "shop.py", text, marks=each.split()) for each in STACKS]


def test_a_handler_is_one_bug_for_all_its_requests_and_callers(tmp_path):
    total, stock = bugs_of(tmp_path, *shop(tmp_path))
    assert (total.place, stock.place) == ("shop.py:8", "shop.py:14")
    assert list(lines_of(stock))[1:5] == [
        "  code:     except Exception:",
        "  in:       fstock",
        "  through:  shop.py:13 in fstock",
        "            shop.py:2 in ffetch",
    ]


def test_a_comment_accepts_one_handler(tmp_path):
    text = SHOP.replace("    except", "    # chaos: accept swallowed_error\n    except", 1)
    assert [bug.place for bug in bugs_of(tmp_path, *shop(tmp_path, text))] == ["shop.py:15"]


@pytest.mark.parametrize(
    "clause", ["catch { // chaos: accept throttle", "catch {\n    // chaos: accept throttle"]
)
def test_a_comment_may_begin_the_block_of_a_handler(tmp_path, clause):
    text = SCRIPT.replace("INNER", "throw error;").replace("OUTER", TRY.replace("catch { // outer", clause))
    assert bugs_of(tmp_path, finding_in(tmp_path, "rates.ts", text, "throttle")) == []


def test_a_baseline_entry_covers_one_handler(tmp_path):
    _, tax, tax_of_page, stock = shop(tmp_path)
    report = new_report(None, tmp_path)
    report.add(tax)
    baseline = Baseline.parse(report.as_baseline().dump())
    assert [bug.place for bug in bugs_of(tmp_path, tax_of_page, stock, baseline=baseline)] == ["shop.py:14"]


CALL = "table.put_item(Item=key)  # 1"
LOG = "except ClientError:  # inner\n    log(key)"


def looped(header, *, before="", sent="", handler=LOG, after="", rest=""):
    """Return a module whose request is in a loop. `sent` follows the request, `after` the handler, and `rest` the loop."""
    guarded_lines = textwrap.indent(f"{CALL}\n{sent}", "    ")
    body = textwrap.indent(f"{before}\ntry:\n{guarded_lines}\n{handler}\n{after}", "    ")
    return PYTHON.format(inner=textwrap.indent(f"{header}\n{body}\n{rest}", "    "), caught="Exception")


COLLECT = "except ClientError as error:  # inner\n    failed.append(error)"
OVER_KEYS = looped("for key in keys:")


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (OVER_KEYS, "inner"),
        (looped("for index in range(len(keys)):", sent="saved += 1"), "inner"),
        (looped("for attempt in exam.attempts:"), "inner"),
        (looped("for key in keys:", before="if not key:\n    return 400"), "inner"),
        (looped("for key in keys:", sent="log('no return')", rest="raise Done"), "inner"),
        (looped("for key in keys:", handler=COLLECT, rest="return len(failed)"), "inner"),
        (looped("for key in keys:", handler=COLLECT, rest="if failed:\n    raise Partial"), "outer"),
        (looped("for pause in (1, 2, 4):", sent="return"), "outer"),
        (looped("for table in replicas:", after="else:\n    break"), "outer"),
        (looped("for _ in schedule:", sent="ok = True", after="if ok:\n    return"), "outer"),
        (looped("for _ in schedule:", before="if not left:\n    break", sent="left = rest()"), "outer"),
        (looped("while not job.is_done:"), "outer"),
    ],
)
def test_a_handler_in_a_loop_hides_the_error_unless_the_loop_retries_or_raises_it(tmp_path, text, named):
    assert named_mark(tmp_path, finding_in(tmp_path, "rates.py", text)) == named


SCRIPT_WITH_LOOP = """\
async function save(keys) {
  HEADER {
    try {
      await db.send(new PutCommand(key)); // 1
      SENT
    } catch (error) { // inner
      console.warn(error);
    }
  }
}
export const rate = async (key) => {
  OUTER
};
""".replace("OUTER", TRY)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "sent", "named"),
    [
        ("for (const key of keys)", "", "inner"),
        ("for (let i = 0; i < count; i++)", "const saved = true;", "inner"),
        ("for await (const key of keys)", "saved++;", "inner"),
        ("for (const ms of [10, 100])", "break;", "outer"),
        ("for (let i = 0; i < 3 && !saved; i++)", "saved = true;", "outer"),
    ],
)
def test_javascript_tells_a_retry_from_a_loop_over_items_likewise(tmp_path, header, sent, named):
    text = SCRIPT_WITH_LOOP.replace("HEADER", header).replace("SENT", sent)
    assert named_mark(tmp_path, finding_in(tmp_path, "rates.ts", text)) == named


BASELINE_AT_OUTER_HANDLER = """{"version": 1, "strict_levels": true, "findings": [{
  "path": "rates.py", "function": "f2", "code": "except Exception: # outer", "occurrence": 0,
  "kind": "swallowed_error", "caller": "", "level": "advice"
}]}"""


def test_a_baseline_of_version_0_16_still_hides_a_loop_by_its_outer_handler(tmp_path):
    baseline = Baseline.parse(BASELINE_AT_OUTER_HANDLER)
    assert bugs_of(tmp_path, finding_in(tmp_path, "rates.py", OVER_KEYS), baseline=baseline) == []
    without_loop = looped("if key:")
    assert len(bugs_of(tmp_path, finding_in(tmp_path, "rates.py", without_loop), baseline=baseline)) == 1


def test_a_comment_at_a_handler_that_the_finding_does_not_name_accepts_nothing(tmp_path):
    text = OVER_KEYS.replace("# outer", "# chaos: accept swallowed_error")
    assert len(bugs_of(tmp_path, finding_in(tmp_path, "rates.py", text))) == 1

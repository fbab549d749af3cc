"""Text from users' files, and text for their terminals."""


class NotText(ValueError):
    """Bytes are not text. The message says why, and does not name the file."""


def decode_text(data: bytes) -> str:
    """Return the text of a file in UTF-8, which may have a byte order mark. Raises `NotText`."""
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        raise NotText(f"{wrong_byte(error)}: save the file as UTF-8") from None


def wrong_byte(error: UnicodeDecodeError, encoding: str = "UTF-8", first_line: int = 1) -> str:
    """Return which byte is not text. The bytes that were being decoded begin in `first_line`."""
    before = error.object[: error.start].decode(encoding, "replace")
    line = first_line + (before.count("\n") or before.count("\r"))
    return f"the byte 0x{error.object[error.start]:02x} in line {line} is not {encoding}"


def printable(text: str) -> str:
    """Return `text` with control characters escaped, so that it cannot control a terminal."""
    if text.isprintable():
        return text
    return "".join(each if each.isprintable() else each.encode("unicode_escape").decode() for each in text)


def duration_text(seconds: float) -> str:
    """Return a duration in the form that `trinamo clock --advance` accepts: `3d2h`, `1m30.5s`."""
    minutes, milliseconds = divmod(round(seconds * 1000), 60_000)
    parts = (minutes // 1440, "d"), (minutes // 60 % 24, "h"), (minutes % 60, "m"), (milliseconds / 1000, "s")
    return "".join(f"{number:g}{unit}" for number, unit in parts if number) or "0s"

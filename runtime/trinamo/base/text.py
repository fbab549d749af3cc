"""Text from users' files, and text for their terminals.

A file is UTF-8, UTF-16 or UTF-32 if it has that byte order mark, and UTF-16 also if it looks like it. Otherwise it is
UTF-8, or Windows-1252 (what Excel and old editors save) if its first bytes beyond ASCII are not UTF-8.
"""

import codecs
from typing import Final

WINDOWS_1252: Final = "windows-1252"

_SAMPLE: Final = 4096  # the bytes from which an encoding is told
_BYTE_ORDER_MARKS: Final = (
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # begins like the mark of UTF-16
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_BINARY_FORMATS: Final = {
    b"PK\x03\x04": "a zip archive or an Excel workbook: unpack it, or save the sheet as CSV",
    b"\xd0\xcf\x11\xe0": "an Excel 97 workbook: save the sheet as CSV",
    b"PAR1\x15": "a Parquet file: convert it to CSV or JSON lines",
    b"SQLite format 3\x00": "an SQLite database",
    b"%PDF-": "a PDF document",
    b"\x1f\x8b": "compressed with gzip: unpack it",
    b"\x28\xb5\x2f\xfd": "compressed with zstd: unpack it",
    b"\xfd7zXZ\x00": "compressed with xz: unpack it",
    b"BZh91AY&SY": "compressed with bzip2: unpack it",
}


class NotText(ValueError):
    """Bytes are not text. The message says why, and does not name the file."""


def decode_text(data: bytes) -> str:
    """Return the text of a whole file, without a byte order mark. Raises `NotText`."""
    return TextDecoder().decode(data, final=True)


class TextDecoder:
    """Decodes a file piece by piece. `encoding` is None while all that was read is ASCII."""

    def __init__(self, encoding: str | None = None) -> None:
        self.encoding = encoding
        self._decoder: codecs.IncrementalDecoder | None = None
        self._waiting = b""
        self._begun = False
        self._line = 1

    def decode(self, data: bytes, *, final: bool = False) -> str:
        """Return the text of the next piece, or of as much of it as is certain. Raises `NotText`."""
        if self._decoder is None:
            data, self._waiting = self._waiting + data, b""
            plain = self._begun and data.isascii()
            # The sample must go on behind the first byte that is not ASCII.
            short = len(data) < _SAMPLE or (not data.isascii() and data[:-_SAMPLE].isascii())
            if short and not plain and not final:
                self._waiting = data
                return ""
            self._choose(data)
        text = data.decode("ascii") if self._decoder is None else self._decode(self._decoder, data, final)
        if not self._begun:
            self._begun = True
            text = text.lstrip("\ufeff")
        self._line += text.count("\n")
        return text

    def _choose(self, data: bytes) -> None:
        if self.encoding is None and not self._begun:
            self.encoding = _encoding_of_head(data[:_SAMPLE])
        if self.encoding is None and not data.isascii():
            self.encoding = _encoding_beyond_ascii(data)
        if self.encoding is not None:
            self._decoder = codecs.getincrementaldecoder(self.encoding)()

    def _decode(self, decoder: codecs.IncrementalDecoder, data: bytes, final: bool) -> str:
        try:
            return decoder.decode(data, final)
        except UnicodeDecodeError as error:
            before = error.object[: error.start].decode(self.encoding or "ascii", "replace")
            line = self._line + before.count("\n")
            raise NotText(
                f"the byte 0x{error.object[error.start]:02x} in line {line} is not {self.encoding}: save the file as UTF-8"
            ) from None
        except UnicodeError as error:  # a named encoding that needs a byte order mark
            raise NotText(str(error)) from None


def _encoding_of_head(head: bytes) -> str | None:
    for mark, encoding in _BYTE_ORDER_MARKS:
        if head.startswith(mark):
            return encoding
    for mark, what in _BINARY_FORMATS.items():
        if head.startswith(mark):
            raise NotText(f"this is not text, but {what}")
    if b"\0" not in head:
        return None
    # In UTF-16, a character of ASCII has a zero on one side. Names, punctuation and line ends are ASCII in any language.
    pairs = list(zip(head[::2], head[1::2], strict=False))
    little = sum(9 <= first < 127 and not second for first, second in pairs)
    big = sum(9 <= second < 127 and not first for first, second in pairs)
    first_line = head.partition(b"\n")[0]
    if first_line and b"\0" not in first_line and "\ufffd" not in first_line.decode(errors="replace"):
        return None  # UTF-8, and a value has the character NUL
    if 8 * max(little, big) >= len(pairs) > 0 and (0, 0) not in pairs:
        return "utf-16-le" if little >= big else "utf-16-be"
    if b"\0" in first_line:
        raise NotText("this is not text, but binary data")
    return None


def _encoding_beyond_ascii(data: bytes) -> str:
    """Return UTF-8 also if it is damaged in a few places: read as Windows-1252, all the rest would be garbled."""
    text, used = codecs.utf_8_decode(data, "surrogateescape", False)
    wrong = used - len(text.encode("utf-8", "ignore"))
    right = len(text) - len(text.encode("ascii", "ignore")) - wrong
    if right and right >= wrong:
        return "utf-8"
    if b"\0" in data:
        raise NotText("this is not text, but binary data")
    return WINDOWS_1252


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

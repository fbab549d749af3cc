"""The types of the results of entities. This file is only type-checked (`test_types.py`)."""

from dataclasses import dataclass
from typing import Any, assert_type

from trinamo.client import Add, Client, Entity, Key, Remove, Set, UpdateAction


@dataclass
class Author:
    name: str


@dataclass
class Book:
    name: str
    title: str


async def revise(db: Client, books: Entity[Book], book: Book, *changes: UpdateAction) -> Book:
    await db.table("books").update({"pk": "x"}, *changes)
    async with db.transaction() as t:
        t.update(books, book, *changes)
    return await books.update(book, *changes)


async def use(db: Client, author: Author, book: Book) -> None:
    table = db.table("books")
    authors = table.entity(Author, key={"pk": "{name}", "sk": "AUTHOR"})
    books = table.entity(Book, key={"pk": "{name}", "sk": "BOOK#{title}"})
    assert_type(authors, Entity[Author])
    assert_type(await authors.get(name="ann"), Author | None)
    assert_type(await authors.put(author), Author)
    assert_type(await books.update(book, Set("title", "x")), Book)
    assert_type(await books.batch_get([book]), list[Book])
    assert_type((await books.index("i").query(Key("title") > "a", name="ann").page(20)).items, list[Book])
    assert_type(await (authors | books).query(name="ann").all(), list[Author | Book])
    assert_type(await (authors | books).unknown("keep").scan().first(), Author | Book | dict[str, Any] | None)
    assert_type((await anext(books.stream())).new, Book | None)
    await revise(db, books, book, Set("title", "x"), Add("sold", 1), Remove("draft"))
    found = await db.transact_get((authors, {"name": "ann"}), (books, book))
    assert_type(found, tuple[Author | None, Book | None])
    async with db.transaction() as t:
        assert_type(t.put(authors, author), Author)
        assert_type(t.put(table, {"pk": "x"}), None)
        t.put(authors, book)  # type: ignore[misc]  # the class of another entity
    await authors.put(book)  # type: ignore[arg-type]  # the class of another entity

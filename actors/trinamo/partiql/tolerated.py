"""The forms of `?` that AWS rejects. Trinamo performs them, because programs for its earlier releases use them."""

from enum import Enum


class ToleratedForm(Enum):
    """Each value tells the user the right form."""

    NESTED_PARAMETER = "AWS rejects a ? inside a list, map or set. Pass the whole value as one parameter: write ? instead of [?]"
    ITEM_PARAMETER = (
        "AWS rejects INSERT with VALUE ?. Pass each attribute as a parameter: VALUE {'id': ?, 'price': ?}"
    )

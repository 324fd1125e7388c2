"""What the function of an update returns to delete its key."""

import enum
from typing import Final


class Deletion(enum.Enum):
    """The type of DELETE."""

    DELETE = enum.auto()


DELETE: Final = Deletion.DELETE

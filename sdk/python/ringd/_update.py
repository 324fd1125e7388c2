"""What the function of an update returns to delete its key."""

import enum
import sys
import warnings
from typing import Final

from ._encoding import Codec, V


class Deletion(enum.Enum):
    """The type of DELETE."""

    DELETE = enum.auto()


DELETE: Final = Deletion.DELETE


def check_implicit_deletion(codec: Codec[V], stored: V | None, argument: V | None) -> None:
    """Checks a function that has returned None. If it has changed its argument, it has only forgotten to return that."""
    if stored is not None and argument is not None and codec.encode(argument) != codec.encode(stored) and argument != stored:
        raise TypeError("the function of update has changed its argument, but returned None: return the value, or ringd.DELETE")
    level = 1
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__package__") == __package__:  # name the application's line
        frame = frame.f_back
        level += 1
    warnings.warn("deleting a key by returning None to update is deprecated: return ringd.DELETE", DeprecationWarning, level)

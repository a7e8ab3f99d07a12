"""Ask language models about lists and tables through Open-AutoGLM.

    import autoglm
    client = autoglm.Client("http://127.0.0.1:8080")
    table = client.map(table, "Normalise the phone number to E.164: {Phone}", column="phone")
"""

from .aio import AsyncClient
from .client import Client
from .collection import AddedFiles, Passage, Passages
from .errors import (AnswerWarning, ConflictError, Error, InvalidError, NotFoundError, QuestionsError, RefusedError,
                     TaskError, UnavailableError)
from .report import Report
from .result import CitedAnswer
from .rows import Answers

__all__ = ["AnswerWarning", "Answers", "AsyncClient", "Client", "ConflictError", "Error", "InvalidError",
           "NotFoundError", "QuestionsError", "RefusedError", "TaskError", "UnavailableError",
           "AddedFiles", "CitedAnswer", "Passage", "Passages", "Report"]

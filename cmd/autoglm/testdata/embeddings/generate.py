"""Writes all-MiniLM-L6-v2.json: texts with their vectors from a reference implementation.

The reference is the model's own tokenizer and its ONNX export, with mean pooling and length 1.
No text is truncated.

    pip install numpy onnxruntime tokenizers==0.22.1 && python generate.py
"""

import json
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

REPOSITORY = "sentence-transformers/all-MiniLM-L6-v2"
ONNX_REPOSITORY = "Xenova/all-MiniLM-L6-v2"
TEXTS: list[str] = [
    "My card has not arrived yet.",
    "WHY was I Charged TWICE by the ATM in McDonald's?",
    "Crème brûlée à São Paulo, cafe\u0301 in İstanbul, Straße",
    "Refund: $1,024.50 (ref #A-17/b) -- “urgent”… e-mail a_b@example.com!",
    "我的银行卡还没有到，请问怎么办？",
    "카드가 아직 안 왔어요. カードが届きません。 Где моя карта? 🙂",
    " ".join(f"On day {day} the customer asked again about the late transfer." for day in range(1, 20)),
]


class Reference:
    def __init__(self) -> None:
        self.tokenizer = Tokenizer.from_file(hf_hub_download(REPOSITORY, "tokenizer.json"))
        self.tokenizer.no_padding()
        self.tokenizer.no_truncation()
        self.model = onnxruntime.InferenceSession(hf_hub_download(ONNX_REPOSITORY, "onnx/model.onnx"))

    def tokens(self, text: str) -> list[int]:
        return list(self.tokenizer.encode(text).ids)

    def vector(self, text: str) -> list[float]:
        ids = np.array([self.tokens(text)], dtype=np.int64)
        inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": np.zeros_like(ids)}
        mean = self.model.run(None, inputs)[0][0].mean(axis=0)
        return [round(float(x), 4) for x in mean / np.linalg.norm(mean)]


def main() -> None:
    reference = Reference()
    rows = [{"text": text, "tokens": len(reference.tokens(text)), "vector": reference.vector(text)} for text in TEXTS]
    lines = ",\n".join(json.dumps(row, ensure_ascii=False, separators=(",", ":")) for row in rows)
    Path(__file__).with_name("all-MiniLM-L6-v2.json").write_text(f"[\n{lines}\n]\n", encoding="utf-8")


if __name__ == "__main__":
    main()

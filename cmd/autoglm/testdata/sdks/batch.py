"""Runs a chat, a batch of chats and a batch of embeddings with one SDK, as the guide of its vendor describes.

Usage: batch.py openai|zai URL API_KEY. The node's engine must give prompts back.
"""

import json
import sys
import time

sdk, url, key = sys.argv[1:]
if sdk == "zai":
    import zai
    client = zai.ZaiClient(base_url=url + "/api/paas/v4", api_key=key)
    version, options = "/v4", {}
else:
    import openai
    client = openai.OpenAI(base_url=url + "/v1", api_key=key)
    version, options = "/v1", {"completion_window": "24h"}


def run(endpoint, bodies):
    """Returns the ended batch, and the bodies of its responses by custom_id."""
    lines = [json.dumps({"custom_id": f"request-{i}", "method": "POST", "url": version + endpoint, "body": body},
                        ensure_ascii=False) for i, body in enumerate(bodies)]
    file = client.files.create(file=("batch.jsonl", "\n".join(lines).encode()), purpose="batch")
    batch = client.batches.create(input_file_id=file.id, endpoint=version + endpoint, metadata={"by": sdk}, **options)
    while batch.status not in ("completed", "failed", "expired", "cancelled"):
        time.sleep(0.1)
        batch = client.batches.retrieve(batch.id)
    assert batch.status == "completed", batch
    output = [json.loads(line) for line in client.files.content(batch.output_file_id).content.splitlines()]
    return batch, {line["custom_id"]: line["response"]["body"] for line in output}


def chat(text):
    return {"model": "glm-4", "messages": [{"role": "user", "content": text}]}


def stored():
    return [file.id for file in client.files.list(purpose="batch").data]


assert client.chat.completions.create(**chat("你好")).choices[0].message.content == "你好"
pieces = client.chat.completions.create(**chat("hello"), stream=True)
assert "".join(p.choices[0].delta.content or "" for p in pieces if p.choices) == "hello"

batch, answers = run("/chat/completions", [chat("订单处理速度太慢"), chat("good night")])
texts = {name: body["choices"][0]["message"]["content"] for name, body in answers.items()}
assert texts == {"request-0": "订单处理速度太慢", "request-1": "good night"}, texts
assert (batch.input_file_id in stored()) == (sdk == "openai"), "Z.ai's SDK asks for the deletion of the input"
assert batch.id in [b.id for b in client.batches.list(limit=10).data]

batch, answers = run("/chat/completions", [chat("fine"), chat("#echo fail=always kind=invalid\nno")])
assert (batch.request_counts.completed, batch.request_counts.failed) == (1, 1), batch
assert batch.input_file_id in stored(), "a retry needs the input"
assert client.files.delete(batch.input_file_id).deleted

words = ["one", "two", "three"]
batch, answers = run("/embeddings", [{"model": "embedding-3", "input": word} for word in words])
for i, word in enumerate(words):
    alone = client.embeddings.create(model="embedding-3", input=word, encoding_format="float").data[0].embedding
    assert [d["embedding"] for d in answers[f"request-{i}"]["data"]] == [alone], word

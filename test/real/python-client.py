"""Calls a gateway with the official client and prints the results as JSON. Its last step kills the compute node."""

import json
import os
import signal
import sys

import openai

base_url, chat, embed, prompt, worker_pid = sys.argv[1:]
client = openai.OpenAI(base_url=base_url, api_key="unused", default_headers={"Watershed-Regions": "eu"})
request = {"model": chat, "messages": [{"role": "user", "content": prompt}], "temperature": 0}
seen = {"models": [model.id for model in client.models.list()]}

raw = client.chat.completions.with_raw_response.create(**request, max_tokens=200)
seen["cluster"] = raw.headers["watershed-cluster"]
seen["whole"] = raw.parse().choices[0].message.content
chunks = list(
    client.chat.completions.create(**request, max_tokens=200, stream=True, stream_options={"include_usage": True})
)
seen["streamed"] = "".join(chunk.choices[0].delta.content or "" for chunk in chunks if chunk.choices)
seen["promptTokens"] = chunks[-1].usage.prompt_tokens
seen["completionTokens"] = client.completions.create(model=chat, prompt=prompt, temperature=0).usage.completion_tokens
seen["decoded"] = client.embeddings.create(model=embed, input=prompt).data[0].embedding
seen["floats"] = client.embeddings.create(model=embed, input=prompt, encoding_format="float").data[0].embedding

try:
    client.chat.completions.create(**request, n=2)
except openai.BadRequestError as error:
    seen["refused"] = error.code

stream = client.chat.completions.create(**request, stream=True)
os.kill(int(worker_pid), signal.SIGKILL)
try:
    list(stream)
except openai.APIError as error:
    seen["broken"] = error.code

print(json.dumps(seen))

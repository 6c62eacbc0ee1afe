"""Writes model.gguf: a Llama with seeded random weights, for tests against a real llama-server.

Usage: pip install gguf && python make.py

The vocabulary has one token per byte, plus a few control tokens, so tests can count tokens themselves.
The model calls a tool whenever the prompt offers one.

Also writes assistant.gguf, for clients that set no token limit. It calls an offered tool once, and otherwise answers "Yes".
"""
from pathlib import Path

import gguf
import numpy as np

WIDTH, HEADS, LAYERS, FEED_FORWARD, CONTEXT = 64, 4, 2, 128, 8192

TEMPLATE = """\
{%- if tools -%}
<|im_start|>system
<|tools|>{% for tool in tools %} {{ tool | tojson }}{% endfor %}<|im_end|>
{% endif -%}
{%- for message in messages -%}
<|im_start|>{{ message.role }}
{{ message.content or '' }}
{%- for call in message.tool_calls or [] -%}
<tool_call>{"name": "{{ call.function.name }}", "arguments": {{ call.function.arguments | tojson }}}</tool_call>
{%- endfor -%}
<|im_end|>
{% endfor -%}
{%- if add_generation_prompt -%}
<|im_start|>assistant
{% endif -%}"""


def byte_tokens():
    """GPT-2's printable name for each of the 256 bytes."""
    printable = {*range(33, 127), *range(161, 173), *range(174, 256)}
    others = iter(range(256, 512))
    return [chr(byte if byte in printable else next(others)) for byte in range(256)]


tokens = byte_tokens()
# llama.cpp requires at least one merge. This one joins two NUL bytes, which no test sends.
merge = f"{tokens[0]} {tokens[0]}"
tokens += [tokens[0] * 2, "<|im_start|>", "<|im_end|>", "<|tools|>", "<tool_call>"]
types = [gguf.TokenType.NORMAL] * 257 + [gguf.TokenType.CONTROL] * 3 + [gguf.TokenType.USER_DEFINED]

generator = np.random.default_rng(1)


def random(rows, columns):
    return generator.normal(0, 0.2, (rows, columns)).astype(np.float16)


weights = {"token_embd": random(len(tokens), WIDTH), "output": random(len(tokens), WIDTH)}
norms = ["output_norm"]
for layer in range(LAYERS):
    norms += [f"blk.{layer}.attn_norm", f"blk.{layer}.ffn_norm"]
    for name in ("attn_q", "attn_k", "attn_v", "attn_output"):
        weights[f"blk.{layer}.{name}"] = random(WIDTH, WIDTH)
    for name in ("ffn_gate", "ffn_up"):
        weights[f"blk.{layer}.{name}"] = random(FEED_FORWARD, WIDTH)
    weights[f"blk.{layer}.ffn_down"] = random(WIDTH, FEED_FORWARD)
    weights[f"blk.{layer}.attn_output"][0] = weights[f"blk.{layer}.ffn_down"][0] = 0

# llama-server fails on output that is not valid UTF-8. With these rows at zero, greedy decoding picks only printable ASCII,
# and never ends an answer unless a grammar forces it to.
weights["output"][:32] = weights["output"][127:] = 0

# Hidden dimension 0 is zero unless the prompt contains <|tools|>. The first attention head attends to all positions equally and
# copies that dimension to the last position, where it makes <tool_call> the most likely token. After <tool_call>,
# the dimension is negative, which makes <|im_end|> the most likely token.
weights["token_embd"][:, 0] = weights["output"][:, 0] = 0
weights["token_embd"][tokens.index("<|tools|>"), 0] = 1
weights["token_embd"][tokens.index("<tool_call>"), 0] = -10
weights["blk.0.attn_q"][: WIDTH // HEADS] = weights["blk.0.attn_v"][0] = 0
weights["blk.0.attn_v"][0, 0] = 1
weights["blk.0.attn_output"][0, 0] = 10
weights["output"][tokens.index("<tool_call>"), 0] = 5000
weights["output"][tokens.index("<|im_end|>"), 0] = -5000


def write(file):
    writer = gguf.GGUFWriter(Path(__file__).with_name(file), "llama")
    writer.add_name("tiny")
    writer.add_context_length(CONTEXT)
    writer.add_embedding_length(WIDTH)
    writer.add_block_count(LAYERS)
    writer.add_feed_forward_length(FEED_FORWARD)
    writer.add_head_count(HEADS)
    writer.add_head_count_kv(HEADS)
    writer.add_layer_norm_rms_eps(1e-5)
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("gpt-2")
    writer.add_token_list(tokens)
    writer.add_token_types(types)
    writer.add_token_merges([merge])
    writer.add_bos_token_id(tokens.index("<|im_start|>"))
    writer.add_eos_token_id(tokens.index("<|im_end|>"))
    writer.add_add_bos_token(False)
    writer.add_chat_template(TEMPLATE)
    for name, values in weights.items():
        writer.add_tensor(f"{name}.weight", values)
    for name in norms:
        writer.add_tensor(f"{name}.weight", np.ones(WIDTH, np.float32))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


write("model.gguf")

# The assistant keeps only the mechanism for <tool_call>. Dimension 1 is constant, and favours ending the answer over
# white space. Each further dimension makes one token follow another.
embedding, output = weights["token_embd"], weights["output"]
for layer in range(LAYERS):
    weights[f"blk.{layer}.attn_output"][1:] = weights[f"blk.{layer}.ffn_down"][1:] = 0
embedding[:, 1:] = output[:, 1:] = output[tokens.index("<|im_end|>")] = 0
embedding[:, 1] = output[tokens.index("<|im_end|>"), 1] = 1
output[:33, 1] = -1
# After a call, the grammar allows another call or the closing tag.
output[ord("<"), 1] = 0.5
for dimension, (before, after) in enumerate(zip(b"\nYe", b"Yes"), 2):
    embedding[before, dimension], output[after, dimension] = 1, 3
write("assistant.gguf")

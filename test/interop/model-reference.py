"""Prints the outputs of Python's libraries for models.test.ts. The request comes as JSON on standard input."""

import json
import sys

import torch
from transformers import AutoModelForCausalLM, AutoTokenizer


def embed(model, texts):
    from sentence_transformers import SentenceTransformer  # Slow to import.

    encoder = SentenceTransformer(model, device="cpu")
    return {
        "vectors": encoder.encode(texts).tolist(),
        "tokens": [len(encoder.tokenizer.encode(text)) for text in texts],
    }


def generate(model, conversations, max_tokens):
    tokenizer = AutoTokenizer.from_pretrained(model)
    decoder = AutoModelForCausalLM.from_pretrained(model, dtype=torch.float32)
    results = []
    for messages in conversations:
        inputs = tokenizer.apply_chat_template(
            messages, add_generation_prompt=True, return_dict=True, return_tensors="pt"
        )
        output = decoder.generate(
            **inputs, max_new_tokens=max_tokens, do_sample=False, output_scores=True, return_dict_in_generate=True
        )
        prompt = inputs["input_ids"][0].tolist()
        ids = output.sequences[0, len(prompt) :].tolist()
        best = [scores[0].topk(2).values for scores in output.scores]
        results.append(
            {
                "promptIds": prompt,
                "generatedIds": ids,
                "gaps": [float(first - second) for first, second in best],
                "texts": [tokenizer.decode(ids[:n], skip_special_tokens=True) for n in range(len(ids) + 1)],
            }
        )
    return results


def tokenize(model, texts, folder):
    tokenizer = AutoTokenizer.from_pretrained(model)
    tokenizer.save_pretrained(folder)
    return [tokenizer.encode(text) for text in texts]


request = json.loads(sys.stdin.buffer.read())
action = {"embed": embed, "generate": generate, "tokenize": tokenize}[request.pop("action")]
json.dump(action(**request), sys.stdout)

"""Exports tiny random models with onnxruntime-genai's builder, and stores that runtime's greedy answers.

With the arguments FOLDER FILE, it only stores the answers of an existing export.
"""
import json
import os
import runpy
import sys
import tempfile
from pathlib import Path

os.environ["ORT_DISABLE_TELEMETRY"] = "1"
import numpy as np
import onnxruntime_genai as genai

HERE = Path(__file__).parent
PROMPTS = ["The river", "Where does the water go when it rains? It", "Rivers meander, and the sea is deep. " * 8 + "A poem about this:"]


def store_answers(folder, file, count):
    model = genai.Model(str(folder))
    tokenizer = genai.Tokenizer(model)
    answers = []
    for prompt in PROMPTS:
        ids = tokenizer.encode(prompt)
        params = genai.GeneratorParams(model)
        params.set_search_options(do_sample=False, max_length=256)
        generator = genai.Generator(model, params)
        generator.append_tokens(ids)
        steps = []
        while len(steps) < count and not generator.is_done():
            logits = generator.get_logits().reshape(-1).astype(np.float64)
            second, best = np.sort(logits - np.logaddexp.reduce(logits))[-2:]
            generator.generate_next_token()
            steps.append({"id": int(generator.get_next_tokens()[0]), "logprob": round(best, 4), "lead": round(best - second, 4)})
        answers.append({"prompt": prompt, "promptTokens": len(ids), "steps": steps})
    Path(file).write_text(json.dumps(answers, separators=(",", ":")) + "\n")


def make_tiny_models():
    import torch
    from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer

    shared = dict(vocab_size=512, hidden_size=32, intermediate_size=32, num_hidden_layers=2, num_attention_heads=4,
                  num_key_value_heads=2, head_dim=16, max_position_embeddings=512, initializer_range=0.2,
                  bos_token_id=1, eos_token_id=2, pad_token_id=0, tie_word_embeddings=False)
    long_rope = dict(type="longrope", rope_type="longrope", rope_theta=1e4, short_factor=[1.0] * 8, long_factor=[2.0] * 8)
    families = {
        "llama": {},
        "qwen3": {},
        "phi3": dict(num_attention_heads=2, original_max_position_embeddings=256, rope_parameters=long_rope),
        "gemma2": dict(sliding_window=24, query_pre_attn_scalar=16),
    }
    more = {"llama": [("int4", "cpu"), ("fp16", "cuda")], "qwen3": [("int4", "cuda")]}
    builder = Path(genai.__file__).parent / "models"
    sys.path.insert(0, str(builder))
    for family, settings in families.items():
        with tempfile.TemporaryDirectory() as source:
            torch.manual_seed(1)
            AutoModelForCausalLM.from_config(AutoConfig.for_model(family, **shared | settings)).save_pretrained(source)
            AutoTokenizer.from_pretrained(HERE / "tiny-chat").save_pretrained(source)
            for precision, provider in [("fp32", "cpu"), ("fp32", "webgpu"), *more.get(family, [])]:
                folder = HERE / "builder" / f"{family}-{precision}-{provider}"
                sys.argv = ["builder", "-i", source, "-o", str(folder), "-p", precision, "-e", provider,
                            "-c", f"{source}/cache", "--extra_options", "hf_token=false"]
                runpy.run_path(str(builder / "builder.py"), run_name="__main__")
                if provider == "cpu":
                    store_answers(folder, folder.with_name(f"{family}-{precision}.expected.json"), 12)


if len(sys.argv) == 3:
    store_answers(*sys.argv[1:], 32)
else:
    make_tiny_models()

"""Prints onnxruntime-genai's median milliseconds per token at each context length. Arguments: FOLDER THREADS LENGTH..."""
import json
import statistics
import sys
import time

import onnxruntime_genai as genai

TIMED_TOKENS = 16
folder, threads, *lengths = sys.argv[1:]
config = genai.Config(folder)
config.overlay(json.dumps({"model": {"decoder": {"session_options": {"intra_op_num_threads": int(threads)}}}}))
model = genai.Model(config)
medians = []
for length in map(int, lengths):
    params = genai.GeneratorParams(model)
    total = length + TIMED_TOKENS + 2
    params.set_search_options(do_sample=False, min_length=total, max_length=total)
    generator = genai.Generator(model, params)
    generator.append_tokens([5 + i * 37 % 89 for i in range(length)])
    # The first token comes from the prompt's logits.
    generator.generate_next_token()
    times = []
    for _ in range(TIMED_TOKENS):
        start = time.perf_counter()
        generator.generate_next_token()
        times.append(1000 * (time.perf_counter() - start))
    medians.append(statistics.median(times))
print(json.dumps(medians))

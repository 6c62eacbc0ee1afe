# yaml-language-server: $schema=./library.schema.json
# Llama 3.1 70B on four A100 or H100 GPUs (SXM, 80 GB) with a current engine. These times are estimates, written by
# `watershed profile config.json --gpu h100 --gpus 4 --name h100x4 --model meta/llama-3.1-70b`, and likewise for a100.
models:
  meta/llama-3.1-70b:
    memory: 141.3GB
    reads: 15634
    writes: 58

templates:
  a100x4:
    types:
      - compute
    gpuMemory: 340.2GB
    models:
      - meta/llama-3.1-70b
    profile: a100x4
    trust: verified
    slots: 256
  h100x4:
    types:
      - compute
    gpuMemory: 340.2GB
    models:
      - meta/llama-3.1-70b
    profile: h100x4
    trust: verified
    slots: 256

profiles:
  a100x4:
    about: '4 × a100, bf16 weights, 16-bit KV cache'
    model: 'meta/llama-3.1-70b'
    estimate: 'on benchmarks of dense models (Llama 3.1 on H100 and H200), with prompts of 1,000 to 8,192 tokens, such estimates of latency had a median error of 9%, and 22% at the 90th percentile; this one may be worse, because it is untested for the GPU a100'
    gpus: 4
    kvCapacity: 464325
    contextLimit: 131072
    prefill: # by total prompt tokens
      16: 25.7ms
      32: 26ms
      64: 26.6ms
      128: 28ms
      256: 51.1ms
      512: 97.4ms
      1024: 190ms
      2048: 375ms
      4096: 745ms
      8192: 1.48s
    prefillPerMillionPairs: 3.09ms # more for attention, by position in the prompt
    decode: # per step, by requests in the batch
      1: 25.5ms
      2: 25.5ms
      4: 25.7ms
      8: 25.9ms
      16: 26.4ms
      32: 27.5ms
      64: 29.5ms
      128: 33.8ms
      256: 62.6ms
      512: 120ms
    decodePer1000Tokens: 48us # more per step, by the context of the whole batch
  h100x4:
    about: '4 × h100, bf16 weights, 16-bit KV cache'
    model: 'meta/llama-3.1-70b'
    estimate: 'on benchmarks of dense models (Llama 3.1 on H100 and H200), with prompts of 1,000 to 8,192 tokens, such estimates of latency had a median error of 9%, and 22% at the 90th percentile'
    gpus: 4
    kvCapacity: 450296
    contextLimit: 131072
    prefill: # by total prompt tokens
      16: 17.6ms
      32: 17.8ms
      64: 18.2ms
      128: 19ms
      256: 21.1ms
      512: 37.3ms
      1024: 69.8ms
      2048: 135ms
      4096: 265ms
      8192: 524ms
    prefillPerMillionPairs: 974us # more for attention, by position in the prompt
    decode: # per step, by requests in the batch
      1: 17.4ms
      2: 17.5ms
      4: 17.6ms
      8: 17.8ms
      16: 18.3ms
      32: 19.2ms
      64: 21.1ms
      128: 24.7ms
      256: 32.6ms
      512: 60.4ms
    decodePer1000Tokens: 29us # more per step, by the context of the whole batch

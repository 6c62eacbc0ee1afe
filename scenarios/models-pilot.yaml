# yaml-language-server: $schema=./library.schema.json
# Two small built-in models for live pilots. They embed text using hashed n-grams and a random projection,
# and differ only in their weights. Assumed: the speeds, which are for one thread of an ordinary CPU. A
# prompt and an answer are each one vector, regardless of their nominal token counts.
models:
  watershed/hashed-ngrams-v1:
    about: near-duplicate search by hashed n-grams
    memory: 1MB
    reads: 1000000
    writes: 100000
  watershed/hashed-ngrams-b-v1:
    about: the same, with other weights
    memory: 1MB
    reads: 1000000
    writes: 100000

# yaml-language-server: $schema=./library.schema.json
# The model registry. The first two models are the federation's reference models, and the third is available
# on only some continents. Assumed: the speeds, which are for one request on a data-centre accelerator that
# serves a few requests at once. Generation reads the whole model once per token, so halving the size
# doubles the speed. Prompts are processed in parallel and are read a hundred times faster.
models:
  lifeos/sense-maker-v1:
    about: SenseMaking stage execution; 7B parameters
    memory: 16GB
    reads: 8000
    writes: 60
  lifeos/memory-retriever-v1:
    about: Memory search and activation; 3B parameters
    memory: 8GB
    reads: 16000
    writes: 120
  lifeos/foresight-v1:
    about: Weighing what a plan may lead to; 13B parameters
    memory: 28GB
    reads: 4500
    writes: 40

"""Prints the vectors of sentence-transformers for the texts on stdin. With a folder, first saves a variant of the model there."""
import json
import sys

import torch
from sentence_transformers import SentenceTransformer, models

model = SentenceTransformer(sys.argv[1], device="cpu")
if len(sys.argv) > 2:
    torch.manual_seed(1)
    model = SentenceTransformer(modules=[model[0], models.Pooling(384, "cls"), models.Dense(384, 128)], device="cpu")
    model.save(sys.argv[2], create_model_card=False)
print(json.dumps({"vectors": model.encode(json.load(sys.stdin)).tolist(), "maxLength": model.max_seq_length}))

"""Makes the tiny test models and their expected outputs. README.md in this folder says how to run it."""

import json
import shutil
import tempfile
from pathlib import Path

import onnx
import torch
from optimum.exporters.onnx import main_export
from sentence_transformers import SentenceTransformer
from sentence_transformers.sentence_transformer import modules as layers
from tokenizers import Tokenizer, decoders, normalizers, pre_tokenizers, processors, trainers
from tokenizers.models import BPE, WordPiece
from transformers import BertConfig, BertModel, LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

HERE = Path(__file__).parent
CORPUS = """
Where does the water go when the river is full? It flows over the bank and into the meadow.
The upper gauge reads two metres at noon, and the lower gauge reads one metre in the evening.
Hello, how are you today? Tell me a long story about a village, its people and their garden.
You are a helpful assistant. Summarise the following notes for the user in one short sentence.
Count from one to ten: one, two, three, four, five, six, seven, eight, nine, ten.
A federation has no centre. Regional clusters find each other and serve each other's requests.
Personal data stay where their owners allow. The system keeps a receipt for every reading.
""".strip().splitlines()
CHAT_TEMPLATE = (
    "{% for message in messages %}"
    "{{ '<|im_start|>' + message['role'] + '\\n' + message['content'] + '<|im_end|>\\n' }}"
    "{% endfor %}"
    "{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}"
)
TEXTS = [
    "Hello",
    "Where does the water go when the river is full?",
    "Größe, naïveté, 水は低きに流れる 🌊",
    "  two  spaces,\ta tab\nand a new line ",
    "a < b | c > d [e] isn't 12345",
    " ".join(CORPUS[:2]),
]
LONG_PROMPT = "Tell me a long story."


def write_json(path, value):
    path.write_text(json.dumps(value, ensure_ascii=False, separators=(",", ":")) + "\n")


def export(source, target, task, external_data):
    """Exports with Optimum and stores the graph where the hub's repositories have it."""
    with tempfile.TemporaryDirectory() as exported:
        main_export(str(source), exported, task=task, library_name="transformers", do_validation=False)
        graph = onnx.load(Path(exported) / "model.onnx")
    (target / "onnx").mkdir(parents=True)
    onnx.save(
        graph, target / "onnx/model.onnx", save_as_external_data=external_data, location="model.onnx_data"
    )


def chat_tokenizer():
    tokenizer = Tokenizer(BPE())
    tokenizer.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    tokenizer.decoder = decoders.ByteLevel()
    trainer = trainers.BpeTrainer(
        vocab_size=512,
        special_tokens=["<|endoftext|>", "<|im_start|>", "<|im_end|>"],
        initial_alphabet=pre_tokenizers.ByteLevel.alphabet(),
    )
    tokenizer.train_from_iterator(CORPUS, trainer)
    return PreTrainedTokenizerFast(
        tokenizer_object=tokenizer,
        eos_token="<|im_end|>",
        pad_token="<|endoftext|>",
        chat_template=CHAT_TEMPLATE,
        model_input_names=["input_ids", "attention_mask"],
    )


def greedy(model, tokenizer, prompt_ids, limit):
    ids = torch.tensor([prompt_ids])
    output = model.generate(ids, attention_mask=torch.ones_like(ids), max_new_tokens=limit, do_sample=False)
    generated = output[0, len(prompt_ids) :].tolist()
    return {
        "promptIds": prompt_ids,
        "generatedIds": generated,
        "text": tokenizer.decode(generated, skip_special_tokens=True),
        "finishReason": "stop" if generated[-1] == tokenizer.eos_token_id else "length",
    }


def make_chat(target):
    tokenizer = chat_tokenizer()
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=64,
        intermediate_size=128,
        num_hidden_layers=2,
        num_attention_heads=4,
        num_key_value_heads=2,
        max_position_embeddings=4096,
        initializer_range=0.2,
        bos_token_id=None,
        eos_token_id=tokenizer.eos_token_id,
        pad_token_id=tokenizer.pad_token_id,
    )

    def user(text):
        return [{"role": "user", "content": text}]

    def chat(messages, limit):
        ids = tokenizer.apply_chat_template(messages, add_generation_prompt=True, return_dict=False)
        return greedy(model, tokenizer, ids, limit)

    torch.manual_seed(1)
    model = LlamaForCausalLM(config).eval()
    # Smaller output rows make bytes that are not printable ASCII, and the end token, rare in greedy output.
    with torch.no_grad():
        for token in range(len(tokenizer)):
            text = tokenizer.decode([token])
            if not (text.isascii() and text.isprintable()) or token in tokenizer.all_special_ids:
                model.lm_head.weight[token] *= 0.5
    # Find a prompt that stops early when the end token's row is as small as possible. LONG_PROMPT must not stop at all.
    candidates = [user(f"Count to {n}.") for n in range(100, 400)]
    batch = tokenizer.apply_chat_template(
        candidates,
        add_generation_prompt=True,
        return_dict=True,
        return_tensors="pt",
        padding=True,
        tokenizer_kwargs={"padding_side": "left"},
    )
    stopping = None
    while stopping is None:
        with torch.no_grad():
            model.lm_head.weight[tokenizer.eos_token_id] *= 1.1
        outputs = model.generate(**batch, max_new_tokens=24, do_sample=False)[:, batch["input_ids"].shape[1] + 4 :]
        stopping = next((c for c, ids in zip(candidates, outputs) if tokenizer.eos_token_id in ids), None)
    assert chat(user(LONG_PROMPT), 4070)["finishReason"] == "length"
    dialogue = [
        {"role": "system", "content": "You are a helpful assistant."},
        *user("Hello"),
        {"role": "assistant", "content": "Hello, how are you today?"},
        *user("Count from one to ten."),
    ]
    conversations = [*map(user, TEXTS), user(LONG_PROMPT), user(" ".join(CORPUS * 2)), dialogue, stopping]
    expected = {
        "maxTokens": 32,
        "chat": [{"messages": messages, **chat(messages, 32)} for messages in conversations],
        "complete": [{"prompt": text, **greedy(model, tokenizer, tokenizer.encode(text), 32)} for text in TEXTS],
    }
    with tempfile.TemporaryDirectory() as source:
        model.save_pretrained(source)
        tokenizer.save_pretrained(source)
        export(source, target, "text-generation-with-past", external_data=True)
        shutil.copytree(source, target, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.safetensors"))
    return expected


def embed_tokenizer():
    special = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]"]
    characters = [chr(code) for code in range(33, 127) if not chr(code).isupper()]
    words = sorted({word.strip(".,:?").lower() for line in CORPUS for word in line.split()} - set(characters))
    vocabulary = [*special, *characters, *(f"##{c}" for c in characters if c.isalnum()), *words]
    tokenizer = Tokenizer(WordPiece({token: i for i, token in enumerate(vocabulary)}, unk_token="[UNK]"))
    tokenizer.normalizer = normalizers.BertNormalizer(lowercase=True)
    tokenizer.pre_tokenizer = pre_tokenizers.BertPreTokenizer()
    tokenizer.decoder = decoders.WordPiece()
    tokenizer.post_processor = processors.TemplateProcessing(
        single="[CLS] $A [SEP]", pair="[CLS] $A [SEP] $B:1 [SEP]:1", special_tokens=[("[CLS]", 2), ("[SEP]", 3)]
    )
    names = ["pad_token", "unk_token", "cls_token", "sep_token", "mask_token"]
    return PreTrainedTokenizerFast(tokenizer_object=tokenizer, model_max_length=512, **dict(zip(names, special)))


def make_embed(target):
    tokenizer = embed_tokenizer()
    config = BertConfig(
        vocab_size=len(tokenizer),
        hidden_size=32,
        intermediate_size=64,
        num_hidden_layers=2,
        num_attention_heads=4,
        initializer_range=0.2,
    )
    torch.manual_seed(2)
    texts = [*TEXTS, ""]
    with tempfile.TemporaryDirectory() as source:
        BertModel(config).save_pretrained(source)
        tokenizer.save_pretrained(source)
        encoder = layers.Transformer(source, max_seq_length=256)

        def encode(*modules):
            vectors = SentenceTransformer(modules=[encoder, *modules], device="cpu").encode(texts, batch_size=1)
            return [[round(float(value), 8) for value in vector] for vector in vectors]

        expected = {
            "texts": texts,
            "tokens": [len(tokenizer.encode(text)) for text in texts],
            "vectors": encode(layers.Pooling(32, "mean"), layers.Normalize()),
            "unnormalised": {
                mode: encode(layers.Pooling(32, mode)) for mode in ["mean", "cls", "max", "lasttoken"]
            },
        }
        export(source, target, "feature-extraction", external_data=False)
        shutil.copytree(source, target, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.safetensors"))
    # The configuration has the form that most repositories on the hub use.
    modules = [("", "Transformer"), ("1_Pooling", "Pooling"), ("2_Normalize", "Normalize")]
    write_json(
        target / "modules.json",
        [
            {"idx": i, "name": str(i), "path": path, "type": f"sentence_transformers.models.{kind}"}
            for i, (path, kind) in enumerate(modules)
        ],
    )
    write_json(target / "sentence_bert_config.json", {"max_seq_length": 256, "do_lower_case": False})
    (target / "1_Pooling").mkdir()
    modes = ["cls_token", "mean_tokens", "max_tokens", "mean_sqrt_len_tokens"]
    write_json(
        target / "1_Pooling/config.json",
        {"word_embedding_dimension": 32, **{f"pooling_mode_{mode}": mode == "mean_tokens" for mode in modes}},
    )
    return expected


if __name__ == "__main__":
    torch.set_num_threads(1)
    for name, make in [("tiny-chat", make_chat), ("tiny-embed", make_embed)]:
        shutil.rmtree(HERE / name, ignore_errors=True)
        write_json(HERE / f"{name}.expected.json", make(HERE / name))

"""Makes other graphs for the weights of tiny-chat, in the forms that repositories on the hub have."""

import shutil
from pathlib import Path

import numpy as np
import onnx
from onnx import TensorProto as T
from onnx import helper, numpy_helper

HERE = Path(__file__).parent
PLAIN = onnx.load(HERE / "tiny-chat/onnx/model.onnx", load_external_data=False)
CACHES = [f"{layer}.{part}" for layer in range(2) for part in ["key", "value"]]
POSITIONS = 512
value = helper.make_tensor_value_info


def weight(node_name):
    """The name of the initializer that a node of the plain graph multiplies by."""
    node = next(node for node in PLAIN.graph.node if node.name == node_name)
    aliases = {n.output[0]: n.input[0] for n in PLAIN.graph.node if n.op_type == "Identity"}
    stored = {tensor.name for tensor in PLAIN.graph.initializer}
    return next(name for name in (aliases.get(name, name) for name in node.input) if name in stored)


class Builder:
    def __init__(self, prefix):
        self.prefix, self.nodes = prefix, []

    def __call__(self, operator, *inputs, outputs=1, **attributes):
        names = [f"{self.prefix}{len(self.nodes)}_{i}" for i in range(outputs)]
        self.nodes.append(helper.make_node(operator, inputs, names, name=names[0], **attributes))
        return names[0] if outputs == 1 else names

    def constant(self, array):
        return self("Constant", value=numpy_helper.from_array(array))


def llama(op, ids, past, quantises=False, bias=None):
    """The decoder with fused attention, as onnxruntime's model builder writes it. Returns the logits and the cache."""
    one = op.constant(np.array([1]))
    last = op("Cast", op("Sub", op("ReduceSum", "attention_mask", one), one), to=T.INT32)
    total = op("Cast", op("Gather", op("Shape", "attention_mask"), op.constant(np.array(1))), to=T.INT32)

    def norm(x, name):
        return op("SimplifiedLayerNormalization", x, weight(f"{name}/Mul_1"), axis=-1, epsilon=1e-6)

    def project(x, name):
        if quantises:
            x = op("DequantizeLinear", *op("DynamicQuantizeLinear", x, outputs=3))
        return op("MatMul", x, weight(f"{name}/MatMul"))

    x, present = op("Gather", "model.embed_tokens.weight", ids), []
    for layer in range(2):
        at = f"/model/layers.{layer}"
        h = norm(x, f"{at}/input_layernorm")
        attended, *cache = op(
            "GroupQueryAttention",
            *(project(h, f"{at}/self_attn/{part}_proj") for part in "qkv"),
            *past[2 * layer : 2 * layer + 2],
            *[last, total, "cos", "sin"],
            *([] if bias is None else ["", bias]),
            outputs=3,
            domain="com.microsoft",
            num_heads=4,
            kv_num_heads=2,
            do_rotary=1,
        )
        present += cache
        x = op("Add", x, project(attended, f"{at}/self_attn/o_proj"))
        h = norm(x, f"{at}/post_attention_layernorm")
        gate = project(h, f"{at}/mlp/gate_proj")
        gated = op("Mul", op("Mul", gate, op("Sigmoid", gate)), project(h, f"{at}/mlp/up_proj"))
        x = op("Add", x, project(gated, f"{at}/mlp/down_proj"))
    return [project(norm(x, "/model/norm"), "/lm_head"), *present]


def outputs_of(names, kind):
    shapes = [["batch", "kept", 512], *[["batch", 2, "total", 16]] * len(CACHES)]
    return [value(name, kind, shape) for name, shape in zip(names, shapes)]


def save(name, nodes, inputs, outputs, initializers=()):
    graph = helper.make_graph(nodes, name, inputs, outputs, initializers)
    opsets = [helper.make_opsetid("", 18), helper.make_opsetid("com.microsoft", 1)]
    model = helper.make_model(graph, opset_imports=opsets, ir_version=8)
    (HERE / f"variants/{name}.onnx").write_bytes(model.SerializeToString())


def save_decoder(name, op, results, extra_inputs=(), kind=T.FLOAT, head_size=16):
    names = ["logits", *(f"present.{cache}" for cache in CACHES)]
    nodes = op.nodes + [helper.make_node("Identity", [a], [b]) for a, b in zip(results, names)]
    inputs = [
        value("input_ids", T.INT64, ["batch", "tokens"]),
        value("attention_mask", T.INT64, ["batch", "total"]),
        *(value(f"past_key_values.{cache}", kind, ["batch", 2, "past", head_size]) for cache in CACHES),
        *extra_inputs,
    ]
    angles = np.outer(np.arange(POSITIONS), 10000.0 ** (-np.arange(8) / 8))
    rotary = [numpy_helper.from_array(f(angles).astype(np.float32), f.__name__) for f in [np.cos, np.sin]]
    save(name, nodes, inputs, outputs_of(names, kind), [*PLAIN.graph.initializer, *rotary])


def make_decoders():
    past = [f"past_key_values.{cache}" for cache in CACHES]

    op = Builder("n")
    logits, *present = llama(op, "input_ids", past)
    start = op("Unsqueeze", op("Neg", "num_logits_to_keep"), op.constant(np.array([0])))
    kept = op("Slice", logits, start, op.constant(np.array([POSITIONS])), op.constant(np.array([1])))
    save_decoder("fused", op, [kept, *present], [value("num_logits_to_keep", T.INT64, [])], head_size="size")

    op = Builder("n")
    results = llama(op, "input_ids", [op("Cast", name, to=T.FLOAT) for name in past])
    save_decoder("half", op, [op("Cast", name, to=T.FLOAT16) for name in results], kind=T.FLOAT16)

    # Some exports give the attention a bias, here of zeros in the shape [batch, 1, tokens, total].
    op = Builder("n")
    queries = op("Unsqueeze", "input_ids", op.constant(np.array([1, 3])))
    keys = op("Unsqueeze", "attention_mask", op.constant(np.array([1, 2])))
    zeros = op("ConstantOfShape", op("Shape", op("Mul", queries, keys)))
    save_decoder("biased", op, llama(op, "input_ids", past, bias=zeros))

    # As in int8 exports, all tokens of a run share one scale.
    op = Builder("n")
    save_decoder("quantised", op, llama(op, "input_ids", past, quantises=True))

    # As in Optimum's merged graphs, one branch ignores the cache and the other handles only one token.
    cached, first, op = Builder("c"), Builder("f"), Builder("n")
    one_token = cached("Reshape", "input_ids", cached.constant(np.array([1, 1])))
    empty = first.constant(np.zeros((1, 2, 0, 16), np.float32))
    branches = {
        key: helper.make_graph(branch.nodes, key, [], outputs_of(results, T.FLOAT))
        for key, branch, results in [
            ("then_branch", cached, llama(cached, one_token, past)),
            ("else_branch", first, llama(first, "input_ids", [empty] * 4)),
        ]
    }
    results = op("If", "use_cache_branch", outputs=5, **branches)
    save_decoder("merged", op, results, [value("use_cache_branch", T.BOOL, [1])])


def make_stubs():
    """Graphs without weights, whose output is the ids as floats. Only their input and output names matter."""
    for name, inputs, output in [
        ("no-cache", ["input_ids"], "logits"),
        ("unknown-input", ["input_ids", "pixel_values"], "logits"),
        ("recurrent", ["input_ids", "past_conv.0"], "logits"),
        ("unknown-output", ["input_ids"], "scores"),
        ("pooled", ["input_ids"], "sentence_embedding"),
    ]:
        op = Builder("n")
        total = op("ReduceSum", op("Cast", "input_ids", to=T.FLOAT), op.constant(np.array([1])))
        nodes = [*op.nodes, helper.make_node("Identity", [total], [output])]
        save(name, nodes, [value(n, T.INT64, ["batch", "tokens"]) for n in inputs], [value(output, T.FLOAT, None)])


if __name__ == "__main__":
    shutil.rmtree(HERE / "variants", ignore_errors=True)
    (HERE / "variants").mkdir()
    make_decoders()
    make_stubs()

/** The `config.json` of the sizing guide's model. */
export const QWEN3_32B = {
  model_type: 'qwen3',
  hidden_size: 5_120,
  intermediate_size: 25_600,
  num_hidden_layers: 64,
  num_attention_heads: 64,
  num_key_value_heads: 8,
  head_dim: 128,
  vocab_size: 151_936,
  max_position_embeddings: 40_960,
};

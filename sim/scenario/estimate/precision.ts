/** The formats of weights, and how a config.json declares them. */
import { asValues, EstimateError, type ModelConfig } from './model-config.ts';

/** Bytes per weight. The 4-bit formats include a scale for each group: 128 weights in int4, and 16 in NVFP4. */
export const WEIGHT_BYTES = { bf16: 2, fp16: 2, fp8: 1, int8: 1, int4: 0.53, fp4: 0.5625 };
export type Precision = keyof typeof WEIGHT_BYTES;

export function readQuantisation({ values }: ModelConfig): ModelConfig['values'] | undefined {
  const section = values['quantization_config'] ?? values['compression_config'] ?? values['quantization'];
  return section === undefined ? undefined : asValues(section);
}

/** A mix of FP4 and FP8 counts as FP4. Engines serve unquantised weights in 16 bits, even if they are stored in 32. */
export function readPrecision(config: ModelConfig, modelName = ''): Precision {
  const settings = readQuantisation(config);
  // Some quantisers keep their settings in another file.
  if (settings === undefined && /fp[48]|int[48]|[48]-?bit|awq|gptq|gguf/i.test(modelName))
    throw new EstimateError(
      "the model's name suggests quantised weights, but it has no quantization_config; set --precision",
    );
  if (settings === undefined) return 'bf16';
  const methods = [settings, ...Object.values(asValues(settings['quantized_layers'])).map(asValues)].map(
    (one) => String(one['quant_algo'] ?? one['quant_method']).toLowerCase(),
  );
  if (methods.some((method) => method.endsWith('fp4'))) return 'fp4';
  if (
    methods[0].endsWith('fp8') ||
    (methods.length > 1 && methods.slice(1).every((one) => one.endsWith('fp8')))
  )
    return 'fp8';
  if (settings['load_in_4bit'] === true) return 'int4';
  if (settings['load_in_8bit'] === true) return 'int8';
  const groups = Object.values(asValues(settings['config_groups'])).map((group) => {
    const weights = asValues(asValues(group)['weights']);
    return `${weights['type'] === 'float' ? 'fp' : 'int'}${weights['num_bits']}`;
  });
  const format = groups.at(0) ?? `int${settings['bits'] ?? settings['w_bit']}`;
  if (format in WEIGHT_BYTES && groups.every((one) => one === format)) return format as Precision;
  throw new EstimateError(
    'quantization_config has an unknown or mixed format; choose the nearest one with --precision',
  );
}

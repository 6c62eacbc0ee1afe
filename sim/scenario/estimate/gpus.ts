/** Data-sheet figures of GPUs. docs/reference/estimates.md names the source of each. */
import type { z } from 'zod';
import { bandwidthField, mapField, numberField, sizeField } from '../../../formats/fields.ts';

const rateField = (about: string, least: number) =>
  bandwidthField(about, least * 1e9, 1e15, `at least ${least}GB/s (B is a byte, b a bit)`);

export const gpuSchema = mapField("A GPU's data sheet.", {
  memory: sizeField('Memory of one GPU.', 1e9, 1e13, 'a size from 1GB to 10TB'),
  bandwidth: rateField('Memory bandwidth.', 10),
  tflops: numberField('Dense 16-bit tensor TFLOPS, with 32-bit accumulation.', 1, 100_000),
  fp8Tflops: numberField('The same for FP8, if the GPU has it.', 1, 100_000).optional(),
  fp4Tflops: numberField('The same for FP4, if the GPU has it.', 1, 100_000).optional(),
  link: rateField('Bandwidth to the other GPUs, in one direction.', 1).optional(),
});

/** Sizes are in bytes, and bandwidths in bytes per second. */
export type Gpu = Readonly<z.output<typeof gpuSchema>>;

const GIB = 2 ** 30;
const PCIE_4 = 32e9;
const PCIE_5 = 64e9;

/**
 * Memory is the total that CUDA reports, which excludes the driver's part. Engines accumulate in 32 bits, which halves
 * the advertised dense rate of a GeForce card. The RTX 5090's FP4 rate is also half its data sheet's, because
 * benchmarks show no more than the other cards' ratio to FP8.
 */
export const GPUS = {
  rtx3090: { memory: 23.6 * GIB, bandwidth: 936e9, tflops: 71, link: PCIE_4 },
  rtx4090: { memory: 23.5 * GIB, bandwidth: 1_008e9, tflops: 165, fp8Tflops: 330, link: PCIE_4 },
  rtx5090: {
    memory: 31.4 * GIB,
    bandwidth: 1_792e9,
    tflops: 210,
    fp8Tflops: 419,
    fp4Tflops: 838,
    link: PCIE_5,
  },
  rtxpro6000: {
    memory: 95 * GIB,
    bandwidth: 1_792e9,
    tflops: 468,
    fp8Tflops: 936,
    fp4Tflops: 1_871,
    link: PCIE_5,
  },
  l4: { memory: 22 * GIB, bandwidth: 300e9, tflops: 121, fp8Tflops: 242, link: PCIE_4 },
  l40s: { memory: 44.4 * GIB, bandwidth: 864e9, tflops: 362, fp8Tflops: 733, link: PCIE_4 },
  'a100-40gb': { memory: 39.5 * GIB, bandwidth: 1_555e9, tflops: 312, link: 300e9 },
  a100: { memory: 79.2 * GIB, bandwidth: 2_039e9, tflops: 312, link: 300e9 },
  'a100-pcie': { memory: 79.2 * GIB, bandwidth: 1_935e9, tflops: 312, link: PCIE_4 },
  h100: { memory: 79.2 * GIB, bandwidth: 3_350e9, tflops: 989, fp8Tflops: 1_978, link: 450e9 },
  'h100-pcie': { memory: 79.2 * GIB, bandwidth: 2_000e9, tflops: 756, fp8Tflops: 1_513, link: PCIE_5 },
  h200: { memory: 139.8 * GIB, bandwidth: 4_800e9, tflops: 989, fp8Tflops: 1_978, link: 450e9 },
  b200: {
    memory: 178.4 * GIB,
    bandwidth: 7_700e9,
    tflops: 2_250,
    fp8Tflops: 4_500,
    fp4Tflops: 9_000,
    link: 900e9,
  },
} satisfies Record<string, Gpu>;

/** Finds a shipped GPU by a name such as `RTX 4090` or `h100-sxm`. */
export function findGpu(written: string): [name: string, gpu: Gpu] | undefined {
  const keyOf = (name: string): string =>
    name.toLowerCase().replace(/nvidia|geforce|sxm\d?|80gb|[\s_-]/g, '');
  return Object.entries(GPUS).find(([name]) => keyOf(name) === keyOf(written));
}

/** PCIe is slower than this, and NVLink faster. */
const NVLINK_BANDWIDTH = 100e9;

export function isPcie({ link = 0 }: Gpu): boolean {
  return link < NVLINK_BANDWIDTH;
}

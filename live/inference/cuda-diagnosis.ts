/** Explains why the `cuda` provider is unavailable: which library is missing, and how to install it. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const PROVIDER_LIBRARY = 'libonnxruntime_providers_cuda.so';

/** @param runtime the folder of the onnxruntime-node package */
export function diagnoseCuda(runtime = findRuntime()): string {
  if (process.platform !== 'linux' || process.arch !== 'x64')
    return 'onnxruntime-node supports CUDA on Linux x64 only; use the webgpu provider';
  const library = join(runtime, 'bin/napi-v6/linux/x64', PROVIDER_LIBRARY);
  if (!existsSync(library)) {
    // The variable overrides the script's flag, and may still be `skip` from the installation.
    const script = `'${join(runtime, 'script/install.js').replaceAll("'", "'\\''")}'`;
    return (
      `${PROVIDER_LIBRARY} is missing. Install it, and again after every \`npm ci\`, with ` +
      `\`ONNXRUNTIME_NODE_INSTALL=cuda12 node ${script}\`. It also needs NVIDIA's driver, the CUDA runtime and cuDNN 9`
    );
  }
  const { stdout, error } = spawnSync('ldd', [library], { encoding: 'utf8', timeout: 10_000 });
  return error === undefined
    ? explainLdd(stdout)
    : `run \`ldd ${library}\` to see which libraries are missing`;
}

/** Turns the output of `ldd` for the provider's library into a remedy. */
export function explainLdd(output: string): string {
  const missing = Array.from(output.matchAll(/^\s*(\S+) => not found/gm), (match) => match[1]);
  if (missing.length === 0)
    return "no library is missing; check the GPU and NVIDIA's driver with `nvidia-smi`";
  // The install script's setting says cuda12 whichever version the library was linked with.
  const major = /libcu(?:dart|blas|blasLt)\.so\.(\d+)/.exec(output)?.[1] ?? '13';
  const packages = new Set(
    missing.flatMap((name) => {
      if (name.startsWith('libcudnn')) return `libcudnn9-cuda-${major}`;
      if (name.startsWith('libcuda.so')) return 'cuda-drivers';
      return /^lib(?:cu|nv)/.test(name) ? `cuda-libraries-${major}-0` : [];
    }),
  );
  const remedy =
    packages.size === 0
      ? 'Add their folder to LD_LIBRARY_PATH'
      : `With NVIDIA's package repository set up, run \`sudo apt-get install ${[...packages].join(' ')}\`, ` +
        'or add their folder to LD_LIBRARY_PATH if they are installed';
  return `these libraries are missing: ${[...new Set(missing)].join(', ')}. ${remedy}`;
}

function findRuntime(): string {
  return dirname(createRequire(import.meta.url).resolve('onnxruntime-node/package.json'));
}

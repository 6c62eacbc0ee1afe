import { execSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { diagnoseCuda, explainLdd } from '../../../live/inference/cuda-diagnosis.ts';
import { TINY_EMBED, useVariants } from './tiny-models.ts';

describe('the diagnosis of the cuda provider', () => {
  it('names the missing libraries and the packages of their CUDA version', () => {
    const message = explainLdd(
      [
        '\tlibcublasLt.so.12 => not found',
        '\tlibcudart.so.12 => /usr/local/cuda/lib64/libcudart.so.12 (0x00007f)',
        '\tlibcudnn.so.9 => not found',
      ].join('\n'),
    );
    expect(message).to.include('missing: libcublasLt.so.12, libcudnn.so.9.');
    expect(message).to.include('apt-get install cuda-libraries-12-0 libcudnn9-cuda-12`');
  });

  it('points to the driver if no library is missing', () => {
    expect(explainLdd('\tlibc.so.6 => /lib/libc.so.6 (0x00007f)')).to.include('nvidia-smi');
  });

  if (process.platform !== 'linux' || process.arch !== 'x64') return;
  const variant = useVariants();

  it('gives an install command that overrides ONNXRUNTIME_NODE_INSTALL=skip', () => {
    const runtime = variant(TINY_EMBED, {
      'script/install.js': 'console.log(process.env.ONNXRUNTIME_NODE_INSTALL)',
    });
    const [, command] = /with `(.*?)`/.exec(diagnoseCuda(runtime))!;
    const env = { ...process.env, ONNXRUNTIME_NODE_INSTALL: 'skip' };
    expect(execSync(command, { env, encoding: 'utf8' })).to.equal('cuda12\n');
  });

  it("asks ldd about the provider's library", () => {
    // In place of the CUDA library, we use a real library that has been moved away from its dependency.
    const binaries = 'bin/napi-v6/linux/x64';
    const binding = new URL(
      `../../../node_modules/onnxruntime-node/${binaries}/onnxruntime_binding.node`,
      import.meta.url,
    );
    const runtime = variant(TINY_EMBED, {
      [`${binaries}/libonnxruntime_providers_cuda.so`]: readFileSync(binding),
    });
    expect(diagnoseCuda(runtime)).to.include('missing: libonnxruntime.so.1.');
  });
});

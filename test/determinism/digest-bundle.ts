import { build } from 'esbuild';
import { fileURLToPath } from 'node:url';

/**
 * Bundles the simulator into one script that defines `watershed.digestsOf` on any JavaScript engine. The bundle
 * targets browsers, so the build fails if the simulator imports a Node module.
 */
export async function bundleDigestPrinter(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL('./digest-printer.ts', import.meta.url))],
    bundle: true,
    platform: 'browser',
    format: 'iife',
    globalName: 'watershed',
    target: 'es2022',
    write: false,
    logLevel: 'silent',
  });
  return outputFiles[0].text;
}

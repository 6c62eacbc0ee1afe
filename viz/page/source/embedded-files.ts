/** Decodes the files that `standaloneHtml` embedded in this page. */
export async function readEmbeddedFiles(): Promise<Record<string, Uint8Array>> {
  const files: Record<string, Uint8Array> = {};
  for (const script of document.querySelectorAll<HTMLElement>('script[data-file]')) {
    const binary = atob(script.textContent);
    const compressed = new Uint8Array(binary.length);
    for (let i = 0; i < binary.length; i++) compressed[i] = binary.charCodeAt(i);
    const stream = new Blob([compressed]).stream().pipeThrough(new DecompressionStream('gzip'));
    files[script.dataset['file']!] = new Uint8Array(await new Response(stream).arrayBuffer());
  }
  return files;
}

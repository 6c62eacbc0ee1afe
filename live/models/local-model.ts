/** Opens a model on this machine, and applies the checks that a node applies to a received version. */
import { closeSync, existsSync, openSync, readdirSync, readSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { TOKENIZER_FILE } from './archive.ts';
import { checkFileNames, ModelError } from './file-names.ts';
import { exportRemedy, GGUF_REMEDY, MODEL_CARD, selectFiles } from './hub-layout.ts';
import { readModelCard } from './model-card.ts';
import type { ModelFiles, PackedFile } from './model-files.ts';
import { checkExternalData, scanGraph, type GraphOutline } from './onnx-scan.ts';

const MAX_FOLDER_DEPTH = 3;
const MAX_FOLDER_ENTRIES = 20_000;
const LFS_POINTER = 'version https://git-lfs.';
/** The end of a snapshot's path in the Hugging Face cache. */
const SNAPSHOT = /^(.*)[/\\]models--(.+?)--([^/\\]+)[/\\]snapshots[/\\]([0-9a-f]{40})(?:[/\\]|$)/;

/** Opens a folder in the hub's layout, or an ONNX file. `variant` chooses among a folder's graphs. Throws a ModelError. */
export async function openLocalModel(path: string, variant?: string): Promise<ModelFiles> {
  if (!existsSync(path)) throw new ModelError(`there is no file ${path}`);
  if (statSync(path).isDirectory()) return openFolder(path, variant);
  if (variant !== undefined)
    throw new ModelError(`--file chooses a graph in a folder or a repository, but ${path} is a file`);
  return openGraph(path);
}

async function openFolder(path: string, variant: string | undefined): Promise<ModelFiles> {
  const { prefix, graph, companions } = selectFiles(path, listFiles(path), variant);
  const folder = new ModelFolder(join(path, prefix), path);
  const named = [graph, ...companions].map((name) => folder.fileOf(name));
  const outline = await scanGraph(join(folder.path, graph), graph);
  const { licence } = readModelCard(join(path, MODEL_CARD));
  return {
    ...folder.withExternalData(graph, outline, named),
    ...(licence !== undefined && { licence }),
    ...(folder.origin !== undefined && { origin: folder.origin }),
  };
}

/** Opens an ONNX file. If the graph takes tokens, its folder is included for the tokenizer. */
async function openGraph(path: string): Promise<ModelFiles> {
  const stats = statSync(path);
  if (!stats.isFile()) throw new ModelError(`${path} is neither a file nor a folder`);
  if (stats.size === 0) throw new ModelError(`${path} is empty`);
  refusePointer(path);
  if (readStart(path).startsWith('GGUF')) throw new ModelError(`${path} is a GGUF file. ${GGUF_REMEDY}`);
  if (/\.(safetensors|pt|pth)$|pytorch_model.*\.bin$/.test(path))
    throw new ModelError(
      `${path} holds weights, but no ONNX graph. ${exportRemedy(dirname(path), existsSync(join(dirname(path), 'modules.json')))}`,
    );
  const name = basename(path);
  const outline = await scanGraph(path, name);
  if (outline.inputs.includes('input_ids')) {
    const parents = [join(path, '..', '..'), dirname(path)];
    const isInOnnxFolder = basename(resolve(dirname(path))) === 'onnx';
    const top = parents.slice(isInOnnxFolder ? 0 : 1).find((one) => existsSync(join(one, TOKENIZER_FILE)));
    return openFolder(top ?? dirname(path), relative(top ?? dirname(path), path));
  }
  const graph = outline.externalData.size === 0 || /\.onnx$/i.test(name) ? name : `${name}.onnx`;
  // The user named this file, so it may be a link to anywhere.
  const file = { name: graph, size: stats.size, content: realpathSync(path) };
  return new ModelFolder(dirname(path), dirname(path)).withExternalData(graph, outline, [file]);
}

/** Lists the files near the top of a folder, as paths with forward slashes. Hidden folders are skipped. */
function listFiles(top: string): string[] {
  const names: string[] = [];
  let entries = 0;
  const visit = (prefix: string, depth: number): void => {
    for (const entry of readdirSync(join(top, prefix), { withFileTypes: true })) {
      if (++entries > MAX_FOLDER_ENTRIES)
        throw new ModelError(`${top} has more than ${MAX_FOLDER_ENTRIES} files; name the model's own folder`);
      if (entry.name.startsWith('.') || entry.name === '__MACOSX') continue;
      if (!entry.isDirectory()) names.push(prefix + entry.name);
      else if (depth < MAX_FOLDER_DEPTH) visit(`${prefix}${entry.name}/`, depth + 1);
    }
  };
  visit('', 0);
  return names;
}

/** Resolves a model's file names. Links must stay inside its folder or hub cache, so they cannot expose private files. */
class ModelFolder {
  readonly path: string;
  readonly origin: ModelFiles['origin'];
  private readonly boundary: string;

  constructor(path: string, top: string) {
    this.path = path;
    const real = realpathSync(top);
    const [, cache, owner, name, commit] = SNAPSHOT.exec(real) ?? [];
    this.boundary = cache ?? real;
    this.origin = commit === undefined ? undefined : { repository: `${owner}/${name}`, commit };
  }

  fileOf(name: string): PackedFile {
    const path = join(this.path, name);
    if (!existsSync(path)) throw new ModelError(`${path} is a broken link; download the model again`);
    const content = realpathSync(path);
    if (relative(this.boundary, content).split(sep)[0] === '..')
      throw new ModelError(
        `${path} is a link that leaves the model's folder. If you trust it, replace it with a copy of ${content}`,
      );
    const stats = statSync(content);
    if (!stats.isFile()) throw new ModelError(`${path} is not a regular file`);
    refusePointer(path);
    return { name, size: stats.size, content };
  }

  withExternalData(graph: string, outline: GraphOutline, named: readonly PackedFile[]): ModelFiles {
    const files = new Map(named.map((file) => [file.name, file]));
    for (const name of outline.externalData.keys())
      if (!files.has(name) && existsSync(join(this.path, name))) files.set(name, this.fileOf(name));
    checkExternalData(graph, outline, (name) => files.get(name)?.size);
    if (files.size > 1) checkFileNames([...files.keys()]);
    return { folder: this.path, graph, outline, files: [...files.values()] };
  }
}

function refusePointer(path: string): void {
  if (readStart(path) === LFS_POINTER)
    throw new ModelError(
      `${path} is a Git LFS pointer, not the file itself. Run git lfs pull in its folder.`,
    );
}

function readStart(path: string): string {
  const start = Buffer.alloc(LFS_POINTER.length);
  const file = openSync(path, 'r');
  try {
    return start.toString('latin1', 0, readSync(file, start));
  } finally {
    closeSync(file);
  }
}

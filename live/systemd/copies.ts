/** Copies the files that a service cannot read where they are. Root owns the copies, and the service's group may read them. */
import { existsSync, mkdirSync, realpathSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { openLocalModel } from '../models/local-model.ts';
import type { Copy } from './environment.ts';
import { isModel } from './named-files.ts';
import { placesOf, type PathChange } from './installation.ts';
import { run } from './system.ts';

/** A copy whose source has been deleted since is kept. */
export async function copyNamedFile(change: PathChange, service: string): Promise<void> {
  const { source, after: target } = change;
  if (source === undefined || !existsSync(source)) return;
  if (!isModel(change)) return copyFile({ source, target }, service);
  const isFolder = statSync(source).isDirectory();
  const folder = modelFolderOf(target, placesOf(service).models);
  const staged = `${folder}.new`;
  rmSync(staged, { recursive: true, force: true });
  mkdirSync(dirname(staged), { recursive: true });
  if (isFolder) run(['cp', '-R', '--dereference', '--reflink=auto', source, staged]);
  else await copyGraph(source, staged, service);
  run(['chgrp', '-R', service, staged]);
  run(['chmod', '-R', 'u=rwX,g=rX,o=', staged]);
  replaceFolder(staged, folder);
}

/** Returns the folder of a model's copy, below which `path` may name a graph. */
function modelFolderOf(path: string, models: string): string {
  return join(models, relative(models, path).split(sep)[0]!);
}

/** A graph needs its weights and tokenizer, but not the other files beside it. */
async function copyGraph(source: string, folder: string, service: string): Promise<void> {
  const { files } = await openLocalModel(source);
  for (const { name, content } of files)
    if (typeof content === 'string') copyFile({ source: content, target: join(folder, name) }, service);
}

export function copyFile({ source, target }: Copy, service: string): void {
  run(['install', '-D', '--mode=640', `--group=${service}`, source, target]);
}

/** Copies a repository of the hub's cache, with the links between its files. */
export function copyTree({ source, target }: Copy): void {
  mkdirSync(dirname(target), { recursive: true });
  run(['cp', '-R', '--reflink=auto', '--no-target-directory', realpathSync(source), target]);
}

/** Removes `folder` if there is nothing to put in its place. */
export function replaceFolder(staged: string, folder: string): void {
  rmSync(folder, { recursive: true, force: true });
  if (existsSync(staged)) renameSync(staged, folder);
}

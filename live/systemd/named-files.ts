/** The files that node.yaml names: where the service finds each one, and the rewriting of their paths. */
import { existsSync, lstatSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { isScalar, isSeq, parseDocument, type Document } from 'yaml';
import { writeDurably } from '../base/durable-file.ts';
import { BUILT_IN, PUBLISHED, REMOTE } from '../folder/settings-schema.ts';
import { readSettingsText, SETTINGS_FILE, type NodeSettings } from '../folder/settings.ts';
import { isHubSource } from '../models/hub-settings.ts';
import { openLocalModel } from '../models/local-model.ts';
import { canRead, isInside } from './reach.ts';
import { placesOf, realPathOf, ServiceError, type PathChange, type Service } from './installation.ts';

type Key = PathChange['key'];

export function isCertificate({ key }: Pick<PathChange, 'key'>): boolean {
  return key[0] === 'users';
}

export function isModel({ key }: Pick<PathChange, 'key'>): boolean {
  return key[0] === 'models';
}

/** Returns the changes that the service needs. `folder` is the node's present place. */
export async function planPaths(
  service: Service,
  folder: string,
  settings: NodeSettings,
): Promise<PathChange[]> {
  const document = readDocument(folder);
  const plans = listPaths(service.name, settings, document).map(
    async ({ key, copy }): Promise<PathChange[]> => {
      const before = document.getIn(key);
      if (typeof before !== 'string')
        throw new ServiceError(
          `${key.join('.')} in ${SETTINGS_FILE} uses a YAML alias; write the path itself`,
        );
      const earlier = service.changes.find((one) => one.key.at(-1) === key.at(-1) && one.after === before);
      if (earlier !== undefined) return [{ ...earlier, key }];
      const path = locate(before, service.home, folder);
      const change = (after: string): PathChange[] => (after === before ? [] : [{ key, before, after }]);
      if (isInside(folder, path)) return change(relative(folder, path) || '.');
      if (!existsSync(path))
        throw new ServiceError(`${path} does not exist; correct ${key.join('.')} in ${SETTINGS_FILE}`);
      // A renewal can leave a key that only root may read, whatever the modes are today.
      if (!isCertificate({ key }) && canRead(path)) return change(path);
      const isGraph = isModel({ key }) && statSync(path).isFile();
      return [
        { key, before, after: isGraph ? join(copy, (await openLocalModel(path)).graph) : copy, source: path },
      ];
    },
  );
  return (await Promise.all(plans)).flat();
}

/** Lists the settings that are paths, each with the place for its copy. */
function listPaths(name: string, settings: NodeSettings, document: Document): { key: Key; copy: string }[] {
  const places = placesOf(name);
  const paths: { key: Key; copy: string }[] = [];
  if (settings.users?.certificateFile !== undefined)
    paths.push(
      { key: ['users', 'certificateFile'], copy: join(places.settings, 'fullchain.pem') },
      { key: ['users', 'keyFile'], copy: join(places.settings, 'privkey.pem') },
    );
  for (const [index, { model, apiKeyFile }] of settings.upstreams.entries())
    if (apiKeyFile !== undefined)
      paths.push({
        key: ['upstreams', index, 'apiKeyFile'],
        copy: join(places.settings, `${encodeURIComponent(model)}.key`),
      });
  for (const [model, { source }] of Object.entries(settings.models)) {
    if ([BUILT_IN, PUBLISHED, REMOTE].includes(source) || isHubSource(source)) continue;
    const isShort = isScalar(document.getIn(['models', model], true));
    const key = isShort ? ['models', model] : ['models', model, 'source'];
    paths.push({ key, copy: join(places.models, encodeURIComponent(model)) });
  }
  return paths;
}

/**
 * Returns the absolute path that the node's owner meant. Links are followed only out of the node's folder: certbot
 * renews a certificate by changing its own links, and root must not copy through a link that the service can change.
 */
function locate(written: string, home: string, folder: string): string {
  const path = written.startsWith('~/') ? join(home, written.slice(2)) : resolve(folder, written);
  const top = ancestorsOf(path).find((one) => realPathOf(one) === folder);
  if (top === undefined) return path;
  const inside = join(folder, relative(top, path));
  const link = ancestorsOf(inside).find((one) => lstatSync(one, { throwIfNoEntry: false })?.isSymbolicLink());
  if (link === undefined || !existsSync(inside)) return inside;
  const target = join(resolve(dirname(link), readlinkSync(link)), relative(link, inside));
  return locate(target, home, folder);
}

/** Returns an absolute path and the folders above it, outermost first. */
function ancestorsOf(path: string): string[] {
  return path === sep ? [] : [...ancestorsOf(dirname(path)), path];
}

export function applyChanges(folder: string, changes: readonly PathChange[]): void {
  const edits = changes.map(({ key, before, after }) => ({ key, from: before, to: after }));
  rewriteSettings(folder, (text) => replacePaths(text, edits));
}

export function revertChanges(folder: string, changes: readonly PathChange[]): void {
  rewriteSettings(folder, (text) => withoutChanges(text, changes));
}

/** Returns the text of node.yaml with its original paths. A path that was edited since the installation stays as it is. */
export function withoutChanges(text: string, changes: readonly PathChange[]): string {
  const upstreams = parse(text).get('upstreams');
  const indices = isSeq(upstreams) ? [...upstreams.items.keys()] : [];
  // The upstreams may have been reordered.
  const keysOf = (key: Key): Key[] => (key[0] === 'upstreams' ? indices.map((i) => key.with(1, i)) : [key]);
  return replacePaths(
    text,
    changes.flatMap(({ key, before, after }) =>
      keysOf(key).map((one) => ({ key: one, from: after, to: before })),
    ),
  );
}

function rewriteSettings(folder: string, rewrite: (text: string) => string): void {
  const file = join(folder, SETTINGS_FILE);
  const original = readSettingsText(folder);
  const text = rewrite(original);
  if (text !== original) writeDurably(file, text, statSync(file).mode & 0o777);
}

/** Edits the text in place, so that comments and layout stay. */
function replacePaths(original: string, edits: readonly { key: Key; from: string; to: string }[]): string {
  let text = original;
  for (const { key, from, to } of edits) {
    const scalar = parse(text).getIn(key, true);
    if (!isScalar(scalar) || scalar.value !== from) continue;
    const [start, end] = scalar.range!;
    const isPlain = /^[\w.]*\/[\w./-]*$/.test(to);
    text = text.slice(0, start) + (isPlain ? to : JSON.stringify(to)) + text.slice(end);
  }
  return text;
}

function readDocument(folder: string): Document {
  return parse(readSettingsText(folder));
}

/** Like the node, it reads a no-break space as a space. */
function parse(text: string): Document {
  return parseDocument(text.replaceAll('\u00a0', ' '));
}

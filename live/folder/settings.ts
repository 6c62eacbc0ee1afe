/** `node.yaml`: the choices of a node's owner. It is read with the scenario parser, so errors have the same form. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { z } from 'zod';
import { MAX_MODELS } from '../../core/schema/manifest.ts';
import { oneOf } from '../../formats/fields.ts';
import { FileProblems } from '../../formats/problems.ts';
import { readText } from '../../formats/read-text.ts';
import { formatProblems, type Problem } from '../../formats/problem-report.ts';
import { parseSource, SourcePath } from '../../formats/source.ts';
import { readUpstreams, UpstreamConfigError, type UpstreamConfig } from '../upstream/config.ts';
import { PUBLISHED, REMOTE, settingsSchema } from './settings-schema.ts';

export const SETTINGS_FILE = 'node.yaml';

type Written = z.output<typeof settingsSchema>;

export interface NodeSettings extends Omit<Written, 'upstreams'> {
  readonly upstreams: readonly UpstreamConfig[];
}

/** The message lists each problem with its line. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
}

/** Throws SettingsError. */
export function readSettings(folder: string): NodeSettings {
  return parseSettings(readSettingsText(folder), folder);
}

/** Throws SettingsError. */
export function readSettingsText(folder: string): string {
  const path = join(folder, SETTINGS_FILE);
  if (!existsSync(path))
    throw new SettingsError(
      `${folder} has no ${SETTINGS_FILE}; give a node's folder, or create one with: watershed node init ${folder}`,
    );
  const read = readText(path);
  if ('problem' in read) throw errorOf([read.problem]);
  return read.text;
}

/** Throws SettingsError. Relative paths in the text are relative to `folder`. */
export function parseSettings(text: string, folder: string): NodeSettings {
  // Text copied from a web page often has no-break spaces, which YAML does not treat as whitespace.
  const spaced = text.replaceAll('\u00a0', ' ');
  const { source, problems: found } = parseSource(join(folder, SETTINGS_FILE), spaced);
  if (source === undefined) throw errorOf(found);
  const problems = new FileProblems();
  for (const problem of found) problems.push(problem);
  const root = new SourcePath(source, []);
  // A section whose lines are all commented out is absent.
  const data = Object.fromEntries(Object.entries(source.data).filter(([, value]) => value !== null));
  const parsed = settingsSchema.safeParse(data, { error: expectationOf });
  if (!parsed.success) {
    problems.addIssues(root, data, parsed.error.issues);
    throw errorOf(problems.list);
  }
  checkRoles(parsed.data, root, problems);
  checkPorts(parsed.data, root, problems);
  const upstreams = upstreamsOf(parsed.data, folder, root, problems);
  checkModels(parsed.data, upstreams, root, problems);
  if (problems.list.length > 0) throw errorOf(problems.list);
  return { ...parsed.data, upstreams };
}

/** Resolves a path in node.yaml. */
export function pathIn(folder: string, written: string): string {
  return written.startsWith('~/') ? join(homedir(), written.slice(2)) : resolve(folder, written);
}

function checkRoles(settings: Written, root: SourcePath, problems: FileProblems): void {
  const { roles, address, listen, podStorage } = settings;
  const place = root.at('roles');
  if (new Set(roles).size < roles.length) problems.add(place, 'a role is listed twice', 'each role once');
  for (const [role, key, example] of [
    ['pod-host', 'podStorage', '{ size: 10GB }'],
    ['compute', 'compute', '{ memory: 4GB }'],
  ] as const) {
    if (roles.includes(role) && settings[key] === undefined)
      problems.add(place, `a ${role} node has no ${key} section`, `a line such as "${key}: ${example}"`);
    if (!roles.includes(role) && settings[key] !== undefined)
      problems.addOfKey(root.at(key), `${key} has no effect on this node`, `${role} among its roles`);
  }
  if (podStorage !== undefined && (podStorage.maxPod ?? 0) > podStorage.size)
    problems.add(root.at('podStorage', 'maxPod'), 'maxPod is larger than size', 'at most size');
  if (address !== null) return;
  if (roles.some((role) => role !== 'compute'))
    problems.add(
      root.at('address'),
      'only a compute node can have no address',
      'HOST:PORT, or roles: [compute]',
    );
  if (listen !== undefined)
    problems.addOfKey(root.at('listen'), 'a node without an address does not listen', 'no listen line');
}

function checkPorts(
  { address, listen, users, metrics }: Written,
  root: SourcePath,
  problems: FileProblems,
): void {
  const owners = new Map<number, string>();
  for (const [key, section] of Object.entries({ address: listen ?? address, users, metrics })) {
    if (section === undefined || section === null || section.port === 0) continue;
    const other = owners.get(section.port);
    if (other !== undefined)
      problems.add(
        root.at(key, 'port'),
        `port ${section.port} is also used by ${other}`,
        'a port of its own',
      );
    owners.set(section.port, key);
  }
}

function checkModels(
  { roles, models, compute }: Written,
  upstreams: readonly UpstreamConfig[],
  root: SourcePath,
  problems: FileProblems,
): void {
  const entries = Object.entries(models);
  const names = [
    ...Object.keys(models),
    ...upstreams.map(({ model }) => model),
    ...(compute?.supports ?? []),
  ];
  if (new Set(names).size > MAX_MODELS)
    problems.addOfKey(
      root.at('models'),
      'there are too many models',
      `at most ${MAX_MODELS}, with the upstreams and compute.supports`,
    );
  for (const [name, { source }] of entries) {
    const place = root.at('models', name);
    if (source !== REMOTE && !roles.includes('compute'))
      problems.add(place, 'only a compute node runs models', `${REMOTE}, or compute among the roles`);
    if (upstreams.some(({ model }) => model === name))
      problems.addOfKey(place, `${name} also has an upstream`, 'each model once');
  }
  const pinned = entries.filter(([, { source }]) => source !== REMOTE && source !== PUBLISHED);
  if (compute !== undefined && pinned.reduce((sum, [, { memory }]) => sum + memory, 0) > compute.memory)
    problems.add(
      root.at('compute', 'memory'),
      'the models need more memory than this',
      'more, or fewer models',
    );
  if (compute?.device !== undefined && compute.provider !== 'cuda')
    problems.add(
      root.at('compute', 'device'),
      'only the cuda provider can choose a device',
      'provider: cuda, or no device',
    );
  if (upstreams.length > 0 && !roles.includes('compute'))
    problems.addOfKey(
      root.at('upstreams'),
      'upstreams has no effect on this node',
      'compute among its roles',
    );
}

function upstreamsOf(
  written: Written,
  folder: string,
  root: SourcePath,
  problems: FileProblems,
): UpstreamConfig[] {
  try {
    return readUpstreams(written.upstreams).map((upstream) =>
      upstream.apiKeyFile === undefined
        ? upstream
        : { ...upstream, apiKeyFile: pathIn(folder, upstream.apiKeyFile) },
    );
  } catch (error) {
    if (!(error instanceof UpstreamConfigError)) throw error;
    const [, index, key] = /^upstreams\[(\d+)\](?:\.(\w+))?/.exec(error.message) ?? [];
    const steps = index === undefined ? [] : [Number(index), ...(key === undefined ? [] : [key])];
    problems.addOfKey(root.at('upstreams', ...steps), error.message, '');
    return [];
  }
}

const TYPE_NAMES: Readonly<Record<string, string>> = {
  number: 'a number',
  int: 'a whole number',
  string: 'a string',
  boolean: 'true or false',
  array: 'a list in square brackets',
  object: 'a map of keys and values',
};

/** Returns the expected form of a field that has no error message of its own, for `FileProblems` to print. */
function expectationOf(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'unrecognized_keys') return oneOf(Object.keys((issue.inst as z.ZodObject).shape));
  if (issue.code === 'invalid_type') return TYPE_NAMES[issue.expected];
  if (issue.code === 'too_big') return `at most ${issue.maximum}`;
  if (issue.code !== 'too_small') return undefined;
  return issue.origin === 'number' ? `at least ${issue.minimum}` : 'a value that is not empty';
}

/** A line that may hold an API key is not quoted, because the message may end up in a log. */
const SECRET = /api[-_]?key|\b(key|token|url)\s*:/i;

function errorOf(problems: readonly Problem[]): SettingsError {
  const reworded = problems.map(({ found, expected, hint, excerpt, ...place }) => {
    // The rules of the `users` section state their remedy as a sentence.
    const isSentence = /^(set |remove |a proxy on )/.test(expected);
    return {
      ...place,
      found: isSentence ? `${found}; ${expected}` : found,
      expected: (isSentence ? '' : expected)
        .replace(/^expected /, '')
        .replace('"scenario: quickstart"', '"region: eu/fr"')
        .replace(/\b(a YAML|a|one) scenario\b/, "one node's settings"),
      hint: hint.startsWith('scenarios/') ? '`watershed node init` writes an example' : hint,
      excerpt: SECRET.test(excerpt) ? '' : excerpt,
    };
  });
  return new SettingsError(formatProblems(reworded.sort((left, right) => left.line - right.line)));
}

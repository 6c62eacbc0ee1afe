import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { ESLint } from 'eslint';
import ts from 'typescript';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

// Snippets are linted under these file names.
const CORE = 'core/kernel/time.ts';
const DEEP_CORE = 'core/node/node.ts';
const WORLD = 'sim/world/world.ts';
const SCHEDULE = 'sim/engine/schedule.ts';
const FILES = 'sim/record/files.ts';
const LIVE = 'live/node/driver.ts';
const ARCHIVE = 'live/portability/archive.ts';
const PAGE = 'viz/build.ts';

const eslint = new ESLint({ cwd: ROOT });

/** Returns the rules that `code` violates as the content of `file`, ignoring unused names. */
async function brokenRules(file: string, code: string): Promise<string[]> {
  const [{ messages }] = await eslint.lintText(code, { filePath: join(ROOT, file) });
  const rules = messages.map(({ ruleId, message }) => ruleId ?? `not understood: ${message}`);
  return [...new Set(rules)].filter((rule) => rule !== '@typescript-eslint/no-unused-vars').sort();
}

const IMPORTS = 'no-restricted-imports';
const GLOBALS = 'no-restricted-globals';
const MATH = 'no-restricted-properties';
const SYNTAX = 'no-restricted-syntax';

describe('the linter refuses', function () {
  this.timeout(60_000);

  const imports: [string, string][] = [
    [CORE, `import { readFileSync } from 'node:fs';\nexport const a = readFileSync;`],
    [CORE, `import fs from 'fs';\nexport const a = fs;`],
    [CORE, `import seedrandom from 'seedrandom';\nexport const a = seedrandom;`],
    [CORE, `import type { Server } from 'node:http';\nexport type A = Server;`],
    [CORE, `export { World } from '../../sim/world/world.ts';`],
    [CORE, `export * from '../../live/node/driver.ts';`],
    [DEEP_CORE, `import { World } from '../../sim/world/world.ts';\nexport const a = World;`],
    [DEEP_CORE, `import type { Frame } from '../../sim/record/frame.ts';\nexport type A = Frame;`],
    [DEEP_CORE, `import '../../test/support/rig.ts';`],
    [CORE, `import { ASK } from '../schema/kinds.ts';\nexport const a = ASK;`],
    ['core/trust/genesis.ts', `import type { Node } from '../membership/node.ts';\nexport type A = Node;`],
    [
      'core/settings/settings.ts',
      `import type { Node } from '../node/node-state.ts';\nexport type A = Node;`,
    ],
    ['core/pods/metadata/lease.ts', `import '../../governance/governance.ts';`],
    ['core/pods/metadata/deeper/a.ts', `import '../../../governance/governance.ts';`],
    ['core/economy/ledger/state.ts', `import '../../node/node.ts';`],
    ['core/a-feature-of-others/a.ts', `import { boot } from '../node/node.ts';\nexport const a = boot;`],
    [WORLD, `import { readFileSync } from 'node:fs';\nexport const a = readFileSync;`],
    [WORLD, `import { z } from 'zod';\nexport const a = z;`],
    [SCHEDULE, `import { Worker } from 'node:worker_threads';\nexport const a = Worker;`],
    [WORLD, `import '../../live/node/driver.ts';`],
    [FILES, `import '../../cli/main.ts';`],
    [FILES, `import '../../test/support/rig.ts';`],
    ['sim/scenario/resolved.ts', `import '../../live/node/driver.ts';`],
    ['sim/invariants/all.ts', `import '../world/world.ts';`],
    ['sim/invariants/requests/deadlines.ts', `import '../../checks/lineage.ts';`],
    ['sim/invariants/pods/policy/retention.ts', `import '../../../world/world.ts';`],
    ['sim/invariants/pods/policy/retention.ts', `import '../../../../core/node/node.ts';`],
    [LIVE, `import '../portability/archive.ts';`],
    [LIVE, `import '../http/http.ts';`],
    [LIVE, `import { World } from '../../sim/world/world.ts';\nexport const a = World;`],
    [LIVE, `import type { Frame } from '../../sim/record/frame.ts';\nexport type A = Frame;`],
    ['live/client/caller.ts', `import '../../sim/world/world.ts';`],
    [ARCHIVE, `import '../../sim/world/world.ts';`],
    [ARCHIVE, `import '../../cli/main.ts';`],
    [ARCHIVE, `import { LiveNode } from '../node/live-node.ts';\nexport const a = LiveNode;`],
    [LIVE, `import '../../cli/main.ts';`],
    [LIVE, `import '../../test/support/rig.ts';`],
    [PAGE, `import { READY } from '../core/node/node-state.ts';\nexport const a = READY;`],
    [PAGE, `import type { Node } from '../core/node/node-state.ts';\nexport type A = Node;`],
    [PAGE, `import '../live/node/driver.ts';`],
    [PAGE, `import '../live/base/identity.ts';`],
    ['sim/study/study.ts', `await import('../../viz/study/report-file.ts');`],
    ['sim/study/study.ts', 'await import(`../../viz/${name}.ts`);'],
    ['sim/study/study.ts', `export type A = import('../../viz/data/money.ts').Money;`],
    ['sim/study/study.ts', `import '../../index.ts';`],
    ['sim/extensions/built-ins.ts', `import '../people/users/users.ts';`],
    ['formats/units.ts', `import '../sim/scenario/schema.ts';`],
    ...['client/a', 'folder/a', 'cluster/a', 'ops/a', 'host/a', 'unlisted/a'].map(
      (file): [string, string] => [
        `live/${file}.ts`,
        `import type { A } from '../../sim/scenario/resolved.ts';`,
      ],
    ),
    ['live/index.ts', `export * from '../sim/conform/wire.ts';`],
    ['live/cluster/routes.ts', `import '../host/runtime.ts';`],
    ['live/client/own-node.ts', `await import('../host/runtime.ts');`],
    ['cli/main.ts', `import '../test/support/rig.ts';`],
    [LIVE, `import { request } from 'node:https';`],
    ['viz/data/view.ts', `import '../page/store.ts';`],
  ];
  for (const [file, code] of imports) {
    it(`in ${file}: ${code.split('\n')[0]}`, async () => {
      // ESLint's rule checks packages, and our rule of the same name checks files.
      expect((await brokenRules(file, code)).join()).to.include(IMPORTS);
    });
  }

  const names: [string, string][] = [
    [GLOBALS, 'export const a = Date.now();'],
    [GLOBALS, 'export const a = new Date();'],
    [GLOBALS, 'export const a = Promise.resolve(1);'],
    [GLOBALS, 'export const a = globalThis;'],
    [GLOBALS, `export const a = new Intl.Collator();`],
    [GLOBALS, 'setTimeout(() => undefined, 1);'],
    [GLOBALS, 'setInterval(() => undefined, 1);'],
    [GLOBALS, 'queueMicrotask(() => undefined);'],
    [GLOBALS, `console.log('x');`],
    [GLOBALS, 'export const a = process.env;'],
    [GLOBALS, 'export const a = performance.now();'],
    [GLOBALS, `export const a = fetch('x');`],
    [GLOBALS, 'export const a = crypto.randomUUID();'],
    [GLOBALS, 'export const a = structuredClone({});'],
    [GLOBALS, 'export const a = new WeakRef({});'],
    [GLOBALS, `export const a = eval('1');`],
    [GLOBALS, `export const a = Function('return 1');`],
    [MATH, 'export const a = Math.random();'],
    [MATH, 'export const a = Math.log(2);'],
    [MATH, 'export const a = Math.exp(2);'],
    [MATH, 'export const a = Math.sqrt(2);'],
    [MATH, 'export const a = Math.pow(2, 0.5);'],
    [MATH, `export const a = Math['sin'](2);`],
    [MATH, 'export const { random } = Math;'],
    [SYNTAX, 'export const a = async () => 1;'],
    [SYNTAX, 'export async function a() {}'],
    [SYNTAX, 'export class A {\n  async a() {}\n}'],
    [SYNTAX, 'export const a = await 1;'],
    [SYNTAX, `export const a = import('node:fs');`],
    [SYNTAX, 'for (const key in {}) if (key) break;'],
    [SYNTAX, 'export const a = [3, 1].sort();'],
    [SYNTAX, 'export const a = [3, 1].toSorted();'],
    [SYNTAX, `export const a = 'a'.localeCompare('b');`],
    [SYNTAX, 'export const a = (1).toLocaleString();'],
    [SYNTAX, `export const a = 'a'.toLocaleUpperCase();`],
    [SYNTAX, 'export const a = (x: number) => x ** 0.5;'],
  ];
  for (const [rule, code] of names) {
    it(`in deterministic code: ${code.replaceAll('\n', ' ')}`, async () => {
      expect(await brokenRules(CORE, code), CORE).to.include(rule);
      expect(await brokenRules(SCHEDULE, code), SCHEDULE).to.include(rule);
    });
  }

  const errors: [string, string, string][] = [
    [GLOBALS, LIVE, 'export const a = fetch;'],
    ['releases/no-old-releases', LIVE, '// Release 0.4.0 omits this field.\nexport const a = 1;'],
    ['releases/no-old-releases', CORE, '/** Earlier releases store JSON. */\nexport const a = 1;'],
    ['eqeqeq', 'core/kernel/time.ts', 'export const a = (b: number) => b == 1;'],
    [
      'max-lines',
      'core/kernel/time.ts',
      Array.from({ length: 451 }, (_, i) => `export const a${i} = ${i};`).join('\n'),
    ],
  ];
  for (const [rule, file, code] of errors) {
    it(`in ${file}: a violation of ${rule}`, async () =>
      expect(await brokenRules(file, code)).to.include(rule));
  }

  it('floating promises, promises used as conditions, packed code and casts of bodies', () => {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-lint-'));
    const lines = [
      'Promise.resolve(1);',
      'export const a = (b: Promise<number>) => (b ? 1 : 2);',
      'void a;',
      'export const h = ({ body }: { body: unknown }) => body as { hash: string };',
      'export const c = { ...{ a } };',
      'export const d = [...([a] as const)];',
      'export const [e, f] = [1, 2];',
      'export const [g] = [...d, ...(e ? [f] : [])];',
    ];
    writeFileSync(join(folder, 'bad.ts'), lines.join('\n'));
    const oxlint = join(ROOT, 'node_modules/oxlint/bin/oxlint');
    const { stdout } = spawnSync(process.execPath, [oxlint, '-f', 'json', folder], {
      cwd: ROOT,
      encoding: 'utf8',
    });
    rmSync(folder, { recursive: true });
    const { diagnostics } = JSON.parse(stdout) as { diagnostics: { code: string }[] };
    expect(diagnostics.map(({ code }) => code).sort()).to.deep.equal([
      'plain-code(no-body-cast)',
      'plain-code(no-packing)',
      'plain-code(no-packing)',
      'plain-code(no-packing)',
      'typescript(no-floating-promises)',
      'typescript(no-misused-promises)',
    ]);
  });
});

describe('the linter accepts', function () {
  this.timeout(60_000);

  const good: [string, string][] = [
    ...['pilot', 'conform', 'recording'].map((folder): [string, string] => [
      `live/${folder}/a.ts`,
      `import '../../sim/scenario/schema.ts';`,
    ]),
    [PAGE, `import '../core/kernel/quantile.ts';\nimport '../formats/units.ts';`],
    [CORE, `import { assert } from './assert.ts';\nexport const a = assert;`],
    [DEEP_CORE, `import { NEVER_US } from '../kernel/time.ts';\nexport const a = NEVER_US;`],
    ['core/trust/genesis.ts', `import type { Node } from '../base/node.ts';\nexport type A = Node;`],
    ['core/pods/metadata/lease.ts', `import '../client/client.ts';\nimport '../../base/node.ts';`],
    ['core/economy/ledger/state.ts', `import '../usage/state.ts';\nimport '../../pods/state.ts';`],
    ['core/a-feature-of-others/a.ts', `import { ASK } from '../schema/kinds.ts';\nexport const a = ASK;`],
    [CORE, 'export const a = [3, 1].sort((left, right) => left - right);'],
    [CORE, 'export const a = Math.floor(Math.max(1, 2) / 3) + Math.imul(3, 4) + 2 ** 51;'],
    [CORE, 'for (const item of [1]) if (item) break;'],
    ['sim/engine/seeds.ts', `import seedrandom from 'seedrandom';\nexport const a = seedrandom;`],
    [WORLD, `import { boot } from '../../core/node/node.ts';\nexport const a = boot;`],
    [FILES, `import { readFileSync } from 'node:fs';\nexport const a = readFileSync;`],
    [
      LIVE,
      `import { boot } from '../../core/node/node.ts';\nexport const a = [boot, Date.now(), Math.random()];`,
    ],
    [PAGE, `import type { Frame } from '../sim/frame.ts';\nexport type A = Frame;`],
  ];
  for (const [file, code] of good) {
    it(`in ${file}: ${code.split('\n')[0]}`, async () =>
      expect(await brokenRules(file, code)).to.deep.equal([]));
  }
});

describe('the compiler of core/', function () {
  this.timeout(60_000);

  const configPath = join(ROOT, 'core/tsconfig.json');
  const { config } = ts.readConfigFile(configPath, (path) => ts.sys.readFile(path));
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, dirname(configPath));
  const NAME = join(ROOT, 'core/kernel/bad.ts');

  /** Returns the first compiler error of each line, under the configuration of core/. */
  function complaintsOf(lines: readonly string[]): string[] {
    const host = ts.createCompilerHost(options);
    const { getSourceFile, fileExists } = host;
    host.fileExists = (path) => path === NAME || fileExists.call(host, path);
    host.getSourceFile = (path, ...rest) =>
      path === NAME
        ? ts.createSourceFile(path, lines.join('\n'), ts.ScriptTarget.ES2023, true)
        : getSourceFile.call(host, path, ...rest);
    const program = ts.createProgram([NAME], options, host);
    const file = program.getSourceFile(NAME)!;
    const found = new Map<number, string>();
    for (const { start, messageText } of program.getSemanticDiagnostics(file)) {
      const { line } = file.getLineAndCharacterOfPosition(start!);
      if (!found.has(line)) found.set(line, ts.flattenDiagnosticMessageText(messageText, ' '));
    }
    return lines.map((_, line) => found.get(line) ?? '');
  }

  it('is strict, and loads only the ES2023 library', () => {
    expect(options.lib!.map((path) => path.replace(/^.*lib\.(es\d+).*$/i, '$1'))).to.deep.equal(['es2023']);
    expect(options.types).to.deep.equal([]);
    for (const flag of [
      'strict',
      'exactOptionalPropertyTypes',
      'verbatimModuleSyntax',
      'erasableSyntaxOnly',
    ]) {
      expect(options[flag], flag).to.equal(true);
    }
  });

  it('rejects Node and browser globals', () => {
    const names = [
      'setTimeout',
      'setInterval',
      'setImmediate',
      'queueMicrotask',
      'process',
      'console',
      'fetch',
      'performance',
      'crypto',
      'structuredClone',
      'Buffer',
      'require',
      'window',
      'document',
      'TextEncoder',
      'URL',
    ];
    const lines = ['export const known = [1].toSorted((left, right) => left - right);'];
    const complaints = complaintsOf([...lines, ...names.map((name, i) => `export const a${i} = ${name};`)]);
    expect(complaints[0], 'ES2023 features compile').to.equal('');
    names.forEach((name, i) => expect(complaints[i + 1]).to.match(new RegExp(`^Cannot find name '${name}'`)));
  });

  it('rejects imports of Node modules', () => {
    const [complaint] = complaintsOf([
      `import { readFileSync } from 'node:fs';`,
      'export const a = readFileSync;',
    ]);
    expect(complaint).to.match(/Cannot find (module|name) 'node:fs'/);
  });
});

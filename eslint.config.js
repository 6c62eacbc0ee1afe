// Enforces the import layers and the determinism of the core and the simulator. test/tidy checks that violations are
// rejected, and that no folders import each other. oxlint finds general mistakes (.oxlintrc.json).
import { dirname, relative, resolve, sep } from 'node:path';
import tseslint from 'typescript-eslint';
import { noNodeMemory } from './test/tidy/node-memory.mjs';
import { noOldReleases } from './test/tidy/old-releases.mjs';

/** Globals that are nondeterministic, or that differ between JavaScript engines. */
const NONDETERMINISTIC_GLOBALS = [
  'Date',
  'Promise',
  'Intl',
  'process',
  'performance',
  'console',
  'fetch',
  'crypto',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'structuredClone',
  'WeakRef',
  'globalThis',
  'eval',
  'Function',
  'FinalizationRegistry',
].map((name) => ({ name, message: 'It is not deterministic; request it from the driver.' }));

const INEXACT_MATH = [
  'random',
  'sin',
  'cos',
  'tan',
  'asin',
  'acos',
  'atan',
  'atan2',
  'sinh',
  'cosh',
  'tanh',
  'asinh',
  'acosh',
  'atanh',
  'exp',
  'expm1',
  'log',
  'log2',
  'log10',
  'log1p',
  'pow',
  'sqrt',
  'cbrt',
  'hypot',
].map((property) => ({
  object: 'Math',
  property,
  message: 'Its result is random or differs between engines; use seeded or integer arithmetic.',
}));

const NONDETERMINISTIC_SYNTAX = [
  {
    selector: 'ForInStatement',
    message: 'Key order depends on how the object was built; iterate over a list.',
  },
  { selector: 'ImportExpression', message: 'A step must be synchronous; send an envelope instead.' },
  { selector: 'AwaitExpression', message: 'A step must be synchronous; send an envelope instead.' },
  { selector: ':function[async=true]', message: 'A step must be synchronous; send an envelope instead.' },
  {
    selector: 'CallExpression[callee.property.name=/^(sort|toSorted)$/][arguments.length=0]',
    message: 'The default order is alphabetical; pass a comparator.',
  },
  {
    selector:
      'CallExpression[callee.property.name=/^(localeCompare|toLocaleString|toLocaleUpperCase|toLocaleLowerCase)$/]',
    message: 'The result depends on the locale; use a method that does not.',
  },
  {
    selector: "BinaryExpression[operator='**']:not([left.type='Literal'])",
    message: 'Like Math.pow, ** differs between engines; multiply instead.',
  },
];

const deterministic = {
  'no-restricted-globals': ['error', ...NONDETERMINISTIC_GLOBALS],
  'no-restricted-properties': ['error', ...INEXACT_MATH],
  'no-restricted-syntax': ['error', ...NONDETERMINISTIC_SYNTAX],
};

/** Each of these folders may import only those listed before it. `*` stands for unlisted folders and loose files. */
const LAYERS = {
  core: [
    'kernel',
    'wording',
    'schema',
    'base',
    'trust',
    'consent',
    'membership',
    'majority',
    'peering',
    'pods',
    'models',
    'inference',
    'requests',
    'agents',
    'directory',
    'joining',
    'feature',
    'settings',
    'governance',
    'documents',
    '*',
    'rollback',
    'board',
    'node',
  ],
  sim: [
    'engine',
    'base',
    'invariants',
    'extensions',
    'devices',
    'faults',
    'adversaries',
    'people',
    'scenario',
    'world',
    'checks',
    'record',
    'aggregate',
    'generators',
    'run',
    'fuzz',
    'conform',
    'tables',
    'study',
    'queue',
    '*',
  ],
  live: [
    'base',
    'models',
    'inference',
    'upstream',
    'devices',
    'net',
    'node',
    'http',
    'folder',
    'client',
    'portability',
    'cluster',
    'ops',
    'recording',
    'systemd',
    'host',
    'conform',
    'pilot',
    '*',
  ],
  viz: ['words', 'decisions', 'data', 'why', 'figures', '*', 'pair', 'study', 'page'],
};

/** The paths that each folder may import. The first key that matches a file applies. */
const ALLOWED = {
  'core/': ['core/', 'migrations/records/'],
  'migrations/records/': ['core/', 'migrations/records/'],
  'migrations/results/': ['core/', 'formats/', 'sim/', 'viz/', 'migrations/results/'],
  'migrations/studies/': ['core/', 'formats/', 'sim/', 'viz/', 'migrations/results/'],
  'migrations/nodes/': ['core/', 'formats/', 'live/', 'migrations/nodes/'],
  'formats/': ['core/', 'formats/'],
  'sim/': ['core/', 'formats/', 'sim/', 'migrations/results/'],
  // The dashboard reads recorded runs, and never the state of a node.
  'viz/': ['core/kernel/', 'core/wording/', 'formats/', 'sim/', 'viz/', 'migrations/results/'],
  'library/': ['core/', 'formats/', 'sim/', 'viz/', 'library/'],
  'live/pilot/': ['core/', 'formats/', 'sim/', 'viz/', 'live/', 'migrations/nodes/'],
  'live/recording/': ['core/', 'formats/', 'sim/', 'viz/', 'live/'],
  'live/conform/': ['core/', 'formats/', 'sim/', 'live/'],
  'live/portability/': [
    'core/',
    'formats/',
    'live/base/',
    'live/client/',
    'live/portability/',
    'migrations/nodes/contents.ts',
  ],
  'live/': ['core/', 'formats/', 'live/', 'migrations/nodes/'],
  'cli/': ['core/', 'formats/', 'sim/', 'viz/', 'live/', 'cli/', 'migrations/studies/'],
};

/** The code that invariants may call. An invariant that called the code under test would repeat its mistakes. */
const INVARIANTS_MAY_CALL = [
  'core/schema/kinds.ts',
  'core/node/protocol.ts',
  'core/wording/',
  'sim/invariants/',
  'sim/base/tally.ts',
  'sim/base/clocks.ts',
  'sim/base/contents.ts',
  'core/kernel/check.ts',
  'core/kernel/payload.ts',
  'core/kernel/shape.ts',
  'migrations/results/checks.ts',
];

/** Returns the reason why one file may not import another, or null. Both paths are relative to this folder. */
function findImportFault(from, to, isTypeOnly) {
  const isAmong = (paths) => paths.some((path) => to.startsWith(path));
  const [folder, allowed] = Object.entries(ALLOWED).find(([path]) => from.startsWith(path));
  if (!isAmong(allowed)) return `${folder} may import only ${allowed.join(', ')}`;
  // Every part of the simulator refers to the types of the world and the scenario.
  if (isTypeOnly && folder === 'sim/') return null;
  if (from.startsWith('sim/invariants/') && !isAmong(INVARIANTS_MAY_CALL))
    return `Invariants may import only types and ${INVARIANTS_MAY_CALL.join(', ')}`;
  const [[top, own], [otherTop, other]] = [from, to].map((path) => dirname(path).split('/'));
  const layers = LAYERS[top];
  if (layers === undefined || top !== otherTop || own === other) return null;
  const rankOf = (layer) => layers.indexOf(layers.includes(layer) ? layer : '*');
  return rankOf(other) < rankOf(own)
    ? null
    : `${dirname(from)}/ may import only earlier layers, not ${dirname(to)}/`;
}

/** Unlike ESLint's rule of the same name, this one resolves paths, and also checks `import()`. */
const restrictedImports = {
  create(context) {
    const fromRoot = (path) => relative(import.meta.dirname, path).replaceAll(sep, '/');
    const check = ({ type, source, importKind, exportKind }) => {
      const path = source?.value ?? source?.quasis?.[0].value.cooked;
      if (!path?.startsWith('.')) return;
      const isTypeOnly = type === 'TSImportType' || (importKind ?? exportKind) === 'type';
      const target = resolve(dirname(context.filename), path);
      const fault = findImportFault(fromRoot(context.filename), fromRoot(target), isTypeOnly);
      if (fault !== null)
        context.report({ node: source, message: `${fault}. See "Layers" in ARCHITECTURE.md.` });
    };
    return {
      'ImportDeclaration, ImportExpression, TSImportType, ExportAllDeclaration, ExportNamedDeclaration':
        check,
    };
  },
};

function forbidPackages(...patterns) {
  return { 'no-restricted-imports': ['error', { patterns }] };
}

/** The parts of the simulator that read files, start threads or use the network. They run outside its event loop. */
const SIM_IO = [
  'sim/record/files.ts',
  ...['conform', 'fuzz', 'generators', 'queue', 'run', 'scenario', 'study'].map(
    (layer) => `sim/${layer}/**/*.ts`,
  ),
];

const PRIVATE_EXCUSES = [
  'Identifier[name=/^(hadNodeFault|isHarmed|lossKinds|disruptions)$/]',
  'MemberExpression[property.name="faults"]:not([object.type="ThisExpression"])',
  'ObjectPattern[typeAnnotation.typeAnnotation.typeName.name=/^(World|Machine)$/] > Property[key.name="faults"]',
  'VariableDeclarator[init.name=/^(world|machine|scenario)$/] Property[key.name="faults"]',
  'CallExpression[callee.name="hadAdversary"] > ArrayExpression',
].map((selector) => ({
  selector,
  message: 'A check may learn of faults only from sim/invariants/fault-model/.',
}));

const HTTP_CLIENT = 'live/base/http-client.ts';
const USE_HTTP_CLIENT = `Send HTTP requests with ${HTTP_CLIENT}.`;

export default tseslint.config(
  { ignores: ['dist/', '.cache/', 'runs/', 'coverage/', 'node_modules/'] },
  tseslint.configs.base,
  {
    files: ['**/*.ts'],
    // No rule needs the standard library's declarations, which the parser would load again for each file.
    languageOptions: { parserOptions: { lib: [] } },
    // Some directives are meant for oxlint.
    linterOptions: { reportUnusedDisableDirectives: 'off' },
    rules: {
      eqeqeq: 'error',
      'max-lines': ['error', { max: 450, skipBlankLines: true }],
    },
  },
  {
    files: Object.keys(ALLOWED).map((folder) => `${folder}**/*.ts`),
    plugins: { layers: { rules: { 'no-restricted-imports': restrictedImports } } },
    rules: { 'layers/no-restricted-imports': 'error' },
  },
  {
    files: ['index.ts', '{core,formats,sim,viz,library,live,cli}/**/*.ts'],
    // The second file names releases of other programs.
    ignores: ['core/node/version.ts', 'live/upstream/probes.ts'],
    plugins: { releases: { rules: { 'no-old-releases': noOldReleases } } },
    rules: { 'releases/no-old-releases': 'error' },
  },
  {
    files: ['sim/**/*.ts'],
    plugins: { guarantees: { rules: { 'no-node-memory': noNodeMemory } } },
    rules: { 'guarantees/no-node-memory': 'error' },
  },
  {
    files: ['core/**/*.ts', 'migrations/records/**/*.ts'],
    rules: {
      ...deterministic,
      ...forbidPackages({ regex: '^[^.]', message: 'The core may not import packages.' }),
    },
  },
  {
    files: ['sim/**/*.ts'],
    ignores: SIM_IO,
    rules: {
      ...deterministic,
      ...forbidPackages({
        regex: '^(?!\\.|seedrandom$|graphology)',
        message: 'The simulated world may use only the packages seedrandom and graphology.',
      }),
    },
  },
  {
    files: ['sim/invariants/**/*.ts', 'sim/checks/**/*.ts'],
    // The checks of partitions test the fault injector itself, and the checker reports faults that never fired.
    ignores: [
      'sim/invariants/fault-model/*.ts',
      'sim/invariants/runtime/*partitions.ts',
      'sim/checks/checker.ts',
    ],
    rules: { 'no-restricted-syntax': ['error', ...NONDETERMINISTIC_SYNTAX, ...PRIVATE_EXCUSES] },
  },
  {
    files: ['live/**/*.ts', 'cli/**/*.ts'],
    ignores: [HTTP_CLIENT],
    rules: {
      'no-restricted-globals': ['error', { name: 'fetch', message: USE_HTTP_CLIENT }],
      ...forbidPackages({
        regex: '^((node:)?https?|undici)$',
        importNames: ['default', 'fetch', 'get', 'request'],
        message: USE_HTTP_CLIENT,
      }),
    },
  },
  { files: ['**/*.test.ts'], rules: { 'max-lines': 'off' } },
  {
    files: ['**/*.js', '**/*.mjs'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly', URL: 'readonly' } },
  },
);

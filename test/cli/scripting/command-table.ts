/**
 * Classifies every command by the server that it contacts, and by its output. `command-tree.test.ts` fails for a command that is
 * missing here. In arguments, `~` is the test's folder and `HOST` is the server's address.
 */
import type { Command } from 'commander';

interface Classified {
  /**
   * `gateway`: the test adds --gateway and a key. `address`: the arguments name the server. `socket`: a node's admin socket.
   * `none`: the command needs no server. Downloads from a model hub have their own tests.
   */
  readonly server: 'gateway' | 'address' | 'socket' | 'none';
  /** `shows` requires --json. `raw` is a file's contents, a single value or a web page. */
  readonly output: 'shows' | 'acts' | 'raw';
  readonly commands: Readonly<Record<string, string>>;
}

const ID = 'a'.repeat(64);
const REDIS = '--redis redis://HOST';
const STUDY = `--seeds 1..2 ${REDIS} --out ~/study`;

function withArguments(words: string, names: string, group = ''): Record<string, string> {
  return Object.fromEntries(names.split(', ').map((name) => [`${group} ${name}`.trim(), words]));
}

const TABLE: readonly Classified[] = [
  {
    server: 'gateway',
    output: 'shows',
    commands: {
      ...withArguments(
        '',
        'account, bill, receipts, decisions, settings, ledger, key list, model list, trust show',
      ),
      ...withArguments('', 'sign, peer', 'cluster'),
      ...withArguments('', 'accounts, invitations, settle, reverse', 'ledger'),
      ...withArguments('Ann', 'keys, pods', 'ledger'),
      ...withArguments('', 'list, agents, hosts', 'pod'),
      ...withArguments('diary', 'history, where, certificate, policy, log', 'pod'),
      ...withArguments('my/model', 'versions, check', 'model'),
      'key settings': 'laptop',
      'ledger import': '~/bank.csv',
      'cluster simulate': 'Retries',
      ask: 'Hello --model near',
    },
  },
  {
    server: 'gateway',
    output: 'raw',
    commands: { 'pod read': 'diary', 'cluster invite': '', 'cluster dashboard': '', 'ledger invite': '' },
  },
  {
    server: 'gateway',
    output: 'acts',
    commands: {
      ...withArguments('laptop', 'create, revoke', 'key'),
      ...withArguments('my/model', 'pull, update, remove', 'model'),
      ...withArguments('my/model 1', 'promote, revoke', 'model'),
      'model publish': '~/model.onnx --name my/model',
      ...withArguments('diary', 'delete, unshare', 'pod'),
      ...withArguments('one', 'release, confirm-clock, stop', 'pod'),
      'pod create': 'other --home eu/fr',
      'pod write': 'diary ~/bank.csv',
      'pod delete-all': '--yes',
      'pod delete-folder': 'Photos --yes',
      'pod upload-folder': '~/ann --home eu/fr',
      'pod download-folder': '/ ~/downloaded',
      'pod grant': `diary ${ID}`,
      'pod agent': '~/agent.json',
      'pod export': 'diary ~/new.zip',
      'pod import': 'diary ~/diary.zip',
      takeout: '~/takeout',
      'cluster export': '~/new.yaml',
      'trust attest': 'one --level peer',
      'trust revoke': 'one',
      'trust renew': '',
      'trust audit': 'one --withdraw',
      'trust vouch': 'one two',
      charter: '~/new-charter.json',
      apply: '~/application.json --name Bo',
      propose: 'Retries --set retries=5',
      ...withArguments('Retries yes', 'discuss, vote'),
      ...withArguments('one', 'delegate, appoint, settle'),
      ...withArguments('Ann', 'subscribe, withdraw, refund, erase', 'ledger'),
      ...withArguments('Ann Bo', 'name, revoke, transfer, replace', 'ledger'),
      ...withArguments('Ann --reason test', 'lock, unlock, notice', 'ledger'),
      ...withArguments('Ann 1 --reason test', 'block, unblock', 'ledger'),
      'ledger tariff': '--fixed 1EUR',
      'ledger pay': 'Ann 1EUR',
      'ledger spend': '1EUR operations --to Bo',
      'ledger resubmit': 'abcd',
      'ledger resume': '--yes',
      'ledger sign': '~/agent.json',
    },
  },
  {
    server: 'address',
    output: 'shows',
    commands: {
      conform: 'HOST --key ~/ann',
      run: `~/a.yaml ${STUDY}-1`,
      compare: `~/a.yaml ~/b.yaml ${STUDY}-2`,
      sweep: `~/a.yaml --set parameters.retries=1,2 ${STUDY}-3`,
      fuzz: `~/a.yaml --seeds 1..2 ${REDIS}`,
    },
  },
  {
    server: 'address',
    output: 'raw',
    commands: {
      'cluster certificate': `--gateway watershed-gateway:${'A'.repeat(43)}@HOST`,
      profile: 'http://HOST/v1',
    },
  },
  {
    server: 'address',
    output: 'acts',
    commands: {
      worker: REDIS,
      'node join': '~/applicant INVITATION',
      'node start': '~/applicant --join INVITATION',
      'pod upload': '~/diary.zip http://HOST/diary/ --web-id http://HOST/me --owner ~/ann',
      'pod fetch': 'http://HOST/diary/ ~/fetched.zip --owner ~/ann',
    },
  },
  {
    server: 'socket',
    output: 'acts',
    commands: { 'node leave': '~', 'node reset-majority': '~', 'node update-model': '~ near' },
  },
  {
    server: 'none',
    output: 'shows',
    commands: {
      ...withArguments('', 'validate, why, trace, topology, check, replay, model diagnose, pod show'),
      ...withArguments('', 'status, verify-backup', 'node'),
    },
  },
  {
    server: 'none',
    output: 'raw',
    commands: withArguments('', 'resolve, schema, view, explore, playground, pod key, cluster key'),
  },
  {
    server: 'none',
    output: 'acts',
    commands: {
      ...withArguments('', 'zoom, tables, shrink, live, recover, pod pack, cluster found'),
      ...withArguments('', 'init, backup, restore, acknowledge-restore, confirm-move, salvage', 'node'),
      ...withArguments('', 'install-service, uninstall-service', 'node'),
    },
  },
];

export const COMMANDS = TABLE.flatMap(({ server, output, commands }) =>
  Object.entries(commands).map(([path, words]) => ({ path, server, output, line: `${path} ${words}` })),
);

/** Returns the runnable commands by path. A group is runnable if it has options of its own. */
export function listRunnable(group: Command, prefix = ''): Map<string, Command> {
  const found = new Map<string, Command>();
  for (const one of group.commands) {
    const path = prefix + one.name();
    if (one.commands.length === 0 || one.options.length > 0) found.set(path, one);
    for (const below of listRunnable(one, `${path} `)) found.set(...below);
  }
  return found;
}

export function hasOption({ options }: Command, flag: string): boolean {
  return options.some(({ long }) => long === flag);
}

/** Starts the nodes that earlier releases stored, with the real clock, and checks everything that they held. */
import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { voucherShape } from '../../core/economy/ledger/documents.ts';
import { decodeDocument } from '../../core/kernel/document-codec.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { clientFetch, trustCertificates } from '../../live/base/http-client.ts';
import { READY } from '../compat/pilot.ts';
import { CURRENT, type Daemon } from '../compat/release.ts';
import {
  COMMITS,
  expectFields,
  expectKept,
  hasSample,
  isRenewalDue,
  itLongUnlessLatest,
  listFields,
  readOffered,
  readRoutes,
  samplePath,
  unpack,
  LATEST,
} from '../compat/samples.ts';
import { eventually } from '../live/hosts.ts';
import { openByOrder } from '../live/support/reopen.ts';

const NODES = ['paris', 'lyon', 'berlin'];
/** The stored pilot's ports are fixed, because its documents name them. */
const GATEWAY = 'https://127.0.0.1:27441';
const METRICS = 'http://127.0.0.1:27491';
const DIARY = 'And what I wrote later.\n';
const QUESTION = { model: 'village/tiny-v1', text: 'Where does the water go?', regions: ['eu'] };
/** The commands behind the lists in offered/json/. */
const JSON_COMMANDS = {
  bill: 'bill 2027-01 --receipts receipts.json --tariff tariff.json',
  'cluster-sign': 'cluster sign',
  decisions: 'decisions',
  ledger: 'ledger',
  'model-list': 'model list',
  'model-versions': `model versions ${QUESTION.model}`,
  'model-check': `model check ${QUESTION.model} --node ./berlin`,
  'pod-agents': 'pod agents',
  'pod-certificate': 'pod certificate old',
  'pod-hosts': 'pod hosts',
  'pod-policy': 'pod policy diary',
  'pod-where': 'pod where diary',
  receipts: 'receipts',
  settings: 'settings',
};
const BOOKS = {
  '23499b29': { month: '2026-12', bill: '3.506058', cash: /cash 10\.00/ },
  aedcc328: { month: '2026-12', bill: '3.572', cash: /cash 1,000\.00/ },
  b23ea472: { month: '2026-12', bill: '3.572', cash: /cash 1,000\.00/ },
  a8d93e5a: { month: '2027-01', bill: '3.572', cash: /cash 1,000\.00/ },
  '0cd9cb0c': { month: '2027-01', bill: '3.572', cash: /cash 1,000\.00/ },
  '68192ef9': { month: '2027-01', bill: '3.572', cash: /cash 1,000\.00/ },
};

for (const commit of COMMITS)
  describe(`the stored nodes of release ${commit}`, function () {
    this.timeout(180_000);
    const itSlow = itLongUnlessLatest(commit);
    const isPilot = hasSample(commit, 'kept/pilot.tar.gz');
    const env: Record<string, string> = isPilot
      ? {
          WATERSHED_GATEWAY: GATEWAY,
          WATERSHED_CA: 'paris/users-cert.pem',
          WATERSHED_KEY: 'operator-1',
          WATERSHED_OWNER: 'user',
        }
      : { WATERSHED_AT: 'live', WATERSHED_OWNER: 'owner' };
    const daemons: Daemon[] = [];
    let cwd: string;
    const run = (line: string) => CURRENT.run(line, { cwd, env });
    const must = (line: string) => eventually(line, () => CURRENT.must(line, { cwd, env }));
    const output = async (line: string) => (await must(line)).output;
    const read = (name: string) => readFileSync(join(cwd, name), 'utf8');

    before(async () => {
      cwd = unpack(commit);
      if (!isPilot) {
        const scenario = commit === '94c1fc3' ? 'pods-at-home.yaml' : 'village.yaml';
        daemons.push(CURRENT.start(`live ${scenario} --federation live --port 0`, { cwd }));
        await daemons[0].waitFor('Ctrl-C');
        return;
      }
      expect(Date.now(), "the sample's admissions have expired; see test/compat/README.md").to.be.below(
        Date.parse('2036-12-27'),
      );
      execFileSync(process.execPath, ['in-place.mjs', ...NODES], { cwd });
      daemons.push(...NODES.map((name) => CURRENT.start(`node start ${name}`, { cwd })));
      for (const daemon of daemons) await daemon.waitFor(READY);
      trustCertificates(read('paris/users-cert.pem'), GATEWAY);
      if (isRenewalDue) for (const name of NODES) await must(`trust attest ${name} --level verified`);
    });
    after(async () => {
      await Promise.all(daemons.map((daemon) => daemon.stop(isPilot ? 'SIGKILL' : 'SIGTERM')));
      rmSync(cwd, { recursive: true });
    });

    it('keep their pods, a legal hold and a deletion', async () => {
      expect((await must('pod read diary')).out).to.equal(DIARY);
      expect((await must('pod read sealed')).out.trim()).to.equal('Nobody else reads this: héhé 🙂');
      const deletion = await run('pod delete album');
      expect(deletion.code).to.equal(1);
      expect(deletion.output).to.contain('legal hold');
      await must('pod read album --out album.read');
      expect(readFileSync(join(cwd, 'album.read'))).to.deep.equal(
        readFileSync(samplePath('94c1fc3', 'kept/album.tree')),
      );
      expect((await run('pod read old')).output).to.contain('deleted');
      await must('pod show album.pod.zip');
    });

    if (commit === '94c1fc3') return;

    it('keep their decisions, receipts, bill and books, whose exports verify offline', async () => {
      expect(await output('decisions')).to.contain('passed Five tries');
      expect(await output('settings')).to.match(/retries\D+5/);
      expect(await output('receipts')).to.contain('has recorded 23 answers');
      expect(await output('ledger')).to.match(BOOKS[commit].cash);
      for (const source of ['', '--receipts receipts.json --tariff tariff.json'])
        expect(await output(`bill ${BOOKS[commit].month} ${source}`))
          .to.contain(BOOKS[commit].bill)
          .and.contain('bill matches');
      await must('decisions --verify decisions.json');
    });

    it('serve their published model', async () => {
      expect(await output(`ask "${QUESTION.text}" --model ${QUESTION.model} --region eu`)).to.match(
        /0\.63737\d*, ?-0\.02451/,
      );
    });

    if (commit === LATEST)
      it('offer every released route and metric', async () => {
        const changed: string[] = [];
        for (const { method, path, status } of readRoutes('node')) {
          const target = path.replace(/OWNER|HASH|ID/, 'a'.repeat(64)).replace('NUMBER', '1');
          const response = await clientFetch((/^\/(health|ready)z/.test(path) ? METRICS : GATEWAY) + target, {
            method,
          });
          const text = await response.text();
          if (response.status !== status) changed.push(`${method} ${path}: ${response.status} ${text}`);
        }
        expect(changed).to.deep.equal([]);
        const metrics = await (await fetch(`${METRICS}/metrics`)).text();
        expectKept(readOffered('metrics.txt'), metrics.match(/(?<=^# TYPE ).*/gm)!);
      });

    if (!isPilot) {
      it('keep a held version, a grant and the access log, and verify a conformance report', async () => {
        expect(await output('pod read album --version d2a4a6aa1ea2')).to.contain('A first page.');
        expect(await output('pod log diary')).to.contain('ce949f8d');
        expect((await must(`pod read ${read('reader/grant.txt')} --owner reader`)).out).to.equal(DIARY);
        await must('conform --verify conformance.json');
      });
      return;
    }

    if (commit === LATEST)
      it("serve the release's program", () => {
        expect(execFileSync(process.execPath, ['client.mjs'], { cwd, encoding: 'utf8' })).to.equal('ok\n');
      });

    it('keep their API keys and revocations, and every released JSON field', async () => {
      const call = (key: string, path: string, body?: object) =>
        clientFetch(GATEWAY + path, {
          headers: { Authorization: `Bearer ${key.trim()}`, 'Content-Type': 'application/json' },
          ...(body === undefined ? { method: 'GET' } : { method: 'POST', body: JSON.stringify(body) }),
        });
      expect((await call(read('revoked-key.txt'), '/openai/v1/models')).status).to.equal(401);
      const key = isRenewalDue ? (await must('key create renewed --region eu')).out : read('api-key.txt');
      const answers = {
        models: await (await call(key, '/openai/v1/models')).text(),
        embeddings: await (
          await call(key, '/openai/v1/embeddings', { model: QUESTION.model, input: 'Where?' })
        ).text(),
        ask: await (await call(key, '/v1/ask', QUESTION)).text(),
        status: (await run('node status paris --json')).out,
        trust: (await must('trust show --json')).out,
      };
      for (const [name, text] of Object.entries(answers)) expectFields(name, text);
    });

    if (commit === LATEST)
      it("keep the JSON fields of the operators' and members' commands", async () => {
        // Empty lists would show no fields.
        await must('ledger spend 1EUR operations --to Printer');
        await must('propose "Six tries" --set retries=6');
        await must('pod agent agent.json');
        const user = (await must('pod key')).out.trim();
        for (const [name, line] of Object.entries({ ...JSON_COMMANDS, 'ledger-keys': `ledger keys ${user}` }))
          await eventually(line, async () => expectFields(name, (await run(`${line} --json`)).out));
      });

    itSlow('include a backup, from which a lost node is restored', async () => {
      await daemons[1].stop('SIGKILL');
      renameSync(join(cwd, 'lyon'), join(cwd, 'lost'));
      // The archive has no key file, so the node must get the key of its encrypted pod from the other host.
      const restored = await run('node restore lyon.backup lyon --passphrase-file passphrase.txt');
      expect(restored.code, restored.output).to.equal(3);
      daemons[1] = CURRENT.start('node start lyon', { cwd });
      await daemons[1].waitFor(READY);
      const atLyon = '--gateway https://127.0.0.1:27442 --ca lyon/users-cert.pem';
      expect((await must(`pod read diary ${atLyon}`)).out).to.equal(DIARY);
      await eventually('the restored replicas', async () => {
        const { pods, stop } = JSON.parse((await run('node status lyon --json')).out);
        expect({ ...pods, ...stop }).to.include({ held: 3, keyless: 0, damageFound: 0, isSafe: true });
      });
      const backup = 'node backup lyon new.backup --pod-keys lyon.keys --passphrase-file passphrase.txt';
      expect(await output(backup)).to.contain('3 of 3 pods can be restored');
    });
  });

for (const commit of COMMITS.filter((one) => hasSample(one, 'kept/council.tar.gz')))
  describe(`the stored council of release ${commit}`, function () {
    const itSlow = itLongUnlessLatest(commit);
    this.timeout(180_000);
    const CLUSTERS = {
      spain: { WATERSHED_GATEWAY: 'https://127.0.0.1:27444', WATERSHED_KEY: 'operator-4' },
      italy: { WATERSHED_GATEWAY: 'https://127.0.0.1:27445', WATERSHED_KEY: 'operator-5' },
    };
    const NAMES = ['spain', 'italy'] as const;
    let daemons: Daemon[] = [];
    let cwd: string;

    async function output(name: keyof typeof CLUSTERS, line: string): Promise<string> {
      const env = { ...CLUSTERS[name], WATERSHED_CA: `${name}/users-cert.pem` };
      return (await eventually(line, () => CURRENT.must(line, { cwd, env }))).output;
    }

    before(async () => {
      cwd = unpack(commit);
      execFileSync(process.execPath, ['in-place.mjs', ...NAMES], { cwd });
      daemons = NAMES.map((name) => CURRENT.start(`node start ${name}`, { cwd }));
      for (const daemon of daemons) await daemon.waitFor(READY);
      if (isRenewalDue) for (const name of NAMES) await output(name, `trust attest ${name} --level verified`);
    });
    after(async () => {
      await Promise.all(daemons.map((daemon) => daemon.stop('SIGKILL')));
      rmSync(cwd, { recursive: true });
    });

    itSlow('keeps its decision in force in both clusters', async () => {
      for (const name of NAMES) {
        expect(await output(name, 'decisions --scope council')).to.contain('passed Six tries');
        expect(await output(name, 'settings')).to.match(/retries\D+6/);
      }
    });

    if (commit === LATEST)
      it('keeps the JSON fields of its peering and debts', async () => {
        expectFields('cluster-peer', await output('spain', 'cluster peer --json'));
        expectFields('ledger-settle', await output('spain', 'ledger settle --json'));
      });

    itSlow("keeps a member's pod, which the recovery file opens", async () => {
      await output('spain', 'recover recovery.json --owner member');
      expect(await output('spain', 'pod read letter --owner member')).to.contain('From a member.');
    });

    itSlow('refuses a used voucher, and accepts an unused one until it expires', async () => {
      const url = CLUSTERS.spain.WATERSHED_GATEWAY;
      trustCertificates(readFileSync(join(cwd, 'spain/users-cert.pem'), 'utf8'), url);
      for (const [name, status] of Object.entries({ used: 409, open: 200 })) {
        const body = readFileSync(join(cwd, `newcomer-${name}.json`), 'utf8');
        const bytes = Buffer.from(JSON.parse(body).voucher, 'base64url');
        const isValid =
          Date.now() * 1_000 < decodeDocument(bytes, voucherShape, new LiveIds([]))!.untilWallUs;
        const headers = { 'Content-Type': 'application/json' };
        const response = await clientFetch(`${url}/v1/vouchers`, { method: 'POST', headers, body });
        expect(response.status, await response.text()).to.equal(isValid ? status : 410);
        if (response.ok) await output('spain', 'account --owner newcomer');
      }
    });
  });

for (const commit of COMMITS.filter((one) => hasSample(one, 'kept/files.tar.gz')))
  describe(`the stored sole host of release ${commit}`, function () {
    this.timeout(180_000);
    const env = {
      WATERSHED_GATEWAY: 'https://127.0.0.1:27446',
      WATERSHED_CA: 'porto/users-cert.pem',
      WATERSHED_KEY: 'operator-6',
      WATERSHED_OWNER: 'ann',
    };
    let daemon: Daemon | undefined;
    let cwd: string;
    const must = (line: string) => eventually(line, () => CURRENT.must(line, { cwd, env }));
    const read = (name: string) => readFileSync(join(cwd, name), 'utf8');
    const countTo = (length: number): string => Array.from({ length }, (_, i) => `${i + 1}\n`).join('');

    async function start(isRestored = false): Promise<void> {
      daemon = CURRENT.start('node start porto', { cwd });
      await daemon.waitFor(READY);
      if (isRestored) await openByOrder(join(cwd, 'porto'));
      if (isRenewalDue) await must('trust attest porto --level verified');
    }

    async function expectEncryptedPods(): Promise<void> {
      await must('pod read note --out-dir .');
      expect(read('note 🙂.txt').trim()).to.equal('A named note.');
      rmSync(join(cwd, 'note 🙂.txt'));
      expect((await must('pod read pieces')).out).to.equal(countTo(12_000));
      const { code, output } = await CURRENT.run('pod read gone', { cwd, env });
      expect(code, output).to.equal(1);
      expect(output).to.contain('deleted');
    }

    before(async () => {
      cwd = unpack(commit);
      execFileSync(process.execPath, ['in-place.mjs', 'porto'], { cwd });
      await start();
    });
    after(async () => {
      await daemon?.stop('SIGKILL');
      rmSync(cwd, { recursive: true });
    });

    it('keeps its files with their chunks and names, and a deletion', async () => {
      await expectEncryptedPods();
      await must('pod read large --out-dir .');
      expect(read('Été à Porto.txt') === countTo(800_000).replace(/[1-9]/g, '0')).to.equal(true);
      expect((await must('pod show note.pod.zip')).output).to.contain('note 🙂.txt');
    });

    if (commit === LATEST)
      it("streams files for the release's program", () => {
        expect(execFileSync(process.execPath, ['files.mjs'], { cwd, encoding: 'utf8' })).to.equal('ok\n');
      });

    it('keeps its imported payments and a withdrawn invitation, and enters no payment twice', async () => {
      await must('ledger import bank.csv --enter');
      const listed = JSON.parse((await must('ledger accounts --json')).out);
      expectKept(readOffered('json/accounts.txt'), listFields(listed));
      const member = listed.accounts.find(({ name }: { name: string }) => name?.includes('Zoé'));
      expect(member).to.include({ balanceMicros: 25_000_000 });
      expect((await must('ledger invitations')).output).to.contain('withdrawn');
    });

    it("keeps the order of the columns in the ledger's CSV files", async () => {
      await must('ledger accounts --csv accounts.csv');
      await must('ledger --csv journal.csv --names');
      const released = readOffered('columns-ledger.txt').map((line) => line.split(' '));
      for (const table of new Set(released.map(([name]) => name))) {
        const columns = released.filter(([name]) => name === table).map(([, column]) => column);
        const header = read(`${table}.csv`).split(/\r?\n/)[0].split(',');
        expect(header.slice(0, columns.length), table).to.deep.equal(columns);
      }
    });

    it('is restored from its backup, and the newer key file keeps a deleted pod deleted', async () => {
      await daemon!.stop('SIGKILL');
      renameSync(join(cwd, 'porto'), join(cwd, 'lost'));
      await must('node restore porto.backup porto --pod-keys porto.keys --passphrase-file passphrase.txt');
      await start(true);
      await expectEncryptedPods();
    });
  });

import { expect } from 'chai';
import { execFile } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { READING_USE } from '../../../core/schema/consent-documents.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { NOT_ADMITTED } from '../../../core/schema/outcomes.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { openLiveWire } from '../../../live/conform/conform-wire.ts';
import type { SignedReport } from '../../../live/conform/signed-report.ts';
import { formatTesterInvitation, parseTesterInvitation } from '../../../live/conform/tester-invitation.ts';
import { ROUTES } from '../../../live/http/access/route-policy.ts';
import { peerRequest } from '../../../live/net/peer-tls.ts';
import { ADMISSION_CHECK } from '../../../sim/conform/discovery-suite.ts';
import { codeOf } from '../../../sim/conform/test-client.ts';
import { TestSession } from '../../../sim/conform/test-session.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const GUIDE = readFileSync(new URL('../../../docs/guides/conformance.md', import.meta.url), 'utf8');
const MODEL = 'acme/ngrams-v1';

describe('conform on nodes made by `node init`', function () {
  this.timeout(300_000);
  let hosts: Hosts;
  let paris: Host;
  let key: string;
  const invite = async (name: string): Promise<string> =>
    (await must('cluster', 'invite', ...paris.gateway, '--tester', name, '--key', key)).out;
  const conform = (...words: string[]) => cli('conform', ...words, '--key', hosts.key('tester'));

  before(async () => {
    hosts = new Hosts();
    key = hosts.key('france-1');
    cpSync(key, join(hosts.root, 'my-key'), { recursive: true });
    paris = await hosts.init(
      'paris',
      'gateway,index,bridge,compute,pod-host',
      '--model',
      `${MODEL}=built-in`,
      '--admin',
      key,
    );
    const lyon = await hosts.init('lyon', 'gateway', '--model', `${MODEL}=remote`);
    await hosts.form('france', [paris, lyon], { operators: 2, threshold: 2 });
  });
  after(() => hosts.close());

  it('passes with the commands of the guide', async () => {
    const section = GUIDE.split('\n## ').find((one) => one.startsWith('Test a deployed node'))!;
    const lines = [...section.matchAll(/^```sh\n([^]*?)\n```$/gm)].flatMap(([, block]) => block!.split('\n'));
    const script = [
      'watershed() { "$NODE" "$CLI" "$@"; }',
      ...lines.map((line) => `${line}; echo "exit $?"`),
    ];
    const options = { cwd: hosts.root, env: { ...process.env, NODE: process.execPath, CLI } };
    const output = await new Promise<string>((resolve) => {
      execFile('sh', ['-c', script.join('\n')], options, (_, out, errors) => resolve(out + errors));
    });
    expect(output.match(/(?<=^exit )\d+/gm), output).to.deep.equal(['0', '2', '0', '0']);
    expect(output.match(/^✓ /gm), output).to.have.length(4 + 5);
    const { report } = JSON.parse(readFileSync(join(hosts.root, 'report.json'), 'utf8')) as SignedReport;
    expect([report.verdict, report.node.id]).to.deep.equal(['conforms', paris.id]);
  });

  it('tests a gateway fully with only an invitation, and is called back at --host', async () => {
    const { code, output } = await conform(await invite('lyon'), '--host', '127.0.0.1');
    expect(code, output).to.equal(0);
    expect(output).to.contain('✓ routes personal requests').and.contain('✓ stores a pod');
  });

  it('gives a joined tester no route and no users’ data, while users keep working', async () => {
    const invitation = parseTesterInvitation(await invite('paris'));
    const { address, id } = invitation.node;
    const wire = await openLiveWire({ address, invitation, operators: [], publisher: null });
    try {
      const exam = new TestSession(wire);
      const { node } = exam;
      node.cluster = 'france';
      expect((await ADMISSION_CHECK.find(exam)).outcome).to.equal('passed');
      node.say(kinds.GOSSIP, { items: [{ ...node.ownMember(), types: 31 }] });
      const user = [...paris.gateway, '--owner', key];
      await eventually('an answer', () => must('ask', 'river', '--model', MODEL, '--region', 'eu', ...user));
      await must('pod', 'create', 'diary', '--home', 'eu/fr', ...user);
      await eventually('a write', () => must('pod', 'write', 'diary', paris.ca, ...user));
      await must('key', 'create', 'laptop', '--region', 'eu', ...user);

      const owner = wire.pure.peerOf(readIdentity(key).id);
      const { timeLeftUs, notAfterWallUs } = exam.want(MODEL, []);
      const plain = { permission: null, use: READING_USE, plan: '', opening: null, agreement: '' };
      const read = { owner, number: 1, region: 'eu/fr', ...plain, timeLeftUs, notAfterWallUs };
      const reply = await node.ask(kinds.POD_READ, read, [kinds.POD_FOUND], timeLeftUs, { origin: owner });
      expect(codeOf(reply)).to.equal(NOT_ADMITTED);
      for (const { method, path, allow } of ROUTES) {
        if (allow === 'public') continue;
        const url = new URL(path.replace(/[:*]\w+/g, 'x'), address);
        const response = await peerRequest(invitation.key, id, url, {
          method: method === 'all' ? 'get' : method,
        });
        expect(response.resume().statusCode, path).to.be.oneOf([401, 403]);
      }

      await wire.pass(5_000_000);
      node.askMembers();
      await node.listen(({ kind }) => kind === kinds.MEMBERS, timeLeftUs);
      expect(node.members.size).to.equal(2);
      const received = [...new Set([...node.received, ...exam.person.received].map(({ kind }) => kind))];
      expect(received).to.have.members([
        kinds.JOINED,
        kinds.PING,
        kinds.BEAT,
        kinds.MANIFEST,
        kinds.REFUSED,
        kinds.MEMBERS,
      ]);
    } finally {
      await wire.close();
    }
  });

  it('explains an unusable invitation or address, and signs no report', async () => {
    const line = await invite('paris');
    const valid = parseTesterInvitation(line);
    for (const [subject, message] of [
      [(await must('cluster', 'invite', paris.folder)).out, 'cluster invite --tester NODE'],
      [line.slice(0, 200), 'incomplete or mistyped'],
      [formatTesterInvitation({ ...valid, issuedMs: valid.issuedMs + 1 }), 'did not admit the tester'],
      [
        formatTesterInvitation({ ...valid, node: { ...valid.node, id: valid.key.id } }),
        'another node answers',
      ],
      [paris.url, 'its peer port'],
    ] as const) {
      const { code, out, output } = await conform(subject);
      expect([code, out], output).to.deep.equal([64, '']);
      expect(output).to.contain(message);
    }
    const words = ['cluster', 'invite', paris.folder, '--tester'];
    expect((await cli(...words, 'nice', '--key', key)).output).to.contain('the nodes are lyon, paris');
    expect((await cli(...words, 'lyon', '--key', hosts.key('other'))).output).to.contain(
      'a current operator',
    );
  });
});

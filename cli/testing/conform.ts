import { closeSync, existsSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { ConformError } from '../../live/conform/conform-access.ts';
import { ClusterError } from '../../core/board/shapes.ts';
import { parseTesterInvitation } from '../../live/conform/tester-invitation.ts';
import { openLiveWire, type LiveWire } from '../../live/conform/conform-wire.ts';
import { KeyError, openIdentity, type Identity } from '../../live/base/identity.ts';
import { readSignedReport, signReport } from '../../live/conform/signed-report.ts';
import { testConformance } from '../../sim/conform/conform.ts';
import { ADMISSION_CHECK, DISCOVERY } from '../../sim/conform/discovery-suite.ts';
import { MODELS } from '../../sim/conform/models-suite.ts';
import { formatReport, type ConformanceReport } from '../../sim/conform/report.ts';
import { attachTester } from '../../sim/conform/simulated.ts';
import type { Wire } from '../../sim/conform/wire.ts';
import { nearestSpelling } from '../../core/kernel/did-you-mean.ts';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { refusesAggregate } from '../aggregate/refusal.ts';
import { loadForCli, USAGE } from '../terminal/load-scenario.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { writeOutput } from '../terminal/files.ts';
import { isSystemError } from '../terminal/usage.ts';
import { refuseExtensions } from '../terminal/refuse-extensions.ts';
import { clearProgressLine, showProgressLine } from '../terminal/progress-line.ts';
import { suggestScenario } from '../../sim/scenario/bundled.ts';
import { noteIgnoredExpectations } from '../terminal/unchecked.ts';
import { printJson } from '../terminal/json.ts';

export interface ConformOptions {
  readonly node?: string;
  readonly key: string;
  readonly json?: boolean;
  readonly out?: string;
  readonly verify?: string;
  readonly host?: string;
  readonly operator?: readonly string[];
  readonly publisher?: string;
}

/** An incomplete test never counts as a pass. */
const EXIT_CODES: Readonly<Record<ConformanceReport['verdict'], number>> = {
  conforms: 0,
  'does not conform': 1,
  'not fully tested': 2,
};

/** `watershed conform`: tests a node's protocol conformance. Returns the exit code. */
export async function conform(subject: string | undefined, options: ConformOptions): Promise<number> {
  if (options.verify !== undefined) return verifyReport(options.verify, options.json);
  if (subject === undefined)
    return refuse('give a scenario, the address of a live node, an invitation, or --verify REPORT');
  const wire: (Wire & Partial<LiveWire>) | null = await openWire(subject, options);
  if (wire === null) return USAGE;
  // Check the key and the output file first, so that the user does not wait for a report that cannot be saved.
  const tester = openTester(options);
  if (tester === null) {
    await wire.close?.();
    return USAGE;
  }
  const report = await testConformance(wire, options.json === true ? undefined : showSuite).finally(() =>
    wire.close?.(),
  );
  const obstacle = findObstacle(report, options.host);
  if (obstacle !== null) {
    clearProgressLine();
    for (const one of report.left) printError(`test data left on the node: ${one}`);
    return refuse(`no report was signed: ${obstacle}`);
  }
  const signed = signReport(report, tester);
  const text = JSON.stringify(signed, null, 1);
  if (options.out !== undefined) writeOutput(options.out, Buffer.from(`${text}\n`), true);
  if (options.json === true) console.log(text);
  else {
    clearProgressLine();
    for (const line of formatReport(report)) printLine(line);
    printLine(`signed by ${signed.tester}, whose key is in ${join(options.key, 'key.pem')}`);
  }
  return EXIT_CODES[report.verdict];
}

/** Returns a problem in the test setup that explains all failures, or null. */
function findObstacle({ suites, driver }: ConformanceReport, host: string | undefined): string | null {
  const failures = suites.flatMap(({ suite, checks }) =>
    checks.filter(({ outcome }) => outcome === 'failed').map((check) => ({ suite, ...check })),
  );
  const isNotReady = failures.some(({ refusal }) => refusal === 'NOT_READY');
  if (isNotReady && failures.every(({ suite }) => suite === DISCOVERY.name))
    return 'the node is not ready; test it once it has started and been admitted to a cluster';
  if (failures.length === 0 || driver !== 'live') return null;
  if (failures.every(({ what, refusal }) => what === ADMISSION_CHECK.what && refusal === 'NOT_ADMITTED')) {
    const reach = host === undefined ? '' : `it can connect back to --host ${host}, and that `;
    return `the node did not admit the tester (${failures[0].detail}); check that ${reach}the invitation is less than an hour old`;
  }
  if (failures.every(({ suite, refusal }) => suite === MODELS.name && refusal === 'NOT_ADMITTED'))
    return "the node takes no model orders from the first --operator; the node's owner can list that key under `admins` in node.yaml";
  return null;
}

/** Opens or creates the tester's key, and checks that --out is writable. On failure, prints the reason and returns null. */
function openTester({ key, out }: ConformOptions): Identity | null {
  try {
    if (out !== undefined) closeSync(openSync(out, 'a'));
    return openIdentity(key);
  } catch (error) {
    if (!(error instanceof KeyError || isSystemError(error))) throw error;
    refuse(error.message);
    return null;
  }
}

/** Treats `subject` as a scenario if the file exists, and otherwise as an invitation or a live node's address. */
async function openWire(subject: string, options: ConformOptions): Promise<Wire | null> {
  if (existsSync(subject)) return openSimulated(subject, options.node);
  const isAddress = /^https?:\/\//.test(subject) || /^[^/]+:\d+$/.test(subject);
  const isInvitation = subject === '-' || /watershed-\w+:(?!\d+$)/.test(subject);
  if (!isAddress && !isInvitation) {
    const hint = suggestScenario(subject) || 'an address needs a port, e.g. 127.0.0.1:9000';
    refuse(`${subject}: no such file; ${hint}`);
    return null;
  }
  const { host, operator = [], publisher = null } = options;
  try {
    const line = subject === '-' ? await readText(process.stdin) : subject;
    const invitation = isInvitation ? parseTesterInvitation(line) : undefined;
    const address = invitation?.node.address ?? subject;
    const wire = await openLiveWire({ address, invitation, host, operators: operator, publisher });
    for (const folder of wire.strangers)
      printError(`warning: ignoring ${folder}, which is not the key of an operator of that cluster`);
    return wire;
  } catch (error) {
    if (error instanceof ClusterError)
      refuse(`${error.message} (\`watershed cluster invite --tester NODE\` invites a tester)`);
    else if (error instanceof ConformError || error instanceof KeyError) refuse(error.message);
    else throw error;
    return null;
  }
}

function showSuite(requirement: string): void {
  showProgressLine(`${requirement} …`);
}

/** Adds a tester to a simulated scenario. It tests the named node, or else the node with the most roles. */
function openSimulated(file: string, name: string | undefined): Wire | null {
  const scenario = refuseExtensions(file, 'conform') ? null : loadForCli(file);
  if (scenario === null || refusesAggregate('conform', scenario)) return null;
  noteIgnoredExpectations('conform', scenario);
  const names = scenario.nodes.map((node) => node.name);
  const [busiest] = scenario.nodes.toSorted((left, right) => right.types.length - left.types.length);
  const wanted = name ?? busiest.name;
  if (names.includes(wanted)) return attachTester(scenario, wanted).wire;
  const near = nearestSpelling(wanted, names);
  refuse(`${file} has no node ${wanted}${near === null ? '' : `; did you mean ${near}?`}`);
  return null;
}

function verifyReport(file: string, json = false): number {
  if (!existsSync(file) || !statSync(file).isFile()) return refuse(`${file}: no such file`);
  const decoded = decodeText(readFileSync(file));
  if ('error' in decoded) return refuse(`${file}: ${decoded.error}: ${SAVE_AS_UTF8}`);
  const read = readSignedReport(decoded.text);
  if (read.error !== null) {
    printError(`${file}: ${read.error}`);
    return 1;
  }
  const { report, tester } = read.signed;
  const found = report.verdict === 'not fully tested' ? 'was not fully tested' : report.verdict;
  if (json) printJson(read.signed);
  else printLine(`${file}: ${report.node.name} ${found}; valid signature by ${tester}`);
  return 0;
}

function refuse(message: string): number {
  printError(message);
  return USAGE;
}

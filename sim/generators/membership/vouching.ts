import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import type { ResolvedAudit } from '../../scenario/trust/resolved-audits.ts';
import type { ResolvedVouch } from '../../scenario/trust/resolved-vouches.ts';
import { drawMoment, drawOne, drawSome, drawUs, type Sampler } from '../base/sampling.ts';
import { groupOf, type EventScript } from './variants.ts';

const EXPERIMENTAL = 1;
const PEER = 2;
const COMMUNITY = 3;
const VERIFIED = 4;
const PERCENT_PPM = 10_000;
const ALL_PPM = 1_000_000;
const MAX_VOUCHERS = 4;
const MAX_SUBJECTS = 5;

/** In a fifth of the seeds, a group of gateways, bridges or compute nodes claims more or less trust than is attested. */
export function drawTrustMismatch({ nodes }: ResolvedScenario, chance: Sampler): EventScript {
  const eligible = nodes.filter(({ types }) =>
    types.some((type) => ['gateway', 'bridge', 'compute'].includes(type)),
  );
  if (eligible.length === 0 || chance.draw(4) > 0) return {};
  const group = drawOne(chance, [...new Set(eligible.map(groupOf))]);
  const low = EXPERIMENTAL + chance.draw(1);
  const [claimedTrust, attestedTrust] = chance.draw(3) === 0 ? [low, VERIFIED] : [VERIFIED, low];
  return { variant: { groups: { [group]: { claimedTrust, attestedTrust } } } };
}

/**
 * Adds vouches and audits for nodes that claim more trust than is attested. This applies to a third of the seeds, or to
 * most if the scenario has vouches. Waiting periods shrink to seconds, so nodes gain trust and lose it again when a
 * vouch expires, is withdrawn or exceeds the voucher's limit.
 */
export function drawVouching(scenario: ResolvedScenario, chance: Sampler): EventScript {
  const { nodes, clusters, vouches: planned = [], audits = [], malice: adversaries = [] } = scenario;
  const { draw } = chance;
  const hopeful = nodes.filter(({ claimedTrust, attestedTrust }) => claimedTrust > attestedTrust);
  if (hopeful.length === 0 || (planned.length > 0 ? draw(4) === 0 : draw(2) > 0)) return {};
  const { cluster } = drawOne(chance, hopeful);
  const own = nodes.filter(
    (node) => node.cluster === cluster && adversaries.every((one) => one.node !== node.name),
  );
  const near = own.filter((node) => hopeful.includes(node));
  // Include one node of each group, so that large groups do not crowd out small ones.
  const firsts = near.filter((node, i) => i === 0 || groupOf(near[i - 1]) !== groupOf(node));
  const subjects = drawSome(chance, [...new Set([...firsts, ...drawSome(chance, near, 2)])], MAX_SUBJECTS);
  const rooted = own.filter(({ attestedTrust }) => attestedTrust >= COMMUNITY);
  const vouchers = [...new Set([...drawSome(chance, rooted, MAX_VOUCHERS), ...subjects.slice(0, 1)])];
  const vouches = vouchers.flatMap((by) =>
    [...new Set([...subjects, drawOne(chance, vouchers)])].flatMap((subject) => {
      const isPlanned = planned.some((one) => one.by === by.name && one.subject === subject.name);
      return by === subject || isPlanned || draw(2) === 0 ? [] : [drawVouch(by, subject, chance)];
    }),
  );
  const { auditors = ['auditor'] } = clusters.find(({ name }) => name === cluster)!;
  const audited = subjects.filter(() => draw(1) === 0).map((node) => drawAudit(node, auditors[0], chance));
  return {
    variant: {
      ...(planned.length + vouches.length === 0 ? {} : { vouches: [...planned, ...vouches] }),
      ...(audits.length + audited.length === 0 ? {} : { audits: [...audits, ...audited] }),
      clusters: { [cluster]: { auditors } },
    },
    parameters: {
      risePeerUs: drawUs(chance, 2, 6),
      riseCommunityUs: drawUs(chance, 6, 12),
      peerUptimePpm: (60 + draw(35)) * PERCENT_PPM,
      communityUptimePpm: (80 + draw(19)) * PERCENT_PPM,
      maxVouches: 2 + draw(3),
      communityVouches: 1 + draw(2),
      communityControllers: 1 + draw(1),
      levelUs: drawUs(chance, 6, 15),
      conductSaveUs: drawUs(chance, 2, 8),
    },
    faults: drawVouchFaults(own, vouches, chance),
  };
}

/** Half of the documents are valid from the start, so that a node gains trust before other documents expire. */
function drawDates(chance: Sampler): readonly [fromUs: number, endUs: number] {
  const fromUs = chance.draw(1) * drawMoment(chance);
  return [fromUs, Math.max(fromUs, drawMoment(chance)) + drawUs(chance, 1, 10)];
}

function drawVouch(by: ResolvedNode, subject: ResolvedNode, chance: Sampler): ResolvedVouch {
  const [fromUs, endUs] = drawDates(chance);
  const end = chance.draw(3);
  const level = chance.draw(3) === 0 ? PEER : COMMUNITY;
  const ends = { untilUs: end === 0 ? endUs : null, withdrawnUs: end === 1 ? endUs : null };
  return { by: by.name, subject: subject.name, level, fromUs, ...ends };
}

/** Half of the audits have one flaw. */
function drawAudit({ name }: ResolvedNode, auditor: string, chance: Sampler): ResolvedAudit {
  const [fromUs, endUs] = drawDates(chance);
  const untilUs = endUs + chance.draw(1) * 60 * SECOND_US;
  const sound = { by: auditor, subject: name, promisedPpm: 999_000, disclosure: 'accounts', fromUs, untilUs };
  const flaws = [{ by: 'anybody' }, { promisedPpm: 990_000 }, { disclosure: '' }];
  return { ...sound, ...(chance.draw(1) === 0 ? {} : drawOne(chance, flaws)) };
}

/** May restart all index nodes at once, and may isolate a voucher or an index node while a vouch is withdrawn. */
function drawVouchFaults(
  own: readonly ResolvedNode[],
  vouches: readonly ResolvedVouch[],
  chance: Sampler,
): ResolvedFault[] {
  const indexes = own.filter(({ types }) => types.includes('index')).map(({ name }) => name);
  const withdrawn = vouches.filter(({ withdrawnUs }) => withdrawnUs !== null);
  if (indexes.length === 0) return [];
  const faults: ResolvedFault[] = [];
  if (chance.draw(2) === 0) faults.push({ kind: 'restart', atUs: drawMoment(chance), nodes: indexes });
  if (withdrawn.length === 0 || chance.draw(1) === 0) return faults;
  const { by, withdrawnUs } = drawOne(chance, withdrawn);
  const sides = { from: [drawOne(chance, [by, ...indexes])], to: [own[0].cluster], bothWays: true };
  return [
    ...faults,
    { kind: 'cut', atUs: withdrawnUs! - SECOND_US / 2, untilUs: withdrawnUs! + 2 * SECOND_US, ...sides },
  ];
}

/**
 * Restarts a node as an equivocator (a node announces its manifest only at boot). The node then stays down until it is
 * removed, and returns honest while other nodes restart. This applies to an eighth of the seeds. If the scenario has
 * vouches, it applies to half, and the node is one that gives or receives a vouch.
 */
export function drawEquivocation({ nodes, vouches = [] }: ResolvedScenario, chance: Sampler): EventScript {
  const involved = nodes.filter(({ name }) =>
    vouches.some(({ by, subject }) => name === by || name === subject),
  );
  const among = (involved.length > 0 ? involved : nodes).filter(({ joinsUs }) => joinsUs === undefined);
  if (among.length === 0 || (involved.length > 0 ? chance.draw(3) > 1 : chance.draw(7) > 0)) return {};
  const { name, cluster } = drawOne(chance, among);
  const others = nodes.filter((node) => node.cluster === cluster && node.name !== name);
  const indexes = others.filter(({ types }) => types.includes('index'));
  if (indexes.length === 0) return {};
  const atUs = chance.fromUs + SECOND_US;
  const awayUs = atUs + drawUs(chance, 3, 8);
  const backUs = awayUs + drawUs(chance, 6, 10);
  const faults: ResolvedFault[] = [
    { kind: 'crash', atUs: awayUs, untilUs: backUs, nodes: [name] },
    {
      kind: 'crash',
      atUs: awayUs - SECOND_US,
      untilUs: backUs - SECOND_US / 2,
      nodes: [drawOne(chance, others).name],
    },
    { kind: 'restart', atUs: atUs + drawUs(chance, 1, 12), nodes: [drawOne(chance, indexes).name] },
  ];
  return {
    malice: [{ node: name, as: 'equivocator', fromUs: 0, untilUs: awayUs, sharePpm: ALL_PPM, region: '' }],
    faults: [{ kind: 'restart', atUs, nodes: [name] }, ...faults.filter(() => chance.draw(2) > 0)],
  };
}

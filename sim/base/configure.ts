import { Encoder } from '../../core/node/codec.ts';
import type { KnownModel, NodeConfig } from '../../core/schema/config.ts';
import type { Attestation, Manifest } from '../../core/schema/manifest.ts';
import { attestationBytes } from '../../core/trust/attestation.ts';
import { type Audit, type Vouch } from '../../core/schema/standing-documents.ts';
import { hashAudit, hashVouch } from '../../core/trust/standing-hashes.ts';
import type { ResolvedAudit } from '../scenario/trust/resolved-audits.ts';
import type { ResolvedVouch } from '../scenario/trust/resolved-vouches.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import type { Certificate, Genesis, Seed } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { configurePeerings } from './agreements.ts';
import { WALL_EPOCH_US } from './clocks.ts';
import type {
  ResolvedCluster,
  ResolvedNode,
  ResolvedOperators,
  ResolvedScenario,
} from '../scenario/resolved.ts';
import {
  SharedConfig,
  SIMULATED_NOTICE_US,
  type ClusterConfig,
  type CertificateAuthority,
} from './shared-config.ts';
/** One shared empty list, to save memory. */
const NONE: never[] = [];

/** The peer numbers of the nodes (in scenario order) and of each cluster's attestor and operators. */
export interface PeerAssignment {
  readonly nodes: readonly Peer[];
  readonly attestors: ReadonlyMap<string, Peer>;
  readonly operators: ReadonlyMap<string, readonly Peer[]>;
  readonly auditors?: ReadonlyMap<string, Peer>;
  readonly publishers?: readonly Peer[];
}

/** Returns each node's boot configuration, in scenario order. `sign` signs attestations and certificates. */
export function configureNodes(
  scenario: ResolvedScenario,
  cast: PeerAssignment,
  pure: Pure,
  sign: (signer: Peer, hash: string) => string,
  startWallUs = WALL_EPOCH_US,
  addressOf = ({ name }: ResolvedNode): string => name,
): NodeConfig[] {
  const models: KnownModel[] = scenario.models.map(({ name, requiredMemoryBytes }) => ({
    name,
    requiredMemoryBytes,
  }));
  const geneses = new Map(
    scenario.clusters.map((cluster) => [cluster.name, genesisOf(cluster, cast.operators.get(cluster.name)!)]),
  );
  const bridges = new Map(
    scenario.nodes.flatMap((node, i) => (node.types.includes('bridge') ? [[node.name, cast.nodes[i]]] : [])),
  );
  const agreed = configurePeerings(scenario, {
    pure,
    geneses,
    peerOf: ({ name }) => bridges.get(name)!,
    addressOf,
    sign,
    startWallUs,
  });
  const listed = listSeeds(scenario, cast);
  const office = createAuthority(scenario, cast, geneses, pure, sign, startWallUs);
  const hasNotices = scenario.orders?.some(({ kind }) => kind === 'erasePods' || kind === 'sparePods');
  const clusters = new Map(
    scenario.clusters.map(
      ({ name, operators, auditors = NONE, detector = 'swim' }): [string, ClusterConfig] => [
        name,
        {
          genesis: geneses.get(name)!,
          orderedBy: cast.operators.get(name)!,
          attestors: [cast.attestors.get(name)!],
          auditors: auditors.flatMap((auditor: string) => cast.auditors?.get(auditor) ?? NONE),
          detector,
          ...listed.get(name)!,
          ...agreed.get(name)!,
          models,
          publishers: cast.publishers ?? NONE,
          parameters: parametersFor(scenario, operators),
          erasureNoticeUs: hasNotices ? SIMULATED_NOTICE_US : undefined,
          office,
        },
      ],
    ),
  );
  return scenario.nodes.map((node, i) => new SharedConfig(node, cast.nodes[i], clusters.get(node.cluster)!));
}

/** Gives nodes that join later the same admission term as the initial nodes. */
function parametersFor(
  { parameters }: ResolvedScenario,
  operators: ResolvedOperators | undefined,
): Parameters {
  return operators?.termUs === undefined ? parameters : { ...parameters, admissionUs: operators.termUs };
}

function createAuthority(
  scenario: ResolvedScenario,
  cast: PeerAssignment,
  geneses: ReadonlyMap<string, Genesis>,
  pure: Pure,
  sign: (signer: Peer, hash: string) => string,
  startWallUs: number,
): CertificateAuthority {
  const encoder = new Encoder(pure);
  const vouches = new Map<string, readonly Vouch[]>();
  const audits = new Map<string, Audit[]>();
  const terms = new Map(scenario.clusters.map(({ name, operators }) => [name, operators?.termUs]));
  let certified: Certificate | null = null;
  const lies = new Map(
    (scenario.malice ?? []).flatMap(({ as, node, region }) =>
      as === 'region-lying-host' ? [[node, region]] : [],
    ),
  );
  return {
    manifestOf: (node, peer) => manifestOf({ ...node, region: lies.get(node.name) ?? node.region }, peer),
    attestationsOf(node, peer) {
      const attestor = cast.attestors.get(node.cluster)!;
      return attestationsOf(node, peer, attestor, (attestation) =>
        sign(attestor, pure.hash(attestationBytes(encoder, attestation))),
      );
    },
    certificateOf(node, peer) {
      if (node.isAdmitted === false || node.joinsUs !== undefined) return null;
      const termUs = terms.get(node.cluster);
      const untilWallUs = termUs === undefined ? ATTESTED_UNTIL_US : startWallUs + termUs;
      // Cache only the latest certificate: a node reads its own several times at boot and rarely afterwards.
      if (certified?.subject !== peer)
        certified = certify(
          pure,
          geneses.get(node.cluster)!,
          { subject: peer, fromWallUs: 0, untilWallUs },
          sign,
        );
      return certified;
    },
    auditsOf(node, peer) {
      if (scenario.audits === undefined) return NONE;
      let own = audits.get(node.name);
      if (own === undefined) audits.set(node.name, (own = audit(scenario.audits, node, peer)));
      return own;
    },
    vouchesOf(node, peer) {
      if (scenario.vouches === undefined) return NONE;
      let own = vouches.get(node.name);
      if (own === undefined) vouches.set(node.name, (own = vouch(scenario, node, peer)));
      return own;
    },
  };

  function audit(all: readonly ResolvedAudit[], { name }: ResolvedNode, peer: Peer): Audit[] {
    const own = all.filter(({ subject }) => subject === name);
    return own.map(({ by, promisedPpm, disclosure, fromUs, untilUs }) => {
      const auditor = cast.auditors!.get(by)!;
      const dates = { fromWallUs: startWallUs + fromUs, untilWallUs: startWallUs + untilUs };
      const terms = { auditor, subject: peer, disclosure, promisedPpm, ...dates };
      return { ...terms, signature: sign(auditor, hashAudit(pure, terms)) };
    });
  }

  function vouch(
    { vouches: all = NONE, nodes }: ResolvedScenario,
    { name }: ResolvedNode,
    peer: Peer,
  ): Vouch[] {
    const own = all.filter(({ by }) => by === name);
    return own.flatMap((one) => {
      const subject = cast.nodes[nodes.findIndex((node) => node.name === one.subject)];
      return vouchTermsOf(one, peer, subject, startWallUs).map((terms) => ({
        ...terms,
        signature: sign(peer, hashVouch(pure, terms)),
      }));
    });
  }
}

/** Returns the names of all auditors that issue an audit or that a cluster trusts. */
export function auditorNames({ audits = NONE, clusters }: ResolvedScenario): string[] {
  const names = [...audits.map(({ by }) => by), ...clusters.flatMap(({ auditors = NONE }) => auditors)];
  return [...new Set(names)];
}

/** Returns the terms of a vouch. A withdrawn vouch also gets a second version, with level 0 and the same expiry. */
export function vouchTermsOf(
  { level, fromUs, untilUs, withdrawnUs }: ResolvedVouch,
  voucher: Peer,
  subject: Peer,
  startWallUs: number,
): Omit<Vouch, 'signature'>[] {
  const untilWallUs = startWallUs + (untilUs ?? YEAR_US);
  const terms = { voucher, subject, version: 1, level, fromWallUs: startWallUs + fromUs, untilWallUs };
  if (withdrawnUs === null) return [terms];
  return [terms, { ...terms, version: 2, level: 0, fromWallUs: startWallUs + withdrawnUs }];
}

/** Returns each cluster's index nodes and seed nodes. The seeds are the index nodes and the first gateway. */
function listSeeds(
  { nodes, clusters }: ResolvedScenario,
  cast: PeerAssignment,
): Map<string, { readonly indexNodes: Peer[]; readonly seeds: Seed[] }> {
  const lists = new Map(
    clusters.map(({ name }) => [name, { indexNodes: [] as Peer[], seeds: [] as Seed[] }]),
  );
  const withGateway = new Set<string>();
  nodes.forEach(({ name, cluster, types }, i) => {
    const { indexNodes, seeds } = lists.get(cluster)!;
    const isIndex = types.includes('index');
    const isFirstGateway = types.includes('gateway') && !withGateway.has(cluster);
    if (isFirstGateway) withGateway.add(cluster);
    if (isIndex) indexNodes.push(cast.nodes[i]);
    if (isIndex || isFirstGateway) seeds.push({ peer: cast.nodes[i], address: name });
  });
  // If the only seed is a pod host, add a second seed. Otherwise the host would found a new cluster after a disk loss.
  for (const [name, { seeds }] of lists) {
    const hosts = nodes.filter(({ cluster, podStorage }) => cluster === name && podStorage !== null);
    if (seeds.length !== 1 || !hosts.some((host) => host.name === seeds[0].address)) continue;
    const other = hosts.find((host) => host.name !== seeds[0].address && host.joinsUs === undefined);
    if (other !== undefined) seeds.push({ peer: cast.nodes[nodes.indexOf(other)], address: other.name });
  }
  return lists;
}

function manifestOf(node: ResolvedNode, id: Peer): Manifest {
  return {
    id,
    types: node.types as string[],
    cluster: node.cluster,
    region: node.region,
    podStorage: node.podStorage,
    compute: node.compute as Manifest['compute'],
    claimedTrust: node.claimedTrust,
    unknown: NONE,
  };
}

export function operatorNames({ name, operators }: ResolvedCluster): string[] {
  return Array.from({ length: operators?.count ?? 1 }, (_, i) => `operator ${i + 1} of ${name}`);
}

function genesisOf({ name, region, operators }: ResolvedCluster, keys: readonly Peer[]): Genesis {
  return { cluster: name, region, operators: [...keys], threshold: operators?.threshold ?? 1 };
}

/** Creates an admission certificate, signed by default by a threshold of the cluster's operators. */
export function certify(
  pure: Pure,
  genesis: Genesis,
  about: Pick<Certificate, 'subject' | 'fromWallUs' | 'untilWallUs'>,
  sign: (signer: Peer, hash: string) => string,
  signers = genesis.operators.slice(0, genesis.threshold),
): Certificate {
  const terms = { genesis: genesisHash(pure, genesis), ...about };
  const hash = admissionHash(pure, terms);
  const signatures = signers.map((operator) => ({ operator, signature: sign(operator, hash) }));
  return Object.assign({}, terms, { signatures });
}

const YEAR_US = 365 * 24 * 3_600 * 1_000_000;
/** Default expiry of attestations and certificates: one year after the start. */
const ATTESTED_UNTIL_US = WALL_EPOCH_US + YEAR_US;

function attestationsOf(
  node: ResolvedNode,
  subject: Peer,
  issuer: Peer,
  sign: (attestation: Omit<Attestation, 'signature'>) => string,
): Attestation[] {
  if (node.attestedTrust <= 1) return [];
  const level = node.attestedTrust;
  const runBy = node.runBy ?? '';
  const terms = { subject, level, issuer, fromWallUs: 0, untilWallUs: ATTESTED_UNTIL_US, runBy };
  const signature = sign(terms);
  // The fields are listed because an object built by spreading gets its own hidden class in V8.
  return [{ subject, level, issuer, fromWallUs: 0, untilWallUs: ATTESTED_UNTIL_US, runBy, signature }];
}

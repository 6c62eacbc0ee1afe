/**
 * Signed documents that reach a running node: renewed admissions and attestations, cluster records and peerings.
 *
 * The node's owner verifies them against the operators in office, stores them, and supplies the complete set after
 * every boot and every change. From then on the node takes its peerings and their records from its owner only, because
 * a bridge cannot tell from gossip whether the signers of another cluster are still in office.
 */
import { sendOwnTestimony } from '../directory/trust-reports.ts';
import type { Feature, Step } from '../feature/feature.ts';
import { integer, trailingField, list, optional, peer, record, text, type Of } from '../kernel/shape.ts';
import { announceTo } from '../membership/announcing.ts';
import { expelBackdated, isOwnAdmitted, renewOwn } from '../membership/expiry.ts';
import { hasLeft } from '../membership/affiliation.ts';
import { startDetector } from '../membership/detector.ts';
import { isStarted, liveMembersOf } from '../membership/members.ts';
import { resumeJoining } from '../membership/push-pull.ts';
import { replaceAgreements } from '../peering/border.ts';
import { certificateShape, MAX_OPERATORS, MAX_SEEDS, seedShape } from '../schema/admission-documents.ts';
import {
  clusterRecordShape,
  MAX_CLUSTER_BRIDGES,
  peeringShape,
  revocationShape,
} from '../schema/border-documents.ts';
import { kindOf } from '../schema/kinds.ts';
import { attestationShape, MAX_ATTESTATIONS, name } from '../schema/manifest.ts';
import { CONTROL } from '../schema/message-classes.ts';
import { isAdmitted } from '../trust/admission.ts';
import { validMask } from '../trust/attestation.ts';
import { withRecordedAdmissions } from '../trust/genesis.ts';

export const DOCUMENTS = kindOf('ANNOUNCE', 23);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [DOCUMENTS]: SuppliedDocuments;
  }
}

export const MAX_ADMITTED = 256;
export const MAX_PARTNERS = 64;
export const MAX_KNOWN_MODELS = 1_024;

export const knownModelShape = record({ name, requiredMemoryBytes: integer });
/** The node admissions that this node's owner verified while the signing operators were still in office. */
const admitted = list(record({ subject: peer, untilWallUs: integer }), MAX_ADMITTED);
/** The nodes whose cards on the board say that they have left. */
const departed = trailingField(list(peer, 2 * MAX_ADMITTED));
const keyHosts = trailingField(list(peer, MAX_ADMITTED));
const gateways = trailingField(list(peer, MAX_ADMITTED));
const podHosts = trailingField(list(peer, MAX_ADMITTED));
/** The bridges that earlier records of this cluster listed, each with the time at which it was dropped. */
const formerBridges = trailingField(list(record({ bridge: peer, untilWallUs: integer }), MAX_ADMITTED));
/** The current operators and the demoted bridges of partners. A partner that is not listed has its founders in office. */
const partnerStandings = trailingField(
  list(
    record({
      genesis: text(64),
      operators: list(peer, MAX_OPERATORS),
      demoted: list(peer, MAX_CLUSTER_BRIDGES),
    }),
    MAX_PARTNERS,
  ),
);
const savedShape = record({ admitted, departed });

/** Values that override the configuration fields of the same names. */
const overridesShape = record({
  attestations: list(attestationShape, MAX_ATTESTATIONS),
  record: optional(clusterRecordShape),
  peerings: list(record({ peering: peeringShape, revocation: optional(revocationShape) }), MAX_PARTNERS),
  seeds: list(seedShape, MAX_SEEDS),
  models: list(knownModelShape, MAX_KNOWN_MODELS),
});
const stateShape = record({
  admitted,
  overrides: optional(overridesShape),
  departed,
  keyHosts,
  gateways,
  podHosts,
  formerBridges,
  partnerStandings,
});
type State = Of<typeof stateShape>;

const documentsBody = record({
  admitted,
  overrides: overridesShape,
  /** A renewal of the node's admission. A first admission goes through JOIN. */
  certificate: optional(certificateShape),
  /** The records of the clusters in `peerings`. */
  partners: list(clusterRecordShape, MAX_PARTNERS),
  departed,
  keyHosts,
  gateways,
  podHosts,
  formerBridges,
  partnerStandings,
});
export type SuppliedDocuments = Of<typeof documentsBody>;

declare module '../feature/node.ts' {
  interface FeatureStates {
    documents: State;
  }
}

export const documents: Feature<State, Of<typeof savedShape>> = {
  name: 'documents',
  state: stateShape,
  disk: savedShape,
  messages: [
    {
      kind: DOCUMENTS,
      operation: 'documents',
      direction: 'owner → own node',
      section: 'R5.1-2',
      body: documentsBody,
      class: CONTROL,
      costUs: 400,
      sentBy: 'operators',
      on: (step, body: SuppliedDocuments) => onDocuments(step, body),
    },
  ],
  // The admission list is persisted, so that the node rejects backdated certificates even just after a restart.
  onRestored: (step, _, saved) =>
    void (step.state = {
      ...saved,
      overrides: null,
      keyHosts: null,
      gateways: null,
      podHosts: null,
      formerBridges: null,
      partnerStandings: null,
    }),
  configure: (state, { genesis }) => ({
    ...state.overrides,
    genesis: withRecordedAdmissions(genesis, state.admitted),
    hasSuppliedDocuments: true,
    admitted: state.admitted,
    departed: state.departed ?? [],
    keyHosts: state.keyHosts ?? [],
    podHosts: state.podHosts ?? [],
    formerBridges: state.formerBridges ?? [],
    partnerStandings: state.partnerStandings ?? [],
    ...(state.gateways && { gateways: state.gateways }),
  }),
};

function onDocuments(step: Step<State>, body: SuppliedDocuments): void {
  const { node, now } = step;
  const { certificate, overrides } = body;
  const saved = { admitted: body.admitted, departed: body.departed };
  step.state = {
    ...saved,
    overrides,
    keyHosts: body.keyHosts ?? null,
    gateways: body.gateways ?? null,
    podHosts: body.podHosts ?? null,
    formerBridges: body.formerBridges ?? null,
    partnerStandings: body.partnerStandings ?? null,
  };
  step.keep('admitted', saved);
  if (isAdmitted(node.pure, node.config.genesis, certificate, node.self, now)) {
    renewOwn(step, certificate!);
    // If every admission has expired, no member is left to sponsor the others.
    if (!isStarted(node) && !hasLeft(node) && isOwnAdmitted(node, now)) startDetector(step);
  }
  expelBackdated(step);
  resumeJoining(step);
  node.presence.valid = validMask(node, node.config.manifest, node.config.attestations);
  for (const index of liveMembersOf(node, 'index')) {
    announceTo(step, index);
    sendOwnTestimony(step, index);
  }
  if (node.bridge === null) return;
  replaceAgreements(step, node.bridge, body.partners);
  node.hooks.onPeeringsSupplied(step);
}

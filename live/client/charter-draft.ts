/** A charter that is collecting signatures. Operators pass one file around, or sign copies that are merged later. */
import { NO_DOCUMENT } from '../../core/governance/log/archive.ts';
import { CLUSTER, documentShape, type Charter } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { changeTrack, findTrackError, type Track } from '../../core/governance/documents/tracks.ts';
import { SAFEGUARDED_TRACKS } from '../../core/governance/rules/safeguards.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { trackFrom } from '../../formats/track-fields.ts';
import { signHash, type Identity, type LiveIds } from '../base/identity.ts';
import { fieldsOf, JsonError, toJson } from '../base/json-shape.ts';
import type { NodeCard } from './caller.ts';
import { spellingHint, readTrackRule } from './change-text.ts';
import { DecisionLog } from './decision-log.ts';
import { readDocument } from '../../core/governance/log/exported-log.ts';
import { explain } from '../../core/wording/reason.ts';

export class CharterDraft {
  readonly log: DecisionLog;
  readonly charter: Charter;
  /** The file's other fields. */
  private readonly json: Record<string, unknown>;

  /** `json` is the JSON of a decision log or a draft file. Throws JsonError if it has no charter and none is passed. */
  constructor(json: unknown, ids: LiveIds, what: string, charter?: Charter) {
    this.json = fieldsOf(json, what);
    this.log = new DecisionLog(json, ids, what);
    const { documents } = this.json;
    const written = Array.isArray(documents) ? (documents[0] as unknown) : undefined;
    const found = charter ?? (written === undefined ? null : readDocument(written, ids, what).charter);
    if (found === null) throw new JsonError(`${what}: the file contains no charter`);
    this.charter = found;
  }

  /** Creates an unsigned draft. `validators` lists the validators in operator order. `log` is the parsed form of `json`. */
  static draft(
    json: Record<string, unknown>,
    { ids, genesis: founding, wallUs }: DecisionLog,
    validators: readonly NodeCard[],
    tracks: readonly Track[],
  ): CharterDraft {
    const { node, wallMs, genesis, names } = json;
    const charter = {
      scope: CLUSTER,
      genesis: genesisHash(ids, founding),
      wallUs,
      tracks: [...tracks],
      signatures: [],
      council: null,
      validators: founding.operators.map((operator, i) => {
        const { id, bootNumber: boot } = validators[i]!;
        return { operator, validator: ids.peerOf(id), boot };
      }),
    };
    const called = Object.fromEntries(validators.map(({ id, name }) => [id, name]));
    const more = { names: { ...fieldsOf(names, 'names'), ...called }, documents: [] };
    return new CharterDraft({ format: 1, node, wallMs, genesis, ...more }, ids, 'answer', charter);
  }

  /** Operators with a valid signature. */
  get signers(): Peer[] {
    const { ids, genesis } = this.log;
    return genesis.operators.filter((operator) =>
      this.charter.signatures.some(
        (one) => one.operator === operator && ids.verify(operator, this.name, one.signature),
      ),
    );
  }

  get isSigned(): boolean {
    return this.signers.length === this.log.genesis.operators.length;
  }

  /** Throws RangeError if the key does not belong to a founding operator. */
  signedBy(identity: Identity): CharterDraft {
    const { ids, genesis } = this.log;
    const operator = ids.peerOf(identity.id);
    if (!genesis.operators.includes(operator))
      throw new RangeError(`this key does not belong to a founding operator of ${genesis.cluster}`);
    return this.with([{ operator, signature: signHash(identity, this.name) }]);
  }

  /** Merges the signatures from another copy. Throws RangeError if that copy is a different charter. */
  join(other: CharterDraft, what: string): CharterDraft {
    if (other.name !== this.name)
      throw new RangeError(`${what} is a different charter: all operators must sign copies of the same file`);
    return this.with(other.charter.signatures);
  }

  private with(signatures: Charter['signatures']): CharterDraft {
    const { ids } = this.log;
    const known = new Map([...this.charter.signatures, ...signatures].map((one) => [one.operator, one]));
    return new CharterDraft(this.json, ids, 'charter', { ...this.charter, signatures: [...known.values()] });
  }

  private get name(): string {
    return nameOf(this.log.ids, 'charter', this.charter);
  }

  toJson(): unknown {
    const document = { ...NO_DOCUMENT, charter: this.charter };
    const { charter } = toJson(documentShape, document, (peer) => this.log.ids.idOf(peer)) as Record<
      string,
      unknown
    >;
    return { ...this.json, documents: [{ charter }] };
  }
}

/** Returns the default tracks, with an optional ballot duration and rules such as `policy.quorum=40%`. */
export function tracksWith(
  ballot: number | undefined,
  rules: readonly string[],
  defaults = SAFEGUARDED_TRACKS,
): Track[] {
  const names = defaults.map(({ name }) => name);
  const parsed = rules.map(readTrackRule);
  const stray = parsed.find(({ track }) => !names.includes(track));
  if (stray !== undefined)
    throw new RangeError(`there is no track ${stray.track}${spellingHint(stray.track, names)}`);
  const repeated = parsed.find((one) =>
    parsed.some(
      ({ track, field, value }) => track === one.track && field === one.field && value !== one.value,
    ),
  );
  if (repeated !== undefined)
    throw new RangeError(`${repeated.track}.${repeated.word} is given two different values; keep one`);
  return defaults.map((usual) => {
    const own = parsed
      .filter(({ track }) => track === usual.name)
      .map(({ word, value }) => [word, word === 'endsEarly' ? value === 1 : value]);
    const track = trackFrom(usual, {
      ...(ballot === undefined ? {} : { ballot }),
      ...Object.fromEntries(own),
    });
    const beyond = parsed.find(({ field, value }) => changeTrack(usual, field, value) === null);
    const error =
      beyond === undefined ? findTrackError(track) : `${beyond.track}.${beyond.word} is out of range`;
    if (error !== null) throw new RangeError(explain(error));
    return track;
  });
}
